package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

func (c *calendar) hide(name string) id.TopicID {
	topic := c.catalog().Topic(id.Topic(name)).ID
	c.retry("delete "+name, func(done func(error)) { c.steady.router().DeleteTopic(topic, done) },
		partitions.ErrUnknownTopic)
	return topic
}

func (c *calendar) undelete(topic id.TopicID, name string) {
	c.retry("undelete "+name, func(done func(error)) {
		command := catalog.UndeleteTopic{Topic: topic, Name: id.Topic(name)}
		c.steady.router().UndeleteTopic(command, func(_ *catalog.Topic, err error) {
			if c.catalog().Topics.At(topic) != nil {
				err = nil // an earlier response was lost
			}
			done(err)
		})
	})
}

func (c *calendar) wantKept(when string, want ...id.TopicID) {
	c.Helper()
	if got := slices.Collect(c.catalog().Deleted.Keys()); !slices.Equal(got, want) || c.world.over() {
		c.Fatalf("%s: the deleted topics are %v, want %v (violation: %v)", when, got, want, c.world.broken)
	}
}

// awaitUpload lets the local retention pass, and then segment.ms.
func (c *calendar) awaitUpload() {
	c.advance(2*time.Hour, true)
	c.advance(2*time.Hour, true)
	if !slices.ContainsFunc(c.world.store.keys(""), func(key string) bool { return strings.HasSuffix(key, ".segment") }) {
		c.Fatal("nothing is tiered")
	}
}

// begin writes two records in a transaction, and returns the request that commits it.
func (c *calendar) begin(topic string) *protocol.EndTransactionRequest {
	req := &protocol.InitTransactionsRequest{TransactionalID: c.name(), TimeoutMillis: 600_000, Producer: -1, Epoch: -1}
	p := c.call(req).(*protocol.InitTransactionsResponse)
	c.write(topic, req.TransactionalID, p.Producer, p.Epoch)
	return &protocol.EndTransactionRequest{
		TransactionalID: req.TransactionalID, Producer: p.Producer, Epoch: p.Epoch, Commit: true,
	}
}

func TestDeletedTopics(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	for name, test := range map[string]func(*calendar){
		"come back whole": undeleteWhole, "end waits": deletionEndsWaits, "expire": deletedTopicsExpire,
		"free a short disk": deletedTopicsFreeDisk, "harm nothing while offline": deletedTopicIsOffline,
		"are bounded": deletedTopicsAreBounded, "make room for a replica": deletedTopicsMakeRoom,
		"do not count for health": deletedTopicIsNotReported, "drop no batch under a new name": renameRestartsSequences,
	} {
		t.Run(name, func(t *testing.T) { test(newCalendar(t, 0)) })
	}
}

func undeleteWhole(c *calendar) {
	c.produce("tiered")
	c.consume("readers", "tiered", true, true)
	c.call(&protocol.CreateQueueRequest{
		Queue: "q", Topics: []string{"tiered"}, Settings: map[string]string{"share.auto.offset.reset": "earliest"},
	})
	acquire := func(topic string) protocol.Delivery {
		req := &protocol.AcquireRequest{Queue: "q", Topics: []string{topic}, MaxRecords: 1, MaxBytes: 1 << 20, WaitMillis: 900}
		resp := c.call(req).(*protocol.AcquireResponse)
		if len(resp.Deliveries) != 1 || len(resp.Deliveries[0].Acquired) != 1 {
			c.Fatalf("want one record of %s, got %+v", topic, resp)
		}
		return resp.Deliveries[0]
	}
	d := acquire("tiered")
	c.call(&protocol.AcknowledgeRequest{Queue: "q", Acks: []protocol.Ack{
		{Topic: d.Topic, QueueID: d.QueueID, Lock: d.Lock, Count: 1, Type: protocol.AckAccept},
	}})
	c.awaitUpload()
	commit := c.begin("tiered")
	c.keepDown(c.world.cluster.brokers[2])
	c.run(settleTime)
	topic := c.hide("tiered")
	c.createTopic("tiered", nil)
	c.call(commit)
	c.advance(20*time.Hour, true)
	c.undelete(topic, "back")

	resp := c.call(&protocol.GroupOffsetsRequest{Group: "readers"}).(*protocol.GroupOffsetsResponse)
	if o := resp.Offsets; len(o) != 1 || o[0].Topic != "back" || o[0].Offset != 1 {
		c.Errorf("the group has the offsets %+v", o)
	}
	for want := id.Offset(1); want < 4; want++ { // the queue reads only committed records
		if got := acquire("back").Acquired[0].Offset; got != want {
			c.Errorf("the queue delivers offset %d, want %d", got, want)
		}
	}
}

func deletionEndsWaits(c *calendar) {
	c.produce("plain")
	p, ended := id.Partition{Topic: c.catalog().Topic("plain").ID}, 0
	fetch := func(r *actors.Router, from id.Offset) {
		q := partitions.Fetch{Offset: from, MaxBytes: 1, Until: r.Now().Elapsed + time.Minute}
		r.Fetch(p, q, func(a partitions.FetchAnswer) {
			if ended++; !errors.Is(a.Err, partitions.ErrUnknownTopic) {
				c.Errorf("fetch of offset %d: %v", from, a.Err)
			}
		})
	}
	for _, b := range c.world.cluster.brokers {
		fetch(b.node.Router(), 2)
	}
	c.run(time.Second)
	c.hide("plain")
	c.run(time.Second)
	for _, b := range c.world.cluster.brokers {
		fetch(b.node.Router(), 0)
	}
	if c.run(time.Second); ended != 6 {
		c.Errorf("%d of 6 fetches have ended", ended)
	}
}

func deletedTopicsExpire(c *calendar) {
	c.produce("tiered")
	c.awaitUpload()
	tiered := c.hide("tiered")
	c.hide("plain")
	c.run(time.Second)
	c.wantKept("one is empty", tiered)
	c.advance(23*time.Hour, true)
	c.wantKept("within the period", tiered)
	c.advance(time.Hour, true)
	c.wantKept("after the period")
}

func deletedTopicsFreeDisk(c *calendar) {
	for range 1000 {
		c.produce("tiered")
	}
	c.produce("plain")
	small, large := c.hide("plain"), c.hide("tiered")
	c.run(5 * time.Second)
	c.wantKept("with room", small, large)
	w := c.world
	w.cluster.smallDisks[1], w.injecting = w.cluster.brokers[1].logs.storedBytes(), true
	c.run(20 * time.Second)
	c.wantKept("without room", small)
}

func deletedTopicsMakeRoom(c *calendar) {
	c.world.replicas.placements.explicit["single"] = true
	c.retry("create", func(done func(error)) {
		command := catalog.CreateTopic{
			Name: "single", Partitions: 1, Placements: catalog.PlaceOn(1, c.steady.identity),
			Settings: map[string]string{"replicas": "1"},
		}
		c.steady.node.Router().CreateTopic(command, func(_ *catalog.Topic, err error) { done(err) })
	})
	for range 1000 {
		c.produce("tiered")
		c.produce("single")
	}
	c.produce("plain")
	w, small, large := c.world, c.hide("plain"), c.hide("tiered")
	w.cluster.smallDisks[1], w.injecting = w.cluster.brokers[1].logs.storedBytes()*122/100, true
	c.run(20 * time.Second)
	c.wantKept("on a disk that is 82% full", small, large)
	c.retry("add replicas", func(done func(error)) {
		command := catalog.AlterTopic{Topic: c.catalog().Topic("single").ID, Set: map[string]string{"replicas": "3"}}
		c.steady.node.Router().AlterTopic(command, func(_ *catalog.Topic, err error) { done(err) })
	})
	c.run(30 * time.Second)
	c.wantKept("while a replica needs the room", small)
	if a := c.catalog().Topic("single").Partitions[0]; len(a.Replicas) != 3 {
		c.Errorf("the live topic has the replicas %v", a.Replicas)
	}
}

// Only topics with records count toward the limits.
func deletedTopicsAreBounded(c *calendar) {
	c.produce("plain")
	first := c.hide("plain")
	churn := func(times int, records bool) {
		for range times {
			name := c.name()
			if c.createTopic(name, nil); records {
				c.produce(name)
			}
			c.hide(name)
		}
		c.run(3 * time.Second)
	}
	const bound = catalog.MaxDeletedTopics + 3 // two generations, and the last one
	churn(bound-1, true)
	churn(5, false)
	if c.catalog().Deleted.At(first) == nil {
		c.Fatal("a topic was purged within the limit")
	}
	if churn(5, true); c.catalog().Deleted.Len() != bound || c.catalog().Deleted.At(first) != nil {
		c.Errorf("%d deleted topics are left, want the newest %d", c.catalog().Deleted.Len(), bound)
	}
}

func deletedTopicIsOffline(c *calendar) {
	b := c.world.cluster.brokers[2]
	c.world.replicas.placements.explicit["single"] = true
	c.retry("create", func(done func(error)) {
		command := catalog.CreateTopic{Name: "single", Partitions: 1, Placements: catalog.PlaceOn(1, b.identity)}
		c.steady.node.Router().CreateTopic(command, func(_ *catalog.Topic, err error) { done(err) })
	})
	commit := c.begin("single")
	c.keepDown(b)
	topic := c.hide("single")
	c.run(time.Minute)
	c.wantKept("while nothing waits for it", topic)
	c.call(commit)
	c.run(45 * time.Second)
	c.wantKept("while a transaction waits for it")
	c.call(&protocol.InitTransactionsRequest{
		TransactionalID: commit.TransactionalID, TimeoutMillis: 1000, Producer: -1, Epoch: -1,
	})
}

func deletedTopicIsNotReported(c *calendar) {
	underReplicated := func() (n int) {
		c.run(20 * time.Second)
		for _, node := range c.steady.node.Cluster().Nodes {
			if node.Usage != nil {
				n += int(node.Usage.UnderReplicated)
			}
		}
		return n
	}
	c.produce("plain")
	c.keepDown(c.world.cluster.brokers[2])
	before := underReplicated()
	topic := c.hide("plain")
	if got := underReplicated(); got != before-1 {
		c.Errorf("%d partitions are under-replicated, and %d before the deletion", got, before)
	}
	c.wantKept("with a broker down", topic)
}

func renameRestartsSequences(c *calendar) {
	p := c.call(&protocol.InitProducerRequest{}).(*protocol.InitProducerResponse)
	c.write("plain", "", p.Producer, p.Epoch)
	name := "plain"
	for i, next := range []string{"back", "again"} {
		c.undelete(c.hide(name), next)
		c.run(time.Second)
		for range 2 { // the second is a retry
			if got, want := c.write(next, "", p.Producer, p.Epoch), id.Offset(2*i+2); got != want {
				c.Errorf("the first batch for %q has offset %d, want %d", next, got, want)
			}
		}
		name = next
	}
}
