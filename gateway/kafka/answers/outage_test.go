package answers

import (
	"context"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// outagePrefix begins the names of TestOutage's cases, in the recording and in the differences.
const outagePrefix = "Outage "

var kill = flag.Int("kill", 0, "with -record, the process `id` of broker 2 of three, which TestOutage kills")

// TestOutage sends every administrative request to three brokers of which one was killed, and compares
// the responses with those of three Kafka nodes.
func TestOutage(t *testing.T) {
	testenv.Long(t)
	if *record != "" && *kill > 0 {
		recordOutage(t)
	}
	text, err := os.ReadFile(recording("outage"))
	if err != nil {
		t.Fatal(err)
	}
	cluster := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers())
	o, native := newOutage(t, cluster.Broker(0).KafkaAddr()), cluster.Client(t)
	o.until("a replicated catalog", func() bool {
		topic, err := native.DescribeTopic(t.Context(), "__catalog")
		return err == nil && len(topic.Partitions[0].Replicas) == 3 && topic.Partitions[0].Settled
	})
	for i := range 3 {
		if cluster.Broker(i).KafkaAddr() == o.brokers[2].address {
			cluster.Kill(t, i)
		}
	}
	o.troupe = true
	page, want, got := readDifferences(t), parse(t, string(text)), o.play()
	if !slices.EqualFunc(want, got, func(a, b requestLog) bool { return a.name == b.name }) {
		t.Fatal("the recording has other requests: run make kafka-answers")
	}
	for i := range got {
		for _, d := range differences(want[i], got[i]) {
			page.check(t, d)
		}
	}
	page.checkAllUsed(t, outagePrefix)
}

func recordOutage(t *testing.T) {
	o := newOutage(t, *record)
	process, err := os.FindProcess(*kill)
	if err == nil {
		err = process.Kill()
	}
	if err == nil {
		err = os.WriteFile(recording("outage"), write(o.play()), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// outage is a cluster of three brokers under test.
type outage struct {
	*broker            // number 0
	brokers [3]*broker // by number
	troupe  bool
}

// newOutage waits for three brokers, and creates outageTopics.
func newOutage(t *testing.T, address string) *outage {
	o, seed := &outage{}, (&broker{address: address, ids: map[string][16]byte{}}).fork(t)
	seed.until("three brokers", func() bool { return len(seed.listed()) == 3 })
	for _, b := range seed.listed() {
		o.brokers[b.NodeID] = seed.fork(t)
		o.brokers[b.NodeID].address = fmt.Sprintf("%s:%d", b.Host, b.Port)
	}
	o.broker = o.brokers[0]
	for _, topic := range o.must(versioned(7, outageTopics())).(*kmsg.CreateTopicsResponse).Topics {
		if topic.ErrorCode != 0 {
			t.Fatalf("topic %s: %s", topic.Topic, errorName(topic.ErrorCode))
		}
	}
	o.propagate()
	return o
}

func (b *broker) listed() []kmsg.MetadataResponseBroker {
	return b.must(versioned(12, noMetadata())).(*kmsg.MetadataResponse).Brokers
}

// propagate waits until brokers 0 and 1 have applied all changes so far. They apply changes in order, so
// it creates a topic and waits for that.
func (o *outage) propagate() {
	o.rounds++
	name := fmt.Sprint("settle-", o.rounds)
	o.until("topic "+name, func() bool {
		o.must(versioned(7, createTopics(false, topicOn(name, 0))))
		return o.brokers[0].look(name).ErrorCode == 0 && o.brokers[1].look(name).ErrorCode == 0
	})
	for _, t := range o.must(versioned(12, allMetadata())).(*kmsg.MetadataResponse).Topics {
		o.ids[*t.Topic] = t.TopicID
	}
}

// awaitLeader waits until both live brokers name the leader of a topic's first partition, and it
// responds. It returns the leader's number.
func (o *outage) awaitLeader(topic string) (leader int32) {
	o.until("a leader of "+topic, func() bool {
		p, other := o.look(topic).Partitions[0], o.brokers[1].look(topic).Partitions[0]
		leader = p.Leader
		if leader != 0 && leader != 1 || other.Leader != leader || min(p.LeaderEpoch, other.LeaderEpoch) < 0 {
			return false
		}
		resp := o.brokers[leader].must(versioned(7, listOffsets(topic, at(0, -1))))
		return resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	return leader
}

// play waits for the failover, and sends outageRequests through a client that routes them.
func (o *outage) play() (all []requestLog) {
	o.until("two brokers", func() bool { return len(o.brokers[0].listed()) == 2 && len(o.brokers[1].listed()) == 2 })
	o.propagate()
	for _, topic := range []string{"orders", "failed-over", "old"} {
		o.awaitLeader(topic)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(o.address))
	if err != nil {
		o.t.Fatal(err)
	}
	defer client.Close()
	for _, r := range outageRequests() {
		name := outagePrefix + kmsg.NameForKey(r.request.Key()) + ": " + r.what
		o.fit(reflect.ValueOf(r.request))
		resp, err := o.request(client, r.request)
		if err != nil {
			o.t.Fatalf("%s: %v", name, err)
		}
		facts := withoutChoices(o.flatten(resp, nil))
		all = append(all, requestLog{name, []observation{{[]int16{resp.GetVersion()}, facts}}})
		if m, is := r.request.(*kmsg.MetadataRequest); is {
			o.waitFor(m.Topics)
		}
		o.propagate()
	}
	return all
}

func (o *outage) request(client *kgo.Client, request kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(o.t.Context(), timeout)
	defer cancel()
	switch r := request.(type) {
	case *kmsg.CreateTopicsRequest:
		// Troupe takes a factor of 1 for its default, which the validations show. Later requests need a
		// topic that has one replica.
		for i := range r.Topics {
			if t := &r.Topics[i]; o.troupe && !r.ValidateOnly && t.ReplicationFactor == 1 {
				t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "replicas", Value: new("1")})
			}
		}
	case *kmsg.ProduceRequest:
		return o.brokers[o.awaitLeader(r.Topics[0].Topic)].roundTrip(versioned(9, r))
	case *kmsg.MetadataRequest, *kmsg.DescribeLogDirsRequest, *kmsg.AlterReplicaLogDirsRequest:
		return client.Broker(0).Request(ctx, r) // the client would ask its cache, or every replica
	case *kmsg.StreamsGroupDescribeRequest: // the client does not know where to send it
		found := o.must(versioned(3, findCoordinator(0, r.Groups[0]))).(*kmsg.FindCoordinatorResponse)
		return client.Broker(int(found.NodeID)).Request(ctx, r)
	}
	return client.Request(ctx, request)
}

// withoutChoices removes from facts what each cluster chooses itself, such as which of the live brokers
// leads, and the settings of new topics, which TestAnswers compares.
func withoutChoices(facts []fact) (kept []fact) {
	state := strings.NewReplacer("0", "up", "1", "up", "2", "down")
	for _, f := range facts {
		switch f.name {
		case "Port", "LeaderEpoch", "GroupEpoch", "AssignmentEpoch", "ProducerID":
			continue
		case "Leader", "LeaderID", "ControllerID", "NodeID":
			if f.value == "0" || f.value == "1" {
				continue
			}
		case "LogEndOffset", "LastFetchTimestamp", "LastCaughtUpTimestamp": // of a voter; they depend on timing
			f.name, f.value = there, "yes"
		case "Replicas", "ISR":
			brokers := strings.Split(state.Replace(strings.Trim(f.value, "[]")), ",")
			slices.Sort(brokers)
			f.value = "[" + strings.Join(brokers, ",") + "]"
		}
		if !strings.HasPrefix(f.of, "Topics[") || !strings.Contains(f.of, ".Configs[") {
			kept = append(kept, f)
		}
	}
	return slices.Compact(kept)
}
