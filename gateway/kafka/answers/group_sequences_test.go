package answers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// randomGroupsSuite has members of the given protocols join, leave, restart, resubscribe and commit,
// while an admin client fetches and deletes offsets and describes and deletes the group.
func randomGroupsSuite(name string, protocols ...groupProtocol) suite {
	sequences := seeded(10, func(seed int, r *rand.Rand) (steps []step) {
		g := &groupGenerator{r: r, protocols: protocols, present: map[string]profile{}}
		g.group = &group{name: fmt.Sprint(name, "-", seed)}
		steps = append(steps, g.group.start())
		for range 30 {
			steps = append(steps, g.next())
		}
		return append(steps, g.group.fetchAll())
	})
	return suite{name: "random-groups-" + name, setUp: setUpGroups, concurrent: true, sequences: sequences}
}

func setUpGroups(b *broker) {
	b.coordinate()
	for name, partitions := range groupTopics {
		b.create(topic{name: name, partitions: partitions})
	}
}

// profile is how a member is configured.
type profile struct {
	protocol groupProtocol
	static   bool
	topics   []string
}

func (p profile) String() string {
	text := string(p.protocol) + " " + strings.Join(p.topics, ",")
	if p.static {
		return "static " + text
	}
	return text
}

// groupGenerator draws the steps of one sequence.
type groupGenerator struct {
	r         *rand.Rand
	protocols []groupProtocol
	group     *group
	present   map[string]profile // the members after the steps so far
	gone      []string           // names of members that have left or restarted
}

func (g *groupGenerator) next() step {
	r, name := g.r, pick(g.r, "a", "b", "c")
	p, present := g.present[name]
	topics := pick(r, []string{"orders"}, []string{"orders"}, []string{"orders", "pets"}, []string{"pets"})
	topic, partition := pick(r, "orders", "orders", "pets"), pick[int32](r, 0, 0, 1, 1, 3)
	offset := pick[int64](r, 0, 5, 17, 1<<40, -1, -2)
	switch n := r.IntN(20); {
	case n < 7 && !present:
		g.present[name] = profile{pick(r, g.protocols...), r.IntN(3) == 0, topics}
		return g.group.join(name, g.present[name])
	case n < 4:
		delete(g.present, name)
		g.gone = append(g.gone, name)
		return g.group.leave(name)
	case n < 7 && p.static:
		p.protocol = pick(r, g.protocols...)
		g.present[name], g.gone = p, append(g.gone, name)
		return g.group.restart(name, p)
	case n < 7:
		p.topics = topics
		g.present[name] = p
		return g.group.subscribe(name, topics)
	case n < 11 && present:
		return g.group.commit(name, pick[int32](r, 0, 0, 0, 5), topic, partition, offset)
	case n < 12:
		return g.group.commitWithoutMember(topic, partition, offset)
	case n < 13 && present:
		return g.group.futureEpoch(name)
	case n < 15 && len(g.gone) > 0:
		return g.group.zombie(pick(r, g.gone...))
	case n < 16:
		return g.group.fetchAll()
	case n < 17:
		return g.group.deleteOffset(topic, partition)
	case n < 18:
		return g.group.delete()
	}
	return g.group.describe()
}

// group is the clients' side of a group while a sequence runs.
type group struct {
	name    string
	members map[string]*member
	former  map[string]*member // the last member of each name that has left or restarted
	joins   int
}

func (g *group) start() step {
	return step{"Start: no group", func(b *broker) outcome {
		g.members, g.former, g.joins = map[string]*member{}, map[string]*member{}, 0
		b.awaitGroup(g.name)
		return nil
	}}
}

func (g *group) add(b *broker, name string, p profile) {
	m := &member{conn: b.fork(b.t), group: g.name, protocol: p.protocol, topics: p.topics}
	g.joins++
	if p.protocol == consumer {
		m.id = fmt.Sprint(name, g.joins)
	}
	if p.static {
		m.instance = &name
	}
	g.members[name] = m
}

// ifMember returns a step of a member. It does nothing if the group has rejected that member.
func (g *group) ifMember(name, stepName string, run func(*broker, *member) outcome) step {
	return step{stepName, func(b *broker) (o outcome) {
		if m := g.members[name]; m != nil {
			return run(b, m)
		}
		o.add("Member", "absent")
		return o
	}}
}

func (g *group) join(name string, p profile) step {
	return step{fmt.Sprintf("Join: %s as %v", name, p), func(b *broker) outcome {
		g.add(b, name, p)
		return g.rebalance(b)
	}}
}

func (g *group) leave(name string) step {
	return g.ifMember(name, "Leave: "+name, func(b *broker, m *member) (o outcome) {
		o.addError("ErrorCode", m.leave())
		g.former[name] = m
		delete(g.members, name)
		return append(o, g.rebalance(b)...)
	})
}

func (g *group) restart(name string, p profile) step {
	return g.ifMember(name, fmt.Sprintf("Restart: %s as %v", name, p), func(b *broker, m *member) (o outcome) {
		o.addError("ErrorCode", m.suspend())
		g.former[name] = m
		g.add(b, name, p)
		return append(o, g.rebalance(b)...)
	})
}

func (g *group) subscribe(name string, topics []string) step {
	return g.ifMember(name, fmt.Sprintf("Subscribe: %s to %s", name, strings.Join(topics, ",")), func(b *broker, m *member) outcome {
		m.topics, m.unsentTopics = topics, !slices.Equal(m.topics, topics)
		return g.rebalance(b)
	})
}

// rebalance polls the members until the group is stable. Which member gets which partition is each
// broker's choice, so the outcome has only what must hold for any assignment.
func (g *group) rebalance(b *broker) (o outcome) {
	var listed kmsg.ListGroupsResponseGroup
	pause := time.Tick(time.Millisecond) // spinning would take the CPU from the broker
	// A member learns of a change in the round after the one that made it, so two rounds must be idle.
	for deadline, idleRounds := time.Now().Add(timeout), 0; idleRounds < 2; {
		idleRounds++
		for _, name := range slices.Sorted(maps.Keys(g.members)) {
			idle, code := g.members[name].poll(len(g.members) == 1)
			if code != 0 {
				o.addError("Member["+name+"]", code)
				delete(g.members, name)
			}
			if !idle || code != 0 {
				idleRounds = 0
			}
		}
		if idleRounds > 0 {
			listed = g.listed(b)
			if listed.GroupState != "Stable" && listed.GroupState != "Empty" && listed.Group != "" {
				idleRounds = 0
			}
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("group %s is not stable after %v: %+v", g.name, timeout, listed)
		}
		if idleRounds == 0 {
			<-pause
		}
	}
	o.add("Group", listed.GroupType+"/"+listed.GroupState)
	return append(o, g.coverage()...)
}

func (g *group) listed(b *broker) (listed kmsg.ListGroupsResponseGroup) {
	for _, one := range b.must(versioned(5, listGroups())).(*kmsg.ListGroupsResponse).Groups {
		if one.Group == g.name {
			listed = one
		}
	}
	return listed
}

// coverage lists how many members own each partition, and partitions owned without a subscription.
func (g *group) coverage() (o outcome) {
	for _, topic := range slices.Sorted(maps.Keys(groupTopics)) {
		owners := []byte(strings.Repeat("0", int(groupTopics[topic])))
		for _, name := range slices.Sorted(maps.Keys(g.members)) {
			m := g.members[name]
			for _, p := range m.owned[topic] {
				owners[p]++
			}
			if len(m.owned[topic]) > 0 && !slices.Contains(m.topics, topic) {
				o.add("Unsubscribed["+name+"]", topic)
			}
		}
		o.add(topic, string(owners))
	}
	return o
}

func (b *broker) commit(req *kmsg.OffsetCommitRequest) int16 {
	return b.must(versioned(9, req)).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

func (m *member) commit(epoch int32, topic string, partition int32, offset int64) int16 {
	req := commitOffsets(m.group, m.id, epoch, topic, partition, offset)
	req.InstanceID = m.instance
	return m.conn.commit(req)
}

func (g *group) commit(name string, ahead int32, topic string, partition int32, offset int64) step {
	stepName := fmt.Sprintf("OffsetCommit: %s-%d=%d by %s", topic, partition, offset, name)
	if ahead > 0 {
		stepName += " in a future epoch"
	}
	return g.ifMember(name, stepName, func(_ *broker, m *member) (o outcome) {
		o.addError("ErrorCode", m.commit(m.epoch+ahead, topic, partition, offset))
		return o
	})
}

func (g *group) commitWithoutMember(topic string, partition int32, offset int64) step {
	return step{fmt.Sprintf("OffsetCommit: %s-%d=%d without a member", topic, partition, offset), func(b *broker) (o outcome) {
		o.addError("ErrorCode", b.commit(commitOffsets(g.name, "", -1, topic, partition, offset)))
		return o
	}}
}

// probe sends a heartbeat, a commit and an offset fetch that the coordinator is expected to reject.
func (m *member) probe(epoch int32) (o outcome) {
	o.addError("Commit", m.commit(epoch, "orders", 2, 99))
	if m.protocol == consumer {
		req := versioned(9, allOffsets(m.group))
		req.Groups[0].MemberID, req.Groups[0].MemberEpoch = &m.id, epoch
		o.addError("Fetch", m.conn.must(req).(*kmsg.OffsetFetchResponse).Groups[0].ErrorCode)
	}
	o.addError("Heartbeat", m.heartbeat(epoch))
	return o
}

func (g *group) futureEpoch(name string) step {
	return g.ifMember(name, "Probe: "+name+" in a future epoch", func(_ *broker, m *member) outcome {
		return m.probe(m.epoch + 5)
	})
}

func (g *group) zombie(name string) step {
	return step{"Probe: former " + name, func(*broker) (o outcome) {
		if m := g.former[name]; m != nil {
			o.add("Protocol", m.protocol)
			return append(o, m.probe(m.epoch)...)
		}
		return nil
	}}
}

func (g *group) fetchAll() step {
	return step{"OffsetFetch: all", func(b *broker) (o outcome) {
		fetched := b.must(versioned(9, allOffsets(g.name))).(*kmsg.OffsetFetchResponse).Groups[0]
		for _, t := range fetched.Topics {
			for _, p := range t.Partitions {
				o.add(fmt.Sprint(t.Topic, "-", p.Partition), p.Offset)
			}
		}
		slices.SortFunc(o, func(a, b fact) int { return strings.Compare(a.name, b.name) })
		o.addError("ErrorCode", fetched.ErrorCode)
		return o
	}}
}

func (g *group) deleteOffset(topic string, partition int32) step {
	return step{fmt.Sprintf("OffsetDelete: %s-%d", topic, partition), func(b *broker) (o outcome) {
		resp := b.must(deleteOffsets(g.name, topic, partition)).(*kmsg.OffsetDeleteResponse)
		o.addError("ErrorCode", resp.ErrorCode)
		for _, t := range resp.Topics {
			o.addError("Partition", t.Partitions[0].ErrorCode)
		}
		return o
	}}
}

func (g *group) delete() step {
	return step{"DeleteGroups: the group", func(b *broker) (o outcome) {
		o.addError("ErrorCode", b.must(versioned(2, deleteGroups(g.name))).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode)
		return o
	}}
}

// describe describes the group as Kafka's admin client does: as a consumer group, and if it is
// none, as a classic one.
func (g *group) describe() step {
	return step{"Describe: the group", func(b *broker) (o outcome) {
		var members []string
		req := &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{g.name}}
		if d := b.must(req).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]; d.ErrorCode == 0 {
			o.add("Consumer", d.State)
			for _, m := range d.Members {
				protocol := map[int8]groupProtocol{0: classic, 1: consumer}[m.MemberType]
				topics := strings.Join(slices.Sorted(slices.Values(m.SubscribedTopics)), "+")
				members = append(members, fmt.Sprint(g.nameOf(m.MemberID, m.InstanceID), ":", protocol, ":", topics))
			}
		} else {
			d := b.must(versioned(5, describeGroups(g.name))).(*kmsg.DescribeGroupsResponse).Groups[0]
			o.addError("ErrorCode", d.ErrorCode)
			o.add("Classic", d.State+"/"+d.ProtocolType+"/"+d.Protocol)
			for _, m := range d.Members {
				members = append(members, g.nameOf(m.MemberID, m.InstanceID))
			}
		}
		slices.Sort(members)
		if len(members) > 0 {
			o.add("Members", strings.Join(members, ","))
		}
		return o
	}}
}

// nameOf returns the name that the sequence gave a member, and its instance id if it has one.
func (g *group) nameOf(id string, instance *string) string {
	name := "unknown"
	for known, m := range g.members {
		if m.id == id {
			name = known
		}
	}
	if instance != nil {
		name += "@" + *instance
	}
	return name
}
