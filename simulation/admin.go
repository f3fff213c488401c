package simulation

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
)

// Admin is the client that creates, expands and deletes topics.
type Admin struct {
	world  *World
	client *Client
	kafka  *KafkaClient
	random *rand.Rand
	brief  int // the number of short-lived topics created so far
	// checked is set once the catalog has been compared with the clients' view.
	checked bool
}

func newAdmin(w *World) *Admin {
	return &Admin{world: w, client: w.newClient("admin"), kafka: w.newKafkaClient("kafka admin"), random: w.streams.Named("admin")}
}

// create creates a topic, retrying until it exists, and then calls done. If the name is taken, it
// looks the topic up.
func (a *Admin) create(name string, partitions int32, done func(*Topic)) {
	if len(a.world.cluster.brokers) > 1 || a.world.requestedRetention(name).inherited {
		a.place(name, partitions, a.replicas(), done)
		return
	}
	again := func() { a.later(func() { a.create(name, partitions, done) }) }
	request := &protocol.CreateTopicRequest{Topic: name, Partitions: partitions, Settings: a.settings(name)}
	a.client.Call(request, a.world.options.Patience, func(m protocol.Message, err error) {
		switch {
		case err == nil:
			r := m.(*protocol.CreateTopicResponse)
			done(a.created(name, r.TopicID, r.Partitions, 1))
		case errors.Is(err, protocol.CodeTopicExists):
			a.lookUp(name, again, done)
		default:
			again()
		}
	})
}

// created records a topic that exists now, and sets its retention if its creation did not.
func (a *Admin) created(name string, topic id.TopicID, partitions int32, replicas int) *Topic {
	t := a.world.newTopic(name, topic, partitions, replicas)
	if a.world.requestedRetention(name).viaKafka {
		a.setRetentionViaKafka(t)
	}
	return t
}

// replicas draws a replication factor.
func (a *Admin) replicas() int {
	n := len(a.world.cluster.present())
	switch {
	case n >= 5 && engine.Chance(a.random, 40):
		return 5
	case n >= 3 && engine.Chance(a.random, 85):
		return 3
	}
	return 1
}

// place creates a topic with its replicas on random brokers.
func (a *Admin) place(name string, partitions int32, replicas int, done func(*Topic)) {
	attempts := 0
	a.placeOn(name, func() [][]id.Node {
		// After the faults end, a draining broker may stay that way, and accepts no new replica.
		attempts++
		if !a.world.load && attempts > 20 {
			replicas = min(replicas, 3, maxReplicas(max(a.world.operator.activeBrokers(), 1)))
		}
		return a.placements(partitions, replicas)
	}, done)
}

// placeOn creates a topic with explicit placements, by calling a broker's router directly. If
// placements returns none, the broker places one partition.
func (a *Admin) placeOn(name string, placements func() [][]id.Node, done func(*Topic)) {
	again := func() { a.later(func() { a.placeOn(name, placements, done) }) }
	b := a.world.cluster.brokers[a.random.IntN(len(a.world.cluster.brokers))]
	if !b.Up() {
		again()
		return
	}
	over := false
	once := func(f func()) {
		if !over {
			over = true
			f()
		}
	}
	a.world.scheduler.At(a.client.instance, a.world.options.Patience+time.Second, func() { once(again) })
	command := catalog.CreateTopic{Name: id.Topic(name), Settings: a.settings(name), Placements: placements()}
	command.InheritsRetention = a.world.requestedRetention(name).inherited
	command.Partitions = int32(max(len(command.Placements), 1))
	replicas := b.node.Router().Catalog().DefaultReplicas()
	if checker := a.world.replicas.placements; len(command.Placements) == 0 {
		checker.request(name)
	} else {
		checker.explicit[command.Name], replicas = true, len(command.Placements[0])
	}
	if replicas == 1 {
		a.world.unseenTopicUntil = a.world.scheduler.Now() + commandTime
	}
	b.node.Router().CreateTopic(command, func(t *catalog.Topic, err error) {
		once(func() {
			if err != nil && !errors.Is(err, catalog.ErrTopicExists) {
				again()
				return
			}
			a.world.cluster.markLostAtCreation(t, 0)
			done(a.created(name, t.ID, int32(len(t.Partitions)), len(t.Partitions[0].Replicas)))
		})
	})
}

// placements draws distinct brokers for each partition. It does not put a sole replica on a broker that is
// gone for good, where the partition could never start.
func (a *Admin) placements(partitions int32, replicas int) [][]id.Node {
	all, present := make([][]id.Node, partitions), a.world.cluster.present()
	replicas = min(replicas, maxReplicas(len(present)))
	for i := range all {
		order := a.random.Perm(len(present))
		for replicas == 1 && len(order) > 1 && present[order[0]].dark {
			order = order[1:]
		}
		for _, n := range order[:replicas] {
			all[i] = append(all[i], present[n].identity)
		}
	}
	return all
}

// maxReplicas returns the highest replication factor for a number of brokers. It must be odd.
func maxReplicas(brokers int) int { return brokers - 1 + brokers%2 }

// settings draws a topic's timestamp type and adds its retention and compaction settings.
func (a *Admin) settings(name string) map[string]string {
	if h := a.world.host; h != nil {
		return h.topicSettings(name)
	}
	settings := map[string]string{}
	if engine.Chance(a.random, 30) {
		settings["message.timestamp.type"] = "LogAppendTime"
	}
	if !a.world.requestedRetention(name).viaKafka {
		maps.Copy(settings, a.world.requestedSettings(name))
	}
	a.world.tiering.addSettings(name, settings)
	return settings
}

func (a *Admin) lookUp(name string, again func(), done func(*Topic)) {
	a.client.Call(&protocol.MetadataRequest{Topics: []string{name}}, a.world.options.Patience, func(m protocol.Message, err error) {
		if err != nil || m.(*protocol.MetadataResponse).Topics[0].Err != nil {
			again()
			return
		}
		t := m.(*protocol.MetadataResponse).Topics[0]
		done(a.created(name, t.TopicID, int32(len(t.Partitions)), 1))
	})
}

func (a *Admin) later(f func()) {
	a.world.scheduler.At(a.client.instance, time.Duration(a.random.Int64N(int64(200*time.Millisecond))), f)
}

// Start periodically creates a short-lived topic and deletes it a while later. Names are reused.
// Sometimes it adds a partition to a topic instead. While a broker is down, it leaves the topic's
// placement to the cluster.
func (a *Admin) Start() {
	wait := time.Duration(a.random.Int64N(int64(8 * time.Second)))
	a.world.scheduler.At(a.client.instance, wait, func() {
		if !a.world.load {
			return
		}
		if !a.world.plan.Turn(a.client.name) {
			a.Start()
			return
		}
		if t := a.world.topics[a.random.IntN(len(a.world.topics))]; engine.Chance(a.random, 30) && !t.Deleted && t.Wanted < maxPartitions {
			a.addPartition(t, a.Start)
			return
		}
		a.brief++
		name := "brief-" + strconv.Itoa(a.brief%2)
		created := func(t *Topic) { a.world.scheduler.At(a.client.instance, wait, func() { a.remove(t, a.Start) }) }
		if a.world.several() && slices.ContainsFunc(a.world.cluster.present(), func(b *Broker) bool { return !b.Up() }) {
			a.placeOn(name+"-default", func() [][]id.Node { return nil }, created)
			return
		}
		a.create(name, 1, created)
	})
}

// maxPartitions limits a topic's partitions, because each adds records for the oracle to check.
const maxPartitions = 6

// addPartition adds one partition to a topic. It retries until that succeeds or is rejected.
func (a *Admin) addPartition(t *Topic, done func()) {
	t.Wanted = t.Partitions + 1
	a.world.replicas.placements.request(t.Name)
	request := &protocol.AddPartitionsRequest{Topic: t.Name, TopicID: t.ID, Partitions: t.Wanted}
	a.client.Call(request, a.world.options.Patience, func(m protocol.Message, err error) {
		switch {
		case err == nil:
			t.Partitions = m.(*protocol.AddPartitionsResponse).Partitions
			a.world.marks.count(MarkWidened)
			a.world.trace.Event("catalog", "topic expanded", "%s (%v) now has %d partitions", t.Name, t.ID, t.Partitions)
			done()
		case errors.Is(err, protocol.CodeInvalidPartitions) || t.Deleted:
			done()
		default:
			a.later(func() { a.addPartition(t, done) })
		}
	})
}

// markDeleted tells the clients and checkers that a topic's records may be gone.
func (w *World) markDeleted(t *Topic) {
	t.Deleted = true
	for n := range t.Wanted {
		w.deleted[id.Partition{Topic: t.ID, Number: n}] = true
	}
}

func (a *Admin) remove(t *Topic, done func()) {
	a.world.markDeleted(t)
	if a.world.undeleter.erase(t, done) {
		return
	}
	request := &protocol.DeleteTopicRequest{Topic: t.Name, TopicID: t.ID}
	a.client.Call(request, a.world.options.Patience, func(_ protocol.Message, err error) {
		if err == nil || errors.Is(err, protocol.CodeUnknownTopic) || errors.Is(err, protocol.CodeTopicRecreated) {
			// A broker that does not know the topic yet returns the same errors.
			t.Gone = err == nil || !a.world.several()
			a.world.marks.count(MarkTopicDeleted)
			a.world.trace.Event("catalog", "deleted", "%s (%v)", t.Name, t.ID)
			done()
			return
		}
		a.later(func() { a.remove(t, done) })
	})
}

// Check waits for the cluster to settle, and compares the catalog with the topics that were created
// and deleted.
func (a *Admin) Check() {
	if a.world.unsettled() {
		a.later(a.Check)
		return
	}
	known := make([]knownTopic, len(a.world.topics))
	for i, t := range a.world.topics {
		known[i] = knownTopic{t, t.Gone, t.Partitions}
	}
	a.client.Call(&protocol.MetadataRequest{}, a.world.options.Patience, func(m protocol.Message, err error) {
		if err != nil {
			a.later(a.Check)
			return
		}
		a.world.compareTopics(m.(*protocol.MetadataResponse), known)
		a.checked = true
	})
}
