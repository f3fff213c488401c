package actors

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// maxEarlyUploadInterval bounds uploadEarly.interval.
const maxEarlyUploadInterval = 10 * time.Minute

// tierPressure starts uploads before their segments are full, when the records that wait for upload
// would fill the disk of any replica. It belongs to the ticker.
//
// Each disk has a budget for such records, which shrinks with its free space. The partitions that its
// own broker leads may use half of the free space, and the other brokers share the other half. So
// leaders need not coordinate, and segments are only as small as the disks require.
type tierPressure struct {
	// fullSince has the monotonic time at which each full disk was first seen full.
	fullSince map[id.Node]time.Duration
}

// tierBacklog is a partition that this broker leads, with records that have left local retention.
type tierBacklog struct {
	*address
	bytes    int64
	replicas []partitions.Placed
}

// uploadEarly asks a leader to upload its backlog. See partitions.Tiering.UploadEarly.
type uploadEarly struct {
	unlogged
	backlog  int64
	interval time.Duration
}

// check sends uploadEarly to the leaders whose backlogs exceed a budget.
func (t *tierPressure) check(s *shared, all []*address) {
	var backlogs []tierBacklog
	for _, a := range all {
		if bytes := a.tierBacklog.Load(); bytes > 0 && a.leading() {
			assignment, _ := s.router.Catalog().Assignment(a.partition)
			backlogs = append(backlogs, tierBacklog{a, bytes, assignment.All()})
		}
	}
	if len(backlogs) > 0 || len(t.fullSince) > 0 {
		t.choose(backlogs, backlogBudgets(s), s.seams.Clock.Now().Elapsed, func(a *address, m uploadEarly) {
			s.send(a.pid, m)
		})
	}
}

// backlogBudgets returns how much backlog this broker's leaders may keep on each disk whose free space
// is known. It is 0 for a full disk.
func backlogBudgets(s *shared) map[id.Node]int64 {
	// A full disk accepts writes again only at a tenth above its reserve.
	half := func(free, reserve int64) int64 { return max(0, free-reserve-reserve/10) / 2 }
	budgets := map[id.Node]int64{}
	for _, p := range s.peers.all() {
		if u := p.lastUsage.Load(); u != nil && u.DiskTotal > 0 && s.reachable(p.node) {
			budgets[p.node] = half(u.DiskFree, u.DiskReserve)
		}
	}
	for node := range budgets { // any order: each on its own
		budgets[node] /= int64(len(budgets))
	}
	if space, reserve := s.space.space(); space.Total > 0 {
		budgets[s.node] = half(space.Free, reserve)
	}
	return budgets
}

// choose calls upload for the largest backlogs, in descending order, until the others are within the
// budgets. It modifies both. Uploads evidently do not help a disk that stays full, so those for its
// sake become ever rarer.
func (t *tierPressure) choose(
	backlogs []tierBacklog, budgets map[id.Node]int64, now time.Duration, upload func(*address, uploadEarly),
) {
	t.trackFull(budgets, now)
	charge := func(b tierBacklog, bytes int64) {
		for _, r := range b.replicas {
			if _, known := budgets[r.Node]; known {
				budgets[r.Node] -= bytes
			}
		}
	}
	for _, b := range backlogs {
		charge(b, b.bytes)
	}
	slices.SortStableFunc(backlogs, func(a, b tierBacklog) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, b := range backlogs {
		exceeds, interval := false, maxEarlyUploadInterval
		for _, r := range b.replicas {
			if since, full := t.fullSince[r.Node]; full {
				exceeds, interval = true, min(interval, (now-since)/2)
			} else if budgets[r.Node] < 0 {
				exceeds, interval = true, 0
			}
		}
		if exceeds {
			upload(b.address, uploadEarly{backlog: b.bytes, interval: interval})
		}
		if interval == 0 {
			charge(b, -b.bytes)
		}
	}
}

// trackFull updates fullSince.
func (t *tierPressure) trackFull(budgets map[id.Node]int64, now time.Duration) {
	full := map[id.Node]time.Duration{}
	for node, budget := range budgets { // any order: into a map
		if budget == 0 {
			full[node] = cmp.Or(t.fullSince[node], now)
		}
	}
	t.fullSince = full
}

// deliver runs in the partition's actor.
func (m uploadEarly) deliver(p *partition) {
	if p.phase == phaseServing && p.current.replica.Tiering().UploadEarly(m.backlog, m.interval, p.seams.Clock.Now()) {
		p.tier.checkDue()
	}
}
