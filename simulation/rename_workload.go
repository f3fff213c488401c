package simulation

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

const (
	// contestedPrefix begins the names that pass from topic to topic. Other workloads choose settings by
	// name, so they leave these topics alone.
	contestedPrefix = "contested-"
	contestedQueue  = "contested"
	// maxContested bounds the live topics of the workload.
	maxContested = 4
)

func isContested(name string) bool { return strings.HasPrefix(name, contestedPrefix) }

// renameWorkload deletes topics whose names are soon taken by new ones. It brings them back in place of
// those or under other names, and protects some, while producers and a queue's worker keep using the names.
type renameWorkload struct {
	*undeleteWorkload
	admin    *Admin
	random   *rand.Rand
	topics   []*Topic // with the names that they were created under
	creating bool
}

func newRenameWorkload(u *undeleteWorkload, h *hooks) *renameWorkload {
	w, name := u.world, "renamer"
	x := &renameWorkload{undeleteWorkload: u, random: w.streams.Named(name)}
	x.admin = &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: x.random}
	h.owners.add(topicOwner{isContested, &x.topics})
	h.start.add(func() { x.repeat(name, time.Second, x.operate) })
	h.upgraded.add(func() bool { return w.reach("renames", func() bool { return !x.creating }) })
	for n, style := range []nameProducerStyle{{version: 9}, {version: 13}, {version: 13, restarts: true}} {
		name := "name-producer-" + engine.Letter(n)
		p := &nameProducer{nameProducerStyle: style, workload: x, client: w.newKafkaClient(name)}
		h.appending.add(p.appending)
		h.start.add(func() { x.repeat(name, 400*time.Millisecond, p.step) })
	}
	worker := &nameWorker{workload: x, client: w.newClient("name-worker"), accepted: map[topicOffset]bool{}}
	h.start.add(func() { x.repeat(worker.client.name, 400*time.Millisecond, worker.step) })
	return x
}

// repeat gives a client turns until the load ends, once the cluster can replace topics.
func (x *renameWorkload) repeat(client string, within time.Duration, turn func()) {
	w := x.world
	w.scheduler.At(x.scope, time.Duration(x.random.Int64N(int64(within))), func() {
		if !w.load || x.excused() {
			return
		}
		if x.catalog.DeletedRetention() > 0 && w.plan.Turn(client) {
			turn()
		}
		x.repeat(client, within, turn)
	})
}

// anyName returns one of the two names that clients use, mostly the first.
func (x *renameWorkload) anyName() string { return contestedPrefix + engine.Letter(x.random.IntN(4)/3) }

// request makes one attempt. The workload learns the outcome from the catalog.
func (x *renameWorkload) request(m protocol.Message) {
	x.admin.client.Call(m, x.world.options.Patience, func(protocol.Message, error) {})
}

func (x *renameWorkload) operate() {
	live := slices.DeleteFunc(slices.Clone(x.topics), func(t *Topic) bool { return x.catalog.Topics.At(t.ID) == nil })
	name := x.anyName()
	t := x.catalog.Topic(id.Topic(name))
	if len(live) >= maxContested {
		t = x.catalog.Topics.At(live[x.random.IntN(len(live))].ID)
		name = string(t.Name)
	}
	switch {
	case x.creating: // a late attempt could take a name that it frees
	case t == nil || !slices.ContainsFunc(live, func(known *Topic) bool { return known.ID == t.ID }):
		x.creating = true
		x.admin.create(name, 1, func(*Topic) { x.creating = false })
	case engine.Chance(x.random, 15) || t.Protected() && engine.Chance(x.random, 50):
		settings := map[string]string{catalog.DeletionProtection: strconv.FormatBool(!t.Protected())}
		x.request(&protocol.AlterTopicRequest{Topic: name, TopicID: t.ID, Settings: settings})
	case engine.Chance(x.random, 60):
		x.request(&protocol.DeleteTopicRequest{Topic: name, TopicID: t.ID})
	}
}

// bringBack may undelete one of the workload's topics. It mostly waits until the name is taken.
func (x *renameWorkload) bringBack(t *catalog.Topic) {
	req := &protocol.UndeleteTopicRequest{Topic: string(t.Name), TopicID: t.ID, AllowSkips: engine.Chance(x.random, 50)}
	taken := x.catalog.Topic(t.Name) != nil
	switch n := x.random.IntN(100); {
	case strings.Count(req.Topic, "-") > 1 && x.world.load: // it has been set aside, so it may expire
		return
	case taken && n < 35:
		req.Replace = true
	case taken && n < 45:
		req.NewName = req.Topic + "-" + t.ID.String()
	case n >= 90:
		req.NewName = x.anyName()
	case x.world.load:
		return
	}
	x.request(req)
}

// changed checks a change of a topic between two states of the catalog.
func (x *renameWorkload) changed(before, after *catalog.State, topic id.TopicID) {
	w, was, t := x.world, before.StoredTopic(topic), after.StoredTopic(topic)
	if was == nil || t == nil {
		return
	}
	renamed, oneCommand := was.Name != t.Name, after.Version == before.Version+1
	if t.Protected() && (after.Deleted.At(topic) != nil || renamed && oneCommand) {
		w.violate(oracle.NewViolation("protection-ignored", "%s (%v) is protected, but has lost its name", was.Name, topic))
	}
	if renamed {
		mark := MarkTopicRenamed
		if before.Topics.At(topic) != nil {
			mark = MarkTopicReplaced
		}
		w.marks.count(mark)
		w.trace.Event("catalog", "renamed", "%s (%v) to %s", was.Name, topic, t.Name)
	}
}
