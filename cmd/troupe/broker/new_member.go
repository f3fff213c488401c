package broker

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"troupe/cmd/troupe/terminal"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// newMemberName is an empty file in the data directory. It carries a newMember's wait over a
// restart, and is removed when the wait is over.
const newMemberName = "new-member"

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
	marker string // path of the file newMemberName
	saved  bool   // the file exists, or creating it has failed
	log    *slog.Logger
}

// loadNewMember returns nil unless this is the directory's first start or an earlier wait is unfinished.
func loadNewMember(directory string, firstStart bool, log *slog.Logger) *newMember {
	marker := filepath.Join(directory, newMemberName)
	_, err := os.Stat(marker)
	if err != nil && !firstStart {
		return nil
	}
	return &newMember{marker: marker, saved: err == nil, log: log}
}

// waits returns why the next broker must not be stopped, or "". decided reports that no broker can
// turn out to be the predecessor any more.
func (m *newMember) waits(state *catalog.State, view []partitions.NodeView) (why string, decided bool) {
	if m == nil {
		return "", true
	}
	if !m.saved && state.Level >= catalog.Operations {
		m.saved = true
		if err := os.WriteFile(m.marker, nil, 0o600); err != nil {
			m.log.Warn("cannot record that this broker is new; after a restart it may be ready too early", "error", err)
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
		why = fmt.Sprintf("this broker joined with an empty data directory, and broker %v is down with %s that "+
			"must be replaced; restart that broker, or run `troupe cluster decommission %v` if its data is lost",
			n, terminal.Plural(replicas, "replica"), n)
	}
	return why + doNotStop, false
}

// finish records that the broker is established.
func (m *newMember) finish() {
	if m == nil {
		return
	}
	if err := os.Remove(m.marker); err != nil && !errors.Is(err, os.ErrNotExist) {
		m.log.Warn("cannot record that this broker has finished joining", "error", err)
	}
}
