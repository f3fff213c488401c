package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
)

// moveLoss takes a broker away permanently while a partition's voters change, after all other faults are
// healed. It first cuts off the leader that has applied the joint change, so that the replicas disagree
// about the voters. Majorities of the old and the new ones remain, so the later phases must succeed.
type moveLoss struct {
	world     *World
	random    *rand.Rand
	partition id.Partition
}

// loseDuringMove may inject a moveLoss, and reports whether it has started the move.
func (c *Cluster) loseDuringMove() bool {
	w := c.world
	m := &moveLoss{world: w, random: w.streams.Named("loss during a move")}
	if len(c.present()) < 4 || !engine.Chance(m.random, 70) {
		return false
	}
	source, target := m.start()
	if target == nil {
		return false
	}
	if m.await(func(_ *Broker, l *recordedLog) bool { return l.raft.Ready && l.raft.Joint }) != nil {
		m.interrupt(source, target)
	}
	w.healed = w.scheduler.Now()
	return true
}

// start moves one replica of a partition with three voters.
func (m *moveLoss) start() (source, target *Broker) {
	w, live := m.world, m.world.livePartitions()
	for _, i := range m.random.Perm(len(live)) {
		p := live[i]
		voters := w.cluster.voters(p)
		if p.Topic < catalog.FirstUserTopic || len(voters) != 3 || w.operator.moving(p) {
			continue
		}
		var holders, others []*Broker
		for _, b := range w.cluster.present() {
			if slices.ContainsFunc(voters, b.hosts) {
				holders = append(holders, b)
			} else {
				others = append(others, b)
			}
		}
		if len(holders) < 3 {
			continue
		}
		m.random.Shuffle(3, func(i, j int) { holders[i], holders[j] = holders[j], holders[i] })
		m.partition, source, target = p, holders[2], others[m.random.IntN(len(others))]
		what := fmt.Sprintf("%v to %s %s %s", p, holders[0].name, holders[1].name, target.name)
		if !w.plan.Strike(fault.Move, what) {
			break
		}
		w.trace.Event("operator", "move", "%s", what)
		w.operator.assign(p, []id.Node{holders[0].identity, holders[1].identity, target.identity}, func(error) {})
		return source, target
	}
	return nil, nil
}

// interrupt replaces the leader, lets the successor's first entry reach the target alone, and then takes
// the successor or an end of the move away.
func (m *moveLoss) interrupt(source, target *Broker) {
	w, n := m.world, m.world.cluster.network
	first, log := w.cluster.leads(m.partition)
	term, victims := log.raft.Term, []*Broker{target, source, first}
	m.random.Shuffle(3, func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
	defer n.Unblock(m.isolate(first, nil))
	next := m.await(func(_ *Broker, l *recordedLog) bool { return l.led > term })
	if next != nil && engine.Chance(m.random, 75) {
		defer n.Unblock(m.isolate(next, target))
		m.await(func(b *Broker, l *recordedLog) bool { return b == target && l.term(l.synced) > term })
		victims = slices.Insert(victims, 0, next)
	}
	if i := slices.IndexFunc(victims, m.expendable); i >= 0 && w.plan.Strike(fault.Dark, victims[i].name) {
		victims[i].dark = true
		w.trace.Event(victims[i].name, "dead", "permanently, during a move of %v", m.partition)
		victims[i].losePower("permanently")
	}
}

// await runs for a few seconds until a replica of the partition matches, and returns its broker or nil.
func (m *moveLoss) await(matches func(*Broker, *recordedLog) bool) (found *Broker) {
	w := m.world
	w.scheduler.Run(w.scheduler.Now()+5*time.Second, func() bool {
		m.eachReplica(m.partition, func(b *Broker, l *recordedLog) {
			if matches(b, l) {
				found = b
			}
		})
		return found != nil || w.over()
	})
	return found
}

// eachReplica visits the running replicas that the catalog lists for a partition.
func (m *moveLoss) eachReplica(p id.Partition, visit func(*Broker, *recordedLog)) {
	for _, r := range m.world.operator.assignment(p).All() {
		for _, b := range m.world.cluster.brokers {
			if !b.hosts(r) || !b.Up() {
				continue
			}
			if l := b.logs.logs[r.Replica]; l != nil && l.owner != nil {
				visit(b, l)
			}
		}
	}
}

// isolate cuts a broker's links, except that to spared, and returns them. Frames in flight are lost.
func (m *moveLoss) isolate(b, spared *Broker) (pairs [][2]int) {
	c := m.world.cluster
	if !m.world.plan.Strike(fault.CutLeader, b.name) {
		return nil
	}
	for _, other := range c.brokers {
		if other != b && other != spared {
			pairs = append(pairs, [2]int{b.number, other.number}, [2]int{other.number, b.number})
			c.network.End(b.number, other.number)
		}
	}
	m.world.trace.Event("network", "partition", "%s (a leader), during a move: %v", b.name, network.Pairs(pairs))
	c.network.Block(pairs)
	return pairs
}

// expendable reports whether each set of voters that any partition has, or is assigned, keeps a
// majority without a broker.
func (m *moveLoss) expendable(b *Broker) bool {
	for _, p := range m.world.livePartitions() {
		a := m.world.operator.assignment(p)
		sets := [][]partitions.Placed{a.Replicas}
		m.eachReplica(p, func(_ *Broker, l *recordedLog) {
			s := l.owner.Status()
			sets = append(sets, s.Voters, s.Incoming, s.Outgoing)
		})
		needs := func(set []partitions.Placed) bool { return len(set) < 3 && slices.ContainsFunc(set, b.hosts) }
		if slices.ContainsFunc(sets, needs) || m.world.damageMap.unhealthy(p) > 0 {
			return false
		}
	}
	return true
}

func (b *Broker) hosts(r partitions.Placed) bool { return r.Node == b.identity }
