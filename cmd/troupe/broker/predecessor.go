package broker

import (
	"fmt"
	"log/slog"

	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// newMember keeps a broker that joined on an empty directory unready until its predecessor's
// replicas have been replaced. A broker that lost its disk returns under a new ID, so all processes
// run while partitions lack a voter, and no other readiness check would fail.
//
// Addresses cannot identify the predecessor, because a pod's address changes. It is the one broker
// that holds replicas and has never reported to this one. If there are several, or the catalog has
// no majority, the cluster is recovering from an outage: the broker must become ready so that the
// others are started, and it decides once they have.
//
// A nil *newMember belongs to an established broker, and never waits.
type newMember struct {
	directory *directory.Directory
	saved     bool // the directory.NewMember marker, which lets the wait survive a restart, is set or could not be set
	finished  bool // there is no predecessor, and the marker is cleared
	log       *slog.Logger
}

// loadNewMember returns nil unless the broker has just joined, or an earlier wait is unfinished.
func loadNewMember(dir *directory.Directory, justJoined bool, log *slog.Logger) *newMember {
	_, set, err := dir.Marker(directory.NewMember)
	if !justJoined && !set && err == nil {
		return nil
	}
	return &newMember{directory: dir, saved: set, log: log}
}

// waits returns why the next broker must not be stopped, or "". decided reports that no broker can
// turn out to be the predecessor any more.
func (m *newMember) waits(state *catalog.State, view []partitions.NodeView) (why string, decided bool) {
	if m == nil || m.finished {
		return "", true
	}
	if !m.saved {
		m.saved = true
		if err := m.directory.SetMarker(directory.NewMember, "this broker may be replacing a lost broker"); err != nil {
			m.log.Warn("cannot mark the data directory as new; if the broker restarts, it may report ready before it "+
				"has caught up", "error", err)
		}
	}
	unseen := map[id.Node]int64{} // replicas on each
	for _, p := range state.Partitions() {
		// A partition with fewer than three replicas cannot replace a lost one by itself.
		if a, _ := state.Assignment(p); len(a.Replicas) >= 3 {
			for _, r := range a.All() {
				if !hasReported(view, r.Node) {
					unseen[r.Node]++
				}
			}
		}
	}
	down := func(n id.Node) bool { return !isAlive(view, n) }
	a, _ := state.Assignment(catalog.Partition())
	if len(unseen) != 1 || 2*countAbsent(a.Replicas, down) >= len(a.Replicas) {
		return "", len(unseen) == 0
	}
	for n, replicas := range unseen {
		if !down(n) {
			return "still connecting to the other brokers" + doNotStop, false
		}
		why = fmt.Sprintf("this broker joined with an empty data directory and is waiting for broker %v, which is "+
			"down and has %s; check that the right disk is mounted here and restart that broker, or run "+
			"`troupe cluster decommission %v` if its data is lost",
			n, display.Plural(replicas, "replica"), n)
	}
	return why + doNotStop, false
}

// check is like waits, and finishes as soon as a refreshed catalog shows no predecessor. It does not
// wait for readiness: after an outage, a leftover marker would make this broker wait for the last
// broker to start, which a StatefulSet starts only when this one is ready.
func (m *newMember) check(c clusterSource, refresh func() error) (why string, decided bool) {
	why, decided = m.waits(c.Catalog(), c.Cluster().Nodes)
	if decided && m != nil && !m.finished && refresh() == nil {
		why, decided = m.waits(c.Catalog(), c.Cluster().Nodes)
		if decided {
			m.finish()
		}
	}
	return why, decided
}

// clusterSource is the part of actors.Router that newMember reads.
type clusterSource interface {
	Catalog() *catalog.State
	Cluster() partitions.ClusterView
}

// finish records that the broker is established.
func (m *newMember) finish() {
	if m == nil || m.finished {
		return
	}
	m.finished = true
	if err := m.directory.ClearMarker(directory.NewMember); err != nil {
		m.log.Warn("cannot record that this broker has finished joining", "error", err)
	}
}
