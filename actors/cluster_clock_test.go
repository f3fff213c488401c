package actors

import (
	"errors"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/testenv"
)

func TestAMemberNeedsASecondClockToDelete(t *testing.T) {
	c, b, p := keeping(t, 3)
	c.lose = func(_, _ id.Node, frame []byte) bool { return frame[1] == frameClock }
	b.restart(365 * day)
	c.pass(15 * time.Second)
	c.now += day / 48
	c.pass(5 * time.Second)
	if s := b.status(p); s.LogStart != 0 || !strings.Contains(s.Problem, "no other broker has confirmed") {
		t.Fatalf("the log begins at %d, problem %q", s.LogStart, s.Problem)
	}
}

func TestABrokerWithAWrongClockUsesTheTimeOfTheOthers(t *testing.T) {
	for _, skew := range []id.Timestamp{day, -day} {
		c, _ := newGroupsCluster(t)
		b := c.brokers[2]
		check := func(when string, problem bool) {
			t.Helper()
			c.pass(5 * time.Second)
			off, all := b.node.Router().Now().Time-c.now, strings.Join(b.node.Problems(), "; ")
			if max(off, -off) > 1000 || strings.Contains(all, "clock is 24 h") != problem {
				t.Errorf("%s by %d ms: the time is %d ms ahead, problems %q", when, skew, off, all)
			}
		}
		check("before a jump", false)
		b.skew = skew
		check("after a jump", true)
		b.restart(skew)
		check("after a start that is off", true)
		c.brokers[0].kill()
		c.pass(clockRecent)
		check("with a broker down, and off", true)
		b.skew = 0
		check("after a correction", false)
	}
}

// While machines sleep, their wall clocks advance and their monotonic clocks do not.
func TestNoRecordIsBackdatedAfterASleep(t *testing.T) {
	for _, othersDown := range []bool{false, true} {
		c, b, p := keeping(t, 3)
		set := map[string]string{"message.timestamp.type": "LogAppendTime"}
		b.node.Router().AlterTopic(catalog.AlterTopic{Topic: p.Topic, Set: set}, func(*catalog.Topic, error) {})
		c.pass(2 * time.Second)
		for _, other := range c.brokers {
			if other.skew = day; othersDown && other != b {
				other.kill()
			}
		}
		for range 30 {
			want := c.now + day
			if now := b.node.Router().Now().Time; now != want {
				t.Fatalf("others down: %v; the time is %d, want %d", othersDown, now, want)
			}
			if !othersDown && b.produce(p, "a").AppendTime < want {
				t.Fatal("a record was backdated")
			}
			c.pass(4 * tickTime)
		}
	}
}

func (b *testBroker) produceAs(producer id.Producer, p id.Partition) {
	c, builder := b.cluster, batch.NewBuilder(batch.None)
	builder.Append(c.now, nil, []byte("value"), nil)
	records, err := builder.Build(producer, 0, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	c.until("written", func() bool {
		got := &responses[partitions.ProduceAnswer]{}
		q := partitions.Produce{Batch: records, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
		b.node.Router().Produce(p, q, got.take)
		c.until("answered", func() bool { return len(got.all) > 0 })
		return got.only(c.t).Err == nil
	})
}

func TestAWriteBeforeTheClockIsConfirmedExpiresOnTime(t *testing.T) {
	for _, skew := range []id.Timestamp{2 * day, -2 * day} {
		c, b, p := keeping(t, 3)
		c.now += 3 * day
		c.lose = func(_, _ id.Node, frame []byte) bool { return frame[1] == frameClock }
		b.restart(skew)
		b.produceAs(7, p)
		b.skew, c.lose = 0, nil
		c.pass(3 * time.Second)
		for _, want := range []int{1, 1, 0} {
			c.now += day * 2 / 5
			c.pass(3 * time.Second)
			if got := b.status(p).Producers; got != want {
				t.Fatalf("with a clock %d ms ahead: %d producers, want %d", skew, got, want)
			}
		}
	}
}

// All brokers run with the same wrong clock, so nothing keeps it out of the logs.
func TestStateExpiresOnTimeAfterWrongClocks(t *testing.T) {
	testenv.Long(t)
	for name, skew := range map[string]id.Timestamp{"ahead": 365 * day, "behind": -365 * day} {
		t.Run(name, func(t *testing.T) {
			c, topic := newGroupsCluster(t)
			c.now += 400 * day
			b, p := c.brokers[0], at(topic, 0)
			c.until("offsets expire after a week", func() bool {
				week := map[string]string{catalog.OffsetsRetention: "7d"}
				admin.New(b.node.Router()).AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: week}, func(error) {})
				return b.node.Router().Catalog().ClusterSettings[catalog.OffsetsRetention] != ""
			})
			for i, next := range []id.Timestamp{skew, 0} {
				c.pass(3 * time.Second)
				b.produceAs(id.Producer(7+i), p)
				c.until("committed", func() bool { return submit[*groups.Committed](b, commitTo("g", topic, 1)).Err == nil })
				transact[*transactions.Initialized](b, &transactions.Init{ID: "t", TimeoutMillis: 1000, Writer: transactions.NoWriter})
				for _, b := range c.brokers {
					b.kill()
					b.skew = next
				}
				for _, b := range c.brokers {
					b.start()
				}
				c.pass(10 * time.Second)
			}
			for _, want := range []struct {
				after     id.Timestamp
				producers int
				kept      bool
			}{{day * 9 / 10, 2, true}, {6 * day, 0, true}, {day / 5, 0, false}} {
				c.now += want.after
				c.pass(65 * time.Second)
				producers := c.leader(p).status(p).Producers
				group := len(submit[*groups.Fetched](b, &groups.FetchOffsets{Group: "g", All: true}).Offsets) > 0
				err := b.sendTransaction(&transactions.Describe{ID: "t"}).Refused()
				if producers != want.producers || group != want.kept || errors.Is(err, transactions.ErrUnknownID) == want.kept {
					t.Fatalf("%d producers, group kept: %v, transactional id: %v; want %+v", producers, group, err, want)
				}
			}
		})
	}
}
