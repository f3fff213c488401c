package actors

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors/internal/capacity"
	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// capacityTable has the newest capacity report of each broker, including this one. It is safe for
// concurrent use.
type capacityTable struct {
	mu       sync.Mutex
	received map[id.Node]receivedCapacity

	disks   atomic.Pointer[planner.Usage]            // only Disks, for placing new partitions; may be nil
	filling atomic.Pointer[[]partitions.FillingDisk] // as of the last preview; may be nil
	unfit   atomic.Pointer[map[id.Replica]bool]      // likewise: local replicas whose rebuild lacks room
}

type receivedCapacity struct {
	report   *capacity.Report
	at       time.Duration // local monotonic time of arrival
	outdated bool          // the link has ended since, so the broker may have restarted on a larger disk
}

func (t *capacityTable) put(n id.Node, report *capacity.Report, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.received == nil {
		t.received = map[id.Node]receivedCapacity{}
	}
	t.received[n] = receivedCapacity{report: report, at: now}
}

// linkEnded marks a broker's report as outdated. Its sizes remain the best that are known.
func (t *capacityTable) linkEnded(n id.Node) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r, found := t.received[n]; found {
		alone := *r.report
		alone.FileSystem = 0 // if it stays down, nothing deletes its files, and it takes no more space
		r.report, r.outdated = &alone, true
		t.received[n] = r
	}
}

// known reports whether a broker has sent a report since its last start.
func (t *capacityTable) known(n id.Node) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, found := t.received[n]
	return found && !r.outdated
}

// current reports whether a broker's report is complete, and as recent as the catalog's leader can
// expect, given that a few may be lost.
func (t *capacityTable) current(n id.Node, now, spaceEvery time.Duration) bool {
	const lost = 3
	t.mu.Lock()
	defer t.mu.Unlock()
	r, found := t.received[n]
	return found && !r.outdated && !r.report.Opening &&
		now-r.at <= (lost+1)*time.Duration(reportPeriod(len(r.report.Replicas)))*max(spaceEvery, time.Second)
}

// reports returns the reports, after dropping those of decommissioned brokers.
func (t *capacityTable) reports(state *catalog.State) capacity.Reports {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.received, func(n id.Node, _ receivedCapacity) bool {
		return state.Nodes[n] != nil && state.Nodes[n].State == catalog.Gone
	})
	all := make(capacity.Reports, len(t.received))
	for n, r := range t.received { // any order: into a map
		all[n] = r.report
	}
	return all
}

// fillingDisks returns partitions.ClusterView.FillingDisks. Do not modify them.
func (t *capacityTable) fillingDisks() []partitions.FillingDisk {
	if all := t.filling.Load(); all != nil {
		return *all
	}
	return nil
}

// lacksRoom reports whether a local replica is lost, and its successor fits on no broker.
func (t *capacityTable) lacksRoom(r id.Replica) bool {
	all := t.unfit.Load()
	return all != nil && (*all)[r]
}
