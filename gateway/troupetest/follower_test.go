package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var racks = []string{"a", "b", "c"}

// rackCluster has three brokers in three racks, and a topic "orders" with one partition.
type rackCluster struct {
	*troupetest.Cluster
	t *testing.T
}

func startRacks(t *testing.T, with ...troupetest.Option) rackCluster {
	with = append(with, troupetest.WithRacks(racks...), troupetest.WithTopic("orders", 1))
	return rackCluster{troupetest.StartCluster(t, 3, with...), t}
}

// until polls a condition.
func (c rackCluster) until(what string, holds func() bool) {
	c.t.Helper()
	poll, deadline := time.NewTicker(10*time.Millisecond), time.Now().Add(time.Minute)
	defer poll.Stop()
	for ; !holds(); <-poll.C {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func (c rackCluster) partition() id.Partition {
	var topic *catalog.Topic
	c.until("the topic is known", func() bool { topic = c.Broker(0).Inside().Catalog().Topic("orders"); return topic != nil })
	return id.Partition{Topic: topic.ID}
}

// roles waits until the leader can redirect to both followers, and returns it and one of them.
func (c rackCluster) roles() (leader, follower int) {
	p := c.partition()
	c.until("both followers serve", func() bool {
		if leader = c.Leader("orders", 0); leader < 0 {
			return false
		}
		followers, _ := c.Broker(leader).Inside().ReadReplicas(p)
		return len(followers) == 2
	})
	return leader, (leader + 1) % 3
}

// number returns a broker's ID for Kafka clients.
func (c rackCluster) number(i int) int32 {
	b := c.Broker(i).Inside()
	return b.Catalog().Nodes[b.Cluster().Self].Number
}

// status describes a broker's own replica.
func (c rackCluster) status(i int, p id.Partition) partitions.Status {
	done := make(chan partitions.Status, 1)
	c.Broker(i).Inside().DescribeHere(p, func(s partitions.Status) { done <- s })
	return <-done
}

// fetch sends one Kafka fetch that does not wait.
func (c rackCluster) fetch(broker int, rack string, offset int64) kmsg.FetchResponseTopicPartition {
	return c.fetchInEpoch(broker, rack, offset, -1)
}

func (c rackCluster) fetchInEpoch(broker int, rack string, offset int64, epoch int32) kmsg.FetchResponseTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes, p.FetchOffset, p.CurrentLeaderEpoch = 1<<20, offset, epoch
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes, r.Rack = 12, 1<<20, rack
	r.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	l := dialKafka(c.t, c.Broker(broker))
	defer l.conn.Close()
	return l.roundTrip(r).(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

// want repeats a fetch until it has the wanted result, because leaders may move on a slow machine.
// It returns the error code, the preferred replica and whether there are records.
func (c rackCluster) want(name string, try func(leader, follower int) (got kmsg.FetchResponseTopicPartition, want string)) {
	c.t.Helper()
	var got, want string
	defer func() {
		if got != want {
			c.t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}()
	c.until(name, func() bool {
		var p kmsg.FetchResponseTopicPartition
		p, want = try(c.roles())
		got = fetchOutcome(p.ErrorCode, p.PreferredReadReplica, len(p.RecordBatches) > 0)
		return got == want
	})
}

func fetchOutcome(code int16, preferred int32, records bool) string {
	return fmt.Sprintf("code %d, preferred replica %d, records %t", code, preferred, records)
}

func TestKafkaFetchWithRack(t *testing.T) {
	t.Parallel()
	c := startRacks(t, troupetest.WithAdvertisedBrokers())
	native := c.Client(t)
	produceOrders(t, native, 3)
	if _, err := native.DeleteRecords(t.Context(), "orders", map[int32]id.Offset{0: 1}); err != nil {
		t.Fatal(err)
	}
	served, outOfRange := fetchOutcome(0, -1, true), fetchOutcome(kerr.OffsetOutOfRange.Code, -1, false)
	type result = kmsg.FetchResponseTopicPartition
	c.want("the leader redirects", func(l, f int) (result, string) {
		return c.fetch(l, racks[f], 1), fetchOutcome(0, c.number(f), false)
	})
	c.want("the follower serves", func(_, f int) (result, string) { return c.fetch(f, racks[f], 1), served })
	c.want("the leader is in the rack", func(l, _ int) (result, string) { return c.fetch(l, racks[l], 1), served })
	c.want("no broker is in the rack", func(l, _ int) (result, string) { return c.fetch(l, "z", 1), served })
	c.want("no rack", func(l, _ int) (result, string) { return c.fetch(l, "", 1), served })
	c.want("another rack's follower rejects a guess", func(l, f int) (result, string) {
		return c.fetch(f, racks[l], 1), fetchOutcome(kerr.NotLeaderForPartition.Code, -1, false)
	})
	inEpoch := func(broker int, rack string, offset int64) result {
		_, term := c.Broker(broker).Inside().Leader(c.partition())
		return c.fetchInEpoch(broker, rack, offset, int32(term))
	}
	c.want("another rack's follower names the leader", func(l, f int) (result, string) {
		return inEpoch(f, racks[l], 1), fetchOutcome(0, c.number(l), false)
	})
	c.want("another rack's follower forwards", func(l, f int) (result, string) { return inEpoch(f, racks[3-l-f], 1), served })
	c.want("out of range in another rack", func(l, f int) (result, string) { return inEpoch(f, racks[l], 4), outOfRange })
	for _, offset := range []int64{0, 4} {
		c.want("out of range at the leader", func(l, f int) (result, string) { return c.fetch(l, racks[f], offset), outOfRange })
		c.want("out of range at the follower", func(_, f int) (result, string) { return c.fetch(f, racks[f], offset), outOfRange })
	}

	// A follower without a leader sends its consumers back, and does not keep them waiting.
	leader, follower := c.roles()
	c.Kill(t, leader)
	c.Kill(t, 3-leader-follower)
	c.until("the follower stops serving", func() bool {
		return c.fetch(follower, racks[follower], 1).ErrorCode != 0
	})
}

func TestKafkaClientsWithOneAddressAreNotRedirected(t *testing.T) {
	t.Parallel()
	c := startRacks(t)
	produceOrders(t, c.Client(t), 1)
	c.want("the leader serves", func(l, f int) (kmsg.FetchResponseTopicPartition, string) {
		return c.fetch(l, racks[f], 0), fetchOutcome(0, -1, true)
	})
	c.want("another rack's follower forwards", func(l, f int) (kmsg.FetchResponseTopicPartition, string) {
		return c.fetch(f, racks[l], 0), fetchOutcome(0, -1, true)
	})
}

// sources counts the bytes that a consumer has read from each address.
type sources struct {
	mu    sync.Mutex
	bytes map[string]int
}

func (s *sources) from(address string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes[address]
}

func (s *sources) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return countingConn{conn, s, address}, nil
}

type countingConn struct {
	net.Conn
	sources *sources
	address string
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.sources.mu.Lock()
	defer c.sources.mu.Unlock()
	c.sources.bytes[c.address] += n
	return n, err
}

// rackConsumer starts a consumer of committed records, and returns a function that polls its values.
type rackConsumer func(c rackCluster, rack string, s *sources) (poll func(context.Context) []string)

func franzInRack(c rackCluster, rack string, s *sources) func(context.Context) []string {
	consumer := franz(c.t, []string{c.Broker(0).KafkaAddr(), c.Broker(1).KafkaAddr()}, kgo.ConsumeTopics("orders"),
		kgo.Rack(rack), kgo.Dialer(s.dial), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecheckPreferredReplicaInterval(time.Second), // older versions leave a dead follower only then
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
	return func(ctx context.Context) (values []string) {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
		return values
	}
}

func nativeInRack(c rackCluster, rack string, s *sources) func(context.Context) []string {
	consumer := c.Client(c.t, client.WithRack(rack), client.WithDialer(s.dial))
	if err := consumer.Consume(c.t.Context(), "orders", client.FromStart()); err != nil {
		c.t.Fatal(err)
	}
	return func(ctx context.Context) (values []string) {
		for _, p := range consumer.Poll(ctx).Partitions {
			if p.Err != nil {
				c.t.Error(p.Err)
			}
			for _, r := range p.Records {
				values = append(values, string(r.Value))
			}
		}
		return values
	}
}

func TestConsumersReadFromTheirRack(t *testing.T) {
	t.Parallel()
	t.Run("franz-go", func(t *testing.T) { testRackConsumer(t, franzInRack, (*troupetest.Broker).KafkaAddr) })
	t.Run("native", func(t *testing.T) { testRackConsumer(t, nativeInRack, (*troupetest.Broker).Addr) })
}

func testRackConsumer(t *testing.T, start rackConsumer, address func(*troupetest.Broker) string) {
	t.Parallel()
	const valueBytes = 64 << 10
	c, s := startRacks(t, troupetest.WithAdvertisedBrokers()), &sources{bytes: map[string]int{}}
	_, follower := c.roles()
	producer, poll, p := c.Client(t), start(c, racks[follower], s), c.partition()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	written := 0
	// round writes a record after an aborted one, and reports whether the follower has served it.
	round := func(abort bool) bool {
		if abort {
			err := producer.Transact(ctx, writeValues(ctx, "orders", errChangedMind, "aborted"))
			if !errors.Is(err, client.ErrAborted) {
				t.Fatal(err)
			}
		}
		written++
		want, before := fmt.Sprint(written, strings.Repeat(" ", valueBytes)), s.from(address(c.Broker(follower)))
		if err := producer.ProduceSync(ctx, &client.Record{Topic: "orders", Value: []byte(want)}); err != nil {
			t.Fatal(err)
		}
		var got []string
		for len(got) == 0 && ctx.Err() == nil {
			got = poll(ctx)
		}
		if len(got) != 1 || got[0] != want {
			t.Fatalf("read %.10q, want record %d", got, written)
		}
		return s.from(address(c.Broker(follower))) >= before+valueBytes
	}
	// A follower forwards fetches while its read lease has lapsed, as it can on a slow machine.
	c.until("the follower serves a record from its own log", func() bool {
		before := c.status(follower, p).Counts.TailFetches
		return round(true) && c.status(follower, p).Counts.TailFetches > before
	})
	c.Kill(t, follower)
	round(false)
	c.Start(t, follower)
	round(false)
	if address(c.Broker(follower)) == c.Broker(follower).KafkaAddr() { // the Go client returns only after 10 s
		c.until("the consumer has returned", func() bool { return round(false) })
	}
}
