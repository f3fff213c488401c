package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

// kindsByLabel and kindsBySource give the kind of an event that Trace.event gets as text. The label
// takes precedence.
var (
	kindsByLabel = map[string]timeline.Kind{
		"start": timeline.KindUp, "killed": timeline.KindDown, "power loss": timeline.KindDown,
		"exit": timeline.KindDown, "stopped": timeline.KindDown,
		"paused": timeline.KindPause, "resumed": timeline.KindResume,
		"disk full": timeline.KindFault, "clock": timeline.KindFault, "panics": timeline.KindFault,
		"slow":  timeline.KindFault,
		"wiped": timeline.KindFault, "dead": timeline.KindFault, "cut off": timeline.KindFault,
		"leaves": timeline.KindRebalance, "disappeared": timeline.KindRebalance, "removed": timeline.KindRebalance,
		"begins": timeline.KindTransaction, "marker": timeline.KindTransaction,
		"committed": timeline.KindTransaction, "aborted": timeline.KindTransaction,
		"setup": timeline.KindInfo, "name": timeline.KindInfo, "healed": timeline.KindInfo,
	}
	kindsBySource = map[string]timeline.Kind{
		"run": timeline.KindStep, "scenario": timeline.KindStep,
		"network": timeline.KindFault, "gossip": timeline.KindFault, "cluster": timeline.KindFault,
	}
)

func kindOf(source, what string) timeline.Kind {
	if kind, known := kindsByLabel[what]; known && source != "queues" {
		return kind
	}
	if kind, known := kindsBySource[source]; known {
		return kind
	}
	if strings.HasPrefix(what, "log ") {
		return timeline.KindLog
	}
	return timeline.KindInfo
}

// recordPartition records an event about a partition. Callers check Trace.on first if building the
// event has a cost.
func (w *World) recordPartition(p id.Partition, e timeline.Event) {
	if w.trace.on() {
		e.Partition = w.names.partition(p)
		w.trace.record(e)
	}
}

// recordElection records that a replica has become the leader.
func (w *World) recordElection(p id.Partition, r id.Replica, term id.Term) {
	w.trace.mixEvent("leader", "elected")
	if w.trace.on() {
		w.recordPartition(p, timeline.Event{
			Kind: timeline.KindElection, Source: w.names.node(w.replicas.nodeOf(r)), What: "elected",
			Detail: fmt.Sprintf("leader in term %d", term),
		})
	}
}

// recordAppend records a batch of a user's topic when the first replica applies it.
func (w *World) recordAppend(g *group, r id.Replica, h *batch.Header) {
	if !w.trace.on() || g.partition.Topic < catalog.FirstUserTopic {
		return
	}
	if g.leader != 0 {
		r = g.leader
	}
	e := timeline.Event{
		Kind: timeline.KindAppend, Source: w.names.node(w.replicas.nodeOf(r)),
		Offset: int64(h.BaseOffset), Count: int64(h.NextOffset() - h.BaseOffset),
	}
	if h.Control() {
		e.Detail = "transaction marker"
	}
	w.recordPartition(g.partition, e)
}

// readerName returns the name of the built-in consumer with a number, or of the group member that
// reads through it.
func (w *World) readerName(number int) (name, group string) {
	if i := slices.IndexFunc(w.members, func(m *Member) bool { return m.reader.number == number }); i >= 0 {
		return w.members[i].client.name, w.members[i].group
	}
	return clientName("consumer-", number), ""
}

// clientName returns the name of a numbered client: a letter while there are any, then the number.
func clientName(prefix string, number int) string {
	if number < 0 || number >= 26 {
		return prefix + strconv.Itoa(number)
	}
	return prefix + letter(number)
}

// recordRevoked records that a member gives up the shares that match, or all if matches is nil.
func (m *Member) recordRevoked(matches func(*share) bool) {
	if !m.world.trace.on() {
		return
	}
	for _, s := range m.shares {
		if matches == nil || matches(s) {
			m.world.recordPartition(s.partition(), timeline.Event{
				Kind: timeline.KindRevoke, Source: m.client.name, What: "revoked", Group: m.group,
			})
		}
	}
}

// recordIsolation records which brokers are cut off, after links were blocked or unblocked. Both
// sides of a network partition lose links, so only the brokers that lose the most count.
func (n *Network) recordIsolation() {
	if !n.trace.on() {
		return
	}
	lost, worst := make([][]string, len(n.stations)), 0
	for i := range n.stations {
		for j := range n.stations {
			if i == j {
				continue
			}
			switch out, in := n.links[i][j].blocked > 0, n.links[j][i].blocked > 0; {
			case out && in:
				lost[i] = append(lost[i], brokerName(j))
			case out:
				lost[i] = append(lost[i], brokerName(j)+" (cannot send)")
			case in:
				lost[i] = append(lost[i], brokerName(j)+" (cannot receive)")
			}
		}
		worst = max(worst, len(lost[i]))
	}
	for i, s := range n.stations {
		e := timeline.Event{Kind: timeline.KindRejoin, Source: brokerName(i), What: "reconnected"}
		if worst > 0 && len(lost[i]) == worst {
			e.Kind, e.What, e.Detail = timeline.KindIsolate, "isolated", "from "+strings.Join(lost[i], ", ")
		}
		if e.Detail != s.isolation {
			s.isolation = e.Detail
			n.trace.record(e)
		}
	}
}

// blockedPairs lists the senders and receivers between which frames are dropped. It is a type so
// that it is formatted only if the trace is on.
type blockedPairs [][2]int

func (pairs blockedPairs) String() string {
	var all []string
	for _, p := range pairs {
		switch both := slices.Contains(pairs, [2]int{p[1], p[0]}); {
		case !both:
			all = append(all, "from "+brokerName(p[0])+" to "+brokerName(p[1]))
		case p[0] < p[1]:
			all = append(all, "between "+brokerName(p[0])+" and "+brokerName(p[1]))
		}
	}
	return "no frames pass " + strings.Join(all, ", ")
}
