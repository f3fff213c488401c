package native

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// staleBroker returns a broker with topic a, which learns of topic b only from a refresh.
func staleBroker(t testing.TB) *fakeBroker {
	b := newFakeBroker(t, topic("a", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	later := topic("b", 2)
	later.Placements, later.At = catalog.PlaceOn(2, testNode), testStart
	b.unapplied = []catalog.Command{later}
	return b
}

// requestsNaming returns one request of each kind that names a topic.
func requestsNaming(t testing.TB, topic string) []protocol.Message {
	return []protocol.Message{
		produceTo(topic, 0, batchOf(t, "v", 1, testStart)),
		fetchOf(topic, 0, 0),
		&protocol.ListOffsetsRequest{Partitions: []protocol.OffsetPartition{{Topic: topic}}},
		&protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{{Topic: topic}}},
		&protocol.MetadataRequest{Topics: []string{topic}},
		&protocol.DescribeTopicRequest{Topic: topic},
		&protocol.AssignReplicasRequest{Topic: topic, Nodes: []id.Node{testNode}, If: -1},
		&protocol.AlterTopicRequest{Topic: topic, Settings: map[string]string{"max.message.bytes": "4096"}},
		&protocol.AddPartitionsRequest{Topic: topic, Partitions: 2},
		&protocol.DeleteTopicRequest{Topic: topic},
	}
}

// errorIn returns the only error in a reply, or nil.
func errorIn(a decodedReply) *protocol.Error {
	if a.err != nil {
		return a.err
	}
	switch m := a.message.(type) {
	case *protocol.ProduceResponse:
		return m.Partitions[0].Err
	case *protocol.FetchResponse:
		return m.Partitions[0].Err
	case *protocol.ListOffsetsResponse:
		return m.Partitions[0].Err
	case *protocol.DeleteRecordsResponse:
		return m.Partitions[0].Err
	case *protocol.MetadataResponse:
		return m.Topics[0].Err
	}
	return nil
}

// A request for an unknown topic causes one catalog refresh. The topic is reported as missing only
// if that succeeds.
func TestUnheardOf(t *testing.T) {
	for _, m := range requestsNaming(t, "b") {
		t.Run(m.API().String(), func(t *testing.T) {
			b := staleBroker(t)
			if e := errorIn(newSessionClient(t, b, exchange.Limits{}).roundTrip(m)); e != nil || b.refreshes != 1 {
				t.Errorf("%v after %d refreshes", e, b.refreshes)
			}
			b = newFakeBroker(t, topic("b", 1))
			b.apply(catalog.Raise{Level: catalog.NewestLevel})
			want := 0
			if m.API() == protocol.APIDeleteRecords { // see TestTrimOnAStaleBrokerHeedsProtection
				want = 1
			}
			if e := errorIn(newSessionClient(t, b, exchange.Limits{}).roundTrip(m)); e != nil || b.refreshes != want {
				t.Errorf("what is known: %v after %d refreshes", e, b.refreshes)
			}
			b = newFakeBroker(t)
			if e := errorIn(newSessionClient(t, b, exchange.Limits{}).roundTrip(m)); codeOf(e) != protocol.CodeUnknownTopic || b.refreshes != 1 {
				t.Errorf("what does not exist: %v after %d refreshes", e, b.refreshes)
			}
			b = staleBroker(t)
			b.behind = fmt.Errorf("%w: the catalog does not answer", partitions.ErrNotReady)
			e := errorIn(newSessionClient(t, b, exchange.Limits{}).roundTrip(m))
			if codeOf(e) != protocol.CodeNotReady || !strings.HasSuffix(e.Message, "may be stale): the catalog does not answer") {
				t.Errorf("where it cannot be known: %v", e)
			}
		})
	}
}

func TestTrimOnAStaleBrokerHeedsProtection(t *testing.T) {
	for want, behind := range map[protocol.Code]error{
		protocol.CodeTopicProtected: nil, protocol.CodeNotReady: partitions.ErrNotReady,
	} {
		b := staleBroker(t)
		protect := catalog.AlterTopic{Topic: 16, Set: map[string]string{catalog.DeletionProtection: "true"}}
		b.unapplied, b.behind = []catalog.Command{protect}, behind
		trim := &protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{{Topic: "a"}}}
		if e := errorIn(newSessionClient(t, b, exchange.Limits{}).roundTrip(trim)); codeOf(e) != want {
			t.Errorf("got %v, want %v", e, want)
		}
	}
}

// A partition number or a topic ID above those that the broker knows also causes a refresh.
func TestUnheardOfPartitionsAndLives(t *testing.T) {
	again := topic("a", 3)
	again.Placements, again.At = catalog.PlaceOn(3, testNode), testStart
	for _, c := range []struct {
		name      string
		topic     id.TopicID
		partition int32
		refreshes int
		code      protocol.Code // after a successful refresh
		behind    protocol.Code // after a failed one
	}{
		{"known", 0, 0, 0, 0, 0},
		{"an earlier life", 3, 0, 0, protocol.CodeTopicRecreated, protocol.CodeTopicRecreated},
		{"the known life", 16, 0, 0, 0, 0},
		{"a later life", 17, 0, 1, 0, protocol.CodeNotReady},
		{"a life that never was", 18, 0, 1, protocol.CodeTopicRecreated, protocol.CodeNotReady},
		{"another partition", 0, 2, 1, 0, protocol.CodeNotReady},
		{"no partition", 0, 3, 1, protocol.CodeUnknownTopic, protocol.CodeNotReady},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, behind := range []bool{false, true} {
				b := newFakeBroker(t, topic("a", 1))
				b.unapplied = []catalog.Command{catalog.DeleteTopic{Topic: 16}, again}
				want := c.code
				if behind {
					b.behind, want = partitions.ErrNotReady, c.behind
				}
				client := newSessionClient(t, b, exchange.Limits{})
				r := produceTo("a", c.partition, batchOf(t, "v", 1, testStart))
				r.TopicID = c.topic
				if e := errorIn(client.roundTrip(r)); codeOf(e) != want || b.refreshes != c.refreshes {
					t.Errorf("behind %v: %v after %d refreshes", behind, e, b.refreshes)
				}
			}
		})
	}
}

// Requests wait behind one that waits for the catalog, except for Hello and Ping. Then all are
// executed in order.
func TestBacklogKeepsOrder(t *testing.T) {
	b := staleBroker(t)
	c := newSessionClient(t, b, exchange.Limits{})
	b.hold()
	var all []uint64
	for i, name := range []string{"b", "a", "b", "a"} {
		all = append(all, c.send(produceTo(name, 0, batchOf(t, fmt.Sprint("v", i), 1, testStart))))
	}
	all = append(all, c.send(fetchOf("a", 0, 0)), c.send(&protocol.DescribeClusterRequest{}))
	c.roundTrip(&protocol.PingRequest{})
	c.roundTrip(&protocol.HelloRequest{})
	for _, n := range all {
		c.pending(n)
	}
	if len(b.calls) != 0 || b.refreshes != 1 {
		t.Errorf("%d refreshes, and asked of partitions: %v", b.refreshes, b.calls)
	}
	b.release()
	want := []string{"produce t17/0", "produce t16/0", "produce t17/0", "produce t16/0", "fetch t16/0"}
	if d := cmp.Diff(want, b.calls[:min(len(want), len(b.calls))]); d != "" {
		t.Errorf("calls (-want +got):\n%s", d)
	}
	for i, base := range []id.Offset{0, 0, 1, 1} {
		if p := as[*protocol.ProduceResponse](t, c.must(all[i])).Partitions[0]; p.Err != nil || p.BaseOffset != base {
			t.Errorf("produce %d: %+v", i, p)
		}
	}
	for _, n := range all {
		c.must(n)
	}
	c.produced("a", 0, batchOf(t, "after", 1, testStart))
	if !c.session.backlog.TryBegin(exchange.Ordering{After: exchange.AllEffects}) || b.refreshes != 1 {
		t.Errorf("afterwards: %d refreshes", b.refreshes)
	}
}

// Requests that arrive during a refresh share the next one, however many they are.
func TestBacklogSharesRefreshes(t *testing.T) {
	b := newFakeBroker(t)
	c := newSessionClient(t, b, exchange.Limits{})
	b.hold()
	var all []uint64
	for i := range 20 {
		all = append(all, c.send(produceTo(fmt.Sprint("none", i), 0, batchOf(t, "v", 1, testStart))))
	}
	b.release()
	for _, n := range all {
		if a := c.must(n); codeOf(a.err) != protocol.CodeUnknownTopic {
			t.Errorf("%v", a.err)
		}
	}
	if b.refreshes != 2 {
		t.Errorf("%d refreshes", b.refreshes)
	}
}

// A closing session waits for nothing. It reports no topic as missing, and responds to every
// request once.
func TestClosedWhileTheCatalogIsAwaited(t *testing.T) {
	b := staleBroker(t)
	c := newSessionClient(t, b, exchange.Limits{})
	b.hold()
	first, known := c.send(produceTo("b", 0, batchOf(t, "v", 1, testStart))), c.send(fetchOf("a", 60_000, 0))
	second := c.send(produceTo("b", 0, batchOf(t, "v", 1, testStart)))
	c.session.Close()
	c.session.Close()
	for _, n := range []uint64{first, second} {
		if a := c.must(n); codeOf(a.err) != protocol.CodeNotReady {
			t.Errorf("%v", a.err)
		}
	}
	c.pending(known) // the broker holds back its response
	if a := c.roundTrip(produceTo("b", 0, batchOf(t, "v", 1, testStart))); codeOf(a.err) != protocol.CodeNotReady {
		t.Errorf("later: %v", a.err)
	}
	b.release()
	as[*protocol.FetchResponse](t, c.must(known))
	if len(c.order) != 5 || b.refreshes != 1 || c.session.shared.Bytes.Used() != 0 {
		t.Errorf("%d answers, %d refreshes, %d bytes held", len(c.order), b.refreshes, c.session.shared.Bytes.Used())
	}
	if p := c.produced("b", 0, batchOf(t, "v", 1, testStart)); p.Err != nil || p.BaseOffset != 0 {
		t.Errorf("it was carried out: %+v", p)
	}
}

// After a refresh, a response may need more memory than was reserved for it. The shared budget
// limits that too.
func TestBacklogReserves(t *testing.T) {
	for _, room := range []int{0, 8 << 10} {
		b := staleBroker(t)
		c := newSessionClient(t, b, exchange.Limits{InflightBytesInAll: 1 << 20})
		budget := c.session.shared.Bytes
		b.hold()
		n := c.send(&protocol.DescribeTopicRequest{Topic: "b"})
		other := budget.Hold()
		if !other.Try(1<<20 - budget.Used() - room) {
			t.Fatal("the budget is used up")
		}
		b.release()
		want := protocol.Code(0)
		if room == 0 {
			want = protocol.CodeThrottled
		}
		if a := c.must(n); codeOf(a.err) != want {
			t.Errorf("with room for %d bytes: %v", room, a.err)
		}
		other.Release()
		if budget.Used() != 0 {
			t.Errorf("%d bytes are held by nobody", budget.Used())
		}
	}
}
