package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// produceFrom produces records first to last-1 to partition 0, 100 ms apart and one per batch,
// without waiting for results. It calls between before each record.
func produceFrom(t *testing.T, c *Client, first, last int, results *[]error, between func(i int)) {
	t.Helper()
	for i := first; i < last; i++ {
		if between != nil {
			between(i)
		}
		r := (&Record{Topic: "t", Value: []byte(value(i))}).ToPartition(0)
		if err := c.Produce(t.Context(), r, func(_ *Record, err error) { *results = append(*results, err) }); err != nil {
			t.Fatal(err)
		}
		pass(100 * time.Millisecond)
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (b *fakeBroker) wantLog(t *testing.T, n int) {
	t.Helper()
	if d := cmp.Diff(wantValues(n), b.values(t, "t", 0)); d != "" {
		t.Error(d)
	}
	b.sentOnce(t)
}

// The old leader returns NOT_LEADER with the new one's address. All later batches go there.
func TestHintIsFollowed(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		c := b.client(t, WithBatchBytes(1))
		var results []error
		produceFrom(t, c, 0, 30, &results, func(i int) {
			if i == 10 {
				b.elect(2, 1)
			}
		})
		allDelivered(t, results, 30)
		b.wantLog(t, 30)
		if old, now, other := b.requestCount(1, protocol.APIProduce), b.requestCount(2, protocol.APIProduce), b.requestCount(3, protocol.APIProduce); old > 12 || now < 20 || other != 0 {
			t.Errorf("%d produces to the old leader, %d to the new one, %d to the third", old, now, other)
		}
	})
}

// The old leader forwards requests, so nothing fails, but the term in a response reveals the
// change. The client switches once its batches in flight have results.
func TestLeaderIsFollowedWithoutAFailure(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		for n := range 3 {
			b.updateNode(n+1, func(n *fakeNode) { n.forwards = true })
		}
		var troubles int
		c := b.client(t, WithBatchBytes(1), WithTrouble(func(string, int32, error) { troubles++ }))
		var results []error
		held := make(chan struct{})
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			if n == 10 { // in flight at the old leader when the client learns of the change
				return fault{held: held}
			}
			return fault{}
		}
		produceFrom(t, c, 0, 30, &results, func(i int) {
			switch i {
			case 10:
				b.elect(2, 1, 3)
			case 14:
				if n := b.requestCount(2, protocol.APIProduce); n != 0 {
					t.Errorf("%d produces by another route while one was in flight", n)
				}
				close(held)
			}
		})
		allDelivered(t, results, 30)
		b.wantLog(t, 30)
		if now := b.requestCount(2, protocol.APIProduce); now < 12 || troubles != 0 {
			t.Errorf("%d produces to the new leader, %d failures", now, troubles)
		}
	})
}

// A partition that always has batches in flight switches too, by pausing until they have results.
func TestABusyLaneTurns(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		for n := range 3 {
			b.updateNode(n+1, func(n *fakeNode) { n.forwards = true })
		}
		b.fault = func(int, *protocol.ProduceRequest) fault {
			late := make(chan struct{})
			time.AfterFunc(350*time.Millisecond, func() { close(late) })
			return fault{held: late}
		}
		c := b.client(t, WithBatchBytes(1))
		var results []error
		produceFrom(t, c, 0, 60, &results, func(i int) {
			if i == 20 {
				b.elect(2, 1, 3)
			}
		})
		allDelivered(t, results, 60)
		b.wantLog(t, 60)
		if now := b.requestCount(2, protocol.APIProduce); now < 30 {
			t.Errorf("%d produces to the new leader", now)
		}
	})
}

// A leader dies with requests pending, and another is elected a second later. Nothing is lost,
// duplicated or sent under a new ID. The old leader returns with its stale view, and the client
// does not go back to it.
func TestLeaderDiesAndComesBack(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		c := b.client(t, WithBatchBytes(1), WithBroker("fake:1", "fake:2"))
		var results []error
		b.fault = func(n int, _ *protocol.ProduceRequest) fault { return fault{dropAfter: n == 11} }
		produceFrom(t, c, 0, 60, &results, func(i int) {
			switch i {
			case 10: // appended, and its response is lost
				go func() {
					pass(50 * time.Millisecond)
					b.kill(1)
					pass(time.Second)
					b.elect(3, 2)
				}()
			case 40:
				b.updateNode(1, func(n *fakeNode) { n.down = false })
			}
		})
		allDelivered(t, results, 60)
		b.wantLog(t, 60)
		if back := b.requestCount(1, protocol.APIProduce); back > 12 {
			t.Errorf("%d produces to the leader that died", back)
		}
	})
}

// A leader loses its links to the others and steps down, but still responds to clients. It is the only
// bootstrap broker, and never hears of its successor.
func TestCutOffBrokerIsLeft(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		c := b.client(t, WithBatchBytes(1))
		var results []error
		produceFrom(t, c, 0, 20, &results, func(i int) {
			if i == 10 {
				b.updateNode(1, func(n *fakeNode) { n.cutOff, n.view = true, leaderView{} })
				b.elect(2, 3)
			}
		})
		allDelivered(t, results, 20)
		b.wantLog(t, 20)
	})
}

// A hung leader keeps its connections open but responds to nothing, not even a Ping. Producers,
// consumers and other calls fail over soon after another leader is elected.
func TestFrozenLeaderIsLeft(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		b.fill(t, 0, 10, 10)
		c := b.client(t)
		if err := c.Consume(t.Context(), "t", FromStart()); err != nil {
			t.Fatal(err)
		}
		read(t, c, 10)
		b.updateNode(1, func(n *fakeNode) { n.frozen = true })
		b.elect(2, 3)
		start := time.Now()
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(10))}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took > pingDelay+2*leaderCheckInterval {
			t.Errorf("written after %v", took)
		}
		read(t, c, 1)
		if _, err := c.ListOffsets(t.Context(), "t", FromEnd()); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took > 2*(pingDelay+leaderCheckInterval)+defaults().fetchWait {
			t.Errorf("all of it took %v", took)
		}
		b.sentOnce(t)
	})
}

// Failover is just as fast if a metadata request is waiting for the hung leader too, or if the new
// leader was known before the probe began.
func TestFrozenLeaderIsLeftWhateverIsAsked(t *testing.T) {
	for name, refresh := range map[string]func(*Client){
		"it":      func(c *Client) { c.topics.refresh("t") },
		"another": func(c *Client) { c.cluster.rotate(); c.topics.refresh("t") },
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				b := newFakeCluster("t", 1, 3)
				c := b.client(t)
				if _, err := c.ListOffsets(t.Context(), "t", FromEnd()); err != nil {
					t.Fatal(err)
				}
				b.updateNode(1, func(n *fakeNode) { n.frozen = true })
				b.elect(2, 3)
				start, written := time.Now(), make(chan error, 1)
				go func() { written <- c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(0))}) }()
				synctest.Wait()
				refresh(c)
				if err := <-written; err != nil {
					t.Fatal(err)
				}
				if took := time.Since(start); took > pingDelay+2*leaderCheckInterval {
					t.Errorf("written after %v", took)
				}
				b.wantLog(t, 1)
			})
		})
	}
}

// A broker that is only slow responds to the Ping, so the client waits for it.
func TestSlowLeaderIsWaitedFor(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		slow := make(chan struct{})
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			if n == 1 {
				return fault{held: slow}
			}
			return fault{}
		}
		c := b.client(t)
		time.AfterFunc(20*time.Second, func() { close(slow) })
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(0))}); err != nil {
			t.Fatal(err)
		}
		if b.produces != 1 || b.requestCount(1, protocol.APIPing) == 0 {
			t.Errorf("%d sends, %d pings", b.produces, b.requestCount(1, protocol.APIPing))
		}
	})
}

// No broker responds for the whole delivery timeout. Sent records have an unknown outcome, and
// unsent ones definitely failed.
func TestUnknownIsToldHonestly(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault { return fault{dropAfter: n == 2} }
		c := b.client(t, WithBatchBytes(1), WithDeliveryTimeout(10*time.Second))
		var results []error
		produceFrom(t, c, 0, 4, &results, func(i int) {
			if i == 1 { // its response is lost, and then no broker is reachable
				for n := range 3 {
					b.updateNode(n+1, func(n *fakeNode) { n.down = true })
				}
			}
		})
		for i, err := range results {
			if unknown := errors.Is(err, ErrOutcomeUnknown); unknown != (i == 1) || (err == nil) != (i == 0) {
				t.Errorf("record %d: %v", i, err)
			}
		}
		b.wantLog(t, 2)
	})
}

// Only one bootstrap broker responds, and only once. The client discovers the other brokers from
// it.
func TestBrokersToldOfAreAskedToo(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		for n := range 3 {
			b.updateNode(n+1, func(n *fakeNode) { n.forwards = true })
		}
		c := b.client(t, WithBroker("gone:1", "gone:2", "fake:2"))
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(0))}); err != nil {
			t.Fatal(err)
		}
		b.kill(1)
		b.kill(2)
		b.elect(3)
		for i := range 3 {
			if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(i + 1))}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.ListOffsets(t.Context(), "t", FromEnd()); err != nil {
			t.Fatal(err)
		}
		b.wantLog(t, 4)
	})
}

// A broker with a stale catalog reports an unknown topic. The client does not trust it.
func TestBrokerBehindIsNotBelieved(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 2)
		for n := range 2 {
			b.updateNode(n+1, func(n *fakeNode) { n.forwards = true })
		}
		c := b.client(t, WithBroker("fake:1", "fake:2"))
		b.updateNode(2, func(n *fakeNode) { n.catalog, n.noTopics = 4, true })
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(0))}); err != nil {
			t.Fatal(err)
		}
		b.kill(1)
		time.AfterFunc(3*time.Second, func() { b.updateNode(2, func(n *fakeNode) { n.catalog, n.noTopics = 6, false }) })
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(1))}); err != nil {
			t.Fatal(err)
		}
		b.wantLog(t, 2)
		b.updateNode(2, func(n *fakeNode) { n.catalog, n.noTopics = 7, true }) // this time the topic really was deleted
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t"}); !errors.Is(err, protocol.CodeUnknownTopic) {
			t.Errorf("to a topic that is gone: %v", err)
		}
	})
}

// If a broker cannot confirm whether a topic exists, the client retries there or at another broker.
func TestBrokerThatCannotTell(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 2)
		for n := range 2 {
			b.updateNode(n+1, func(n *fakeNode) { n.forwards, n.unconfirmed = true, true })
		}
		c := b.client(t, WithBroker("fake:1", "fake:2"))
		time.AfterFunc(3*time.Second, func() { b.updateNode(2, func(n *fakeNode) { n.unconfirmed = false }) })
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(0))}); err != nil {
			t.Fatal(err)
		}
		b.wantLog(t, 1)
		b.updateNode(2, func(n *fakeNode) { n.unconfirmed = true })
		late := b.client(t, WithBroker("fake:2"))
		if err := late.ProduceSync(t.Context(), &Record{Topic: "t"}); !errors.Is(err, protocol.CodeNotReady) {
			t.Errorf("while no broker can tell: %v", err)
		}
	})
}

// A broker that can neither serve nor forward a request points to the broker that can.
func TestCallsFollowHints(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		b.elect(3, 1, 2)
		c := b.client(t, WithBroker("fake:1"))
		if _, err := c.CreateTopic(t.Context(), "new", 1, nil); err != nil {
			t.Fatal(err)
		}
		if n := b.requestCount(3, protocol.APICreateTopic); n != 1 {
			t.Errorf("node 3 leads the catalog and was asked %d times", n)
		}
	})
}

// Consumers follow the leader too.
func TestReaderFollowsTheLeader(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 2, 3)
		b.fill(t, 0, 10, 10)
		b.fill(t, 1, 10, 10)
		c := b.client(t)
		if err := c.Consume(t.Context(), "t", FromStart()); err != nil {
			t.Fatal(err)
		}
		read(t, c, 20)
		for i, leader := range []int{2, 3, 1} {
			b.elect(leader, 1, 2, 3)
			if i == 1 {
				b.kill(2)
			}
			before := b.requestCount(leader, protocol.APIFetch)
			b.fill(t, 0, 10, 10)
			b.fill(t, 1, 10, 10)
			read(t, c, 20)
			if b.requestCount(leader, protocol.APIFetch) == before {
				t.Errorf("node %d leads and is not asked", leader)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if f := c.Poll(ctx); f.Len() != 0 {
			t.Errorf("%d records more than there are", f.Len())
		}
	})
}

// The metadata of a topic in use is refreshed periodically, so the client can fail over to brokers
// that joined later.
func TestMetadataIsRefreshed(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 3)
		for n := range 3 {
			b.updateNode(n+1, func(n *fakeNode) { n.forwards = true })
		}
		joining := b.nodes["fake:3"]
		b.mu.Lock()
		delete(b.nodes, "fake:3")
		b.mu.Unlock()
		c := b.client(t, WithBroker("fake:1", "fake:2"))
		produce := func(i int) {
			if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(i))}); err != nil {
				t.Fatal(err)
			}
		}
		produce(0)
		b.mu.Lock()
		b.nodes["fake:3"] = joining
		b.mu.Unlock()
		pass(maxMetadataAge + time.Second)
		produce(1) // notices that the metadata is old
		synctest.Wait()
		b.kill(1)
		b.kill(2)
		b.elect(3)
		produce(2)
		b.wantLog(t, 3)
	})
}

// The client uses API versions that the broker supports.
func TestOldBrokerIsSpokenToInItsVersion(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 1)
		b.updateNode(1, func(n *fakeNode) { n.old = true })
		c := b.client(t)
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
		b.updateNode(1, func(n *fakeNode) {
			if v := n.lastVersion[protocol.APIMetadata]; v != 1 {
				t.Errorf("Metadata in version %d", v)
			}
		})
	})
}

// Information from an earlier term is stale, whatever its source. A guess is used only if nothing
// better is known.
func TestNewsCountByTheirTerm(t *testing.T) {
	meta := &topic{leaders: make([]leaderHint, 1)}
	update := func(address string, term id.Term, want string) {
		t.Helper()
		meta.updateLeaders([]protocol.MetadataPartition{{Leader: 1, Term: term}}, map[id.Node]string{1: address})
		if got := meta.leader(0); got != want {
			t.Errorf("told of %s in term %d: goes to %s, want %s", address, term, got, want)
		}
	}
	update("guess", 0, "guess")
	update("other guess", 0, "other guess")
	update("a", 3, "a")
	update("guess", 0, "a")
	update("b", 2, "a")
	update("b", 3, "b")
	if !meta.noteLeader(0, 5, nil) || meta.noteLeader(0, 5, nil) && time.Since(meta.lastLookup) < leaderRefreshInterval {
		t.Error("an answer of a later term asks for the leader, once")
	}
	update("c", 4, "b")
	update("guess", 0, "b")
	update("d", 5, "d")
	if !meta.stale(0, 4) || meta.stale(0, 5) {
		t.Error("term 4 is stale, term 5 is not")
	}
	brokerErr := protocol.NewError(protocol.CodeNotLeader, "not here")
	brokerErr.Details = protocol.Details{Leader: 2, Gateway: "e", Term: 6}
	if !meta.noteLeader(0, 0, brokerErr) || meta.leader(0) != "e" {
		t.Errorf("after a hint: %s", meta.leader(0))
	}
	brokerErr.Details = protocol.Details{Leader: 1, Gateway: "d", Term: 5}
	meta.noteLeader(0, 0, brokerErr)
	if meta.leader(0) != "e" {
		t.Errorf("after an old hint: %s", meta.leader(0))
	}
}
