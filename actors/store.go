package actors

import (
	"errors"
	"fmt"
	"io"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/downloads"
	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/actors/internal/tiering"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// connectTiers creates the broker's access to the bucket, and what its partitions share for tiering.
func (n *Node) connectTiers() {
	s, l := n.shared, &n.shared.limits
	store := s.seams.Store
	if store == nil {
		store = noStore{s.seams.Pool}
	}
	limits := bucket.Limits{
		TierClaimWait: l.TierClaimWait, TierSweepAfter: l.TierSweepAfter, CatalogRetry: l.CatalogRetry, RoundsEvery: l.RoundsEvery,
		ForwardWait: l.ForwardWait, ReadWait: l.ReadWait, RestartDelay: l.RestartDelay, Backoff: l.delay,
	}
	n.routing.bucket = bucket.NewAccess(brokerHost{s}, n.router.Catalog, store, n.options.Site, limits)
	s.tierCache = downloads.New(store.Get, s.entryBuffers(), l.TierCacheBytes, l.TierChunkBytes, l.Downloads)
	s.tierCache.Tick(s.seams.Clock.Now().Elapsed) // or a download before the first tick would seem to have stalled
	s.tiers = tiering.NewServices(tiering.Config{
		Broker: brokerHost{s}, Router: n.router, Store: store, Access: n.routing.bucket, Limits: limits, Cache: s.tierCache,
		Uploads: slots.New(l.Uploads, s.seams.Clock, s.send),
	})
}

// TierNotices returns advice about tiered storage that does not make the broker unhealthy.
func (n *Node) TierNotices() []string {
	if notice := n.routing.bucket.DeferralNotice(); notice != "" {
		return []string{notice}
	}
	return nil
}

// TierUsage is a broker's use of tiered storage.
type TierUsage struct {
	CacheBytes    int64 // memory for downloaded data
	UploadedBytes int64 // of the segments that this broker has committed since it started
}

// TierUsage returns the broker's use of tiered storage.
func (n *Node) TierUsage() TierUsage {
	return TierUsage{CacheBytes: n.shared.tierCache.Bytes(), UploadedBytes: n.routing.bucket.UploadedBytes()}
}

// noStore fails every call, for a broker without Seams.Store.
type noStore struct{ pool Pool }

var errNoStore = errors.New("this broker has no client for object storage")

func (s noStore) fail(done func(error)) { s.pool.Run(env.WorkBackground, func() { done(errNoStore) }) }

func (s noStore) Put(_, _ string, _ []byte, done func(error)) { s.fail(done) }
func (s noStore) Delete(_, _ string, done func(error))        { s.fail(done) }
func (s noStore) Get(_, _ string, _, _ int64, _ func(io.Reader) error, done func(error)) {
	s.fail(done)
}
func (s noStore) List(_, _ string, done func([]tier.Object, error)) {
	s.fail(func(err error) { done(nil, err) })
}

// tierProblem describes the leaders that cannot use the store, or returns "". They share one message,
// because an outage affects all of them.
func (v *routingView) tierProblem() string {
	var first, reason string
	count, backlog := 0, int64(0)
	for _, a := range v.liveAddresses() {
		if stall := a.tierStall.Load(); stall != nil {
			if count++; count == 1 {
				first, reason = v.title(a), stall.Reason
			}
			backlog += stall.Backlog
		}
	}
	if count == 0 {
		return ""
	}
	if count > 1 {
		first += fmt.Sprintf(" (and %d more)", count-1)
	}
	return fmt.Sprintf("%s: tiered storage failed and will be retried, with %d MiB waiting for upload: %s; "+
		"`troupe tier check` tests the store", first, (backlog+1<<20-1)>>20, reason)
}

// checkBacklogs sends UploadEarly to the leaders whose backlogs exceed a budget.
func (t *ticker) checkBacklogs(all []*address) {
	var backlogs []tiering.Backlog
	for _, a := range all {
		if bytes := a.tierBacklog.Load(); bytes > 0 && a.leading() {
			assignment, _ := t.router.Catalog().Assignment(a.partition)
			backlogs = append(backlogs, tiering.Backlog{Actor: a.pid, Bytes: bytes, Replicas: assignment.All()})
		}
	}
	if len(backlogs) > 0 || t.pressure.HasFullDisk() {
		t.pressure.Choose(backlogs, backlogBudgets(t.shared), t.seams.Clock.Now().Elapsed, func(to *actor.PID, m tiering.UploadEarly) {
			t.send(to, m)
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
