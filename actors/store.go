package actors

import (
	"errors"
	"io"
	"sync/atomic"

	"troupe/actors/internal/downloads"
	"troupe/actors/internal/slots"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// tierServices is what the partitions of one broker share for tiered storage.
type tierServices struct {
	store    Store
	site     tier.Site // Options.Site
	cache    *downloads.Cache
	uploads  *slots.Slots
	puts     runningPuts
	uploaded atomic.Int64                // bytes of committed segments
	grant    atomic.Pointer[bucketGrant] // see mayChangeBucket
	// behind is set if a leader has found its partition to be behind its objects since the last grant.
	behind atomic.Bool
	// found and missed are set once a leader has found some, or none, of its segments in the bucket. Before
	// the first claim, nothing else shows whether the broker has the right endpoint.
	found, missed atomic.Bool
}

func newTierServices(s *shared) *tierServices {
	store := s.seams.Store
	if store == nil {
		store = noStore{s.seams.Pool}
	}
	cache := downloads.New(store.Get, s.entryBuffers(), s.limits.TierCacheBytes, s.limits.TierChunkBytes, s.limits.Downloads)
	cache.Tick(s.seams.Clock.Now().Elapsed) // or a download before the first tick would seem to have stalled
	return &tierServices{
		store:   store,
		cache:   cache,
		uploads: slots.New(s.limits.Uploads, s.seams.Clock, s.send),
	}
}

// tierLocation returns the place of a partition's objects.
func (s *shared) tierLocation(p id.Partition) tier.Location {
	state := s.router.Catalog()
	return tier.Location{Bucket: state.TierBucket(), Cluster: state.Cluster, Partition: p}
}

// TierUsage is a broker's use of tiered storage.
type TierUsage struct {
	CacheBytes    int64 // memory for downloaded data
	UploadedBytes int64 // of the segments that this broker has committed since it started
}

// TierUsage returns the broker's use of tiered storage.
func (n *Node) TierUsage() TierUsage {
	return TierUsage{CacheBytes: n.shared.tiers.cache.Bytes(), UploadedBytes: n.shared.tiers.uploaded.Load()}
}

// noStore fails every call, for a broker without Seams.Store.
type noStore struct{ pool Pool }

var errNoStore = errors.New("this broker has no client for object storage")

func (s noStore) fail(done func(error)) { s.pool.Run(WorkBackground, func() { done(errNoStore) }) }

func (s noStore) Put(_, _ string, _ []byte, done func(error)) { s.fail(done) }
func (s noStore) Delete(_, _ string, done func(error))        { s.fail(done) }
func (s noStore) Get(_, _ string, _, _ int64, _ func(io.Reader) error, done func(error)) {
	s.fail(done)
}
func (s noStore) List(_, _ string, done func([]tier.Object, error)) {
	s.fail(func(err error) { done(nil, err) })
}
