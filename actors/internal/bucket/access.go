package bucket

import (
	"cmp"
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// Limits are the fields of [troupe/actors.Limits] that concern the bucket.
type Limits struct {
	TierClaimWait, TierSweepAfter       time.Duration
	CatalogRetry, RoundsEvery           time.Duration
	ForwardWait, ReadWait, RestartDelay time.Duration
	// Backoff returns the delay before attempt n, counted from 1.
	Backoff func(n int) time.Duration
}

// Access says whether one broker may change the bucket. Its [Controller] writes the grant, and
// partitions report what they find. It is safe for concurrent use.
type Access struct {
	broker  env.Broker
	catalog func() *catalog.State // the published one
	store   env.Store
	site    tier.Site
	limits  Limits

	grant    atomic.Pointer[grant] // see MayChange
	uploaded atomic.Int64          // bytes of committed segments
	// deferredUntil is the end of the owner's last tier.Deferral, or 0. It is stored before the grant.
	deferredUntil atomic.Int64
	// behind is set if a leader has found its partition to be behind its objects since the last grant.
	behind atomic.Bool
	// found and missed are set once a leader has found some, or none, of its segments in the bucket. Before
	// the first claim, nothing else shows whether the broker has the right endpoint.
	found, missed atomic.Bool

	denial     atomic.Pointer[string] // why this broker must not change the bucket, or nil
	purgeStall atomic.Pointer[string] // why the objects of a deleted topic are not being removed, or nil
}

// NewAccess returns the access of a broker that has not confirmed anything yet.
func NewAccess(b env.Broker, published func() *catalog.State, store env.Store, site tier.Site, l Limits) *Access {
	return &Access{broker: b, catalog: published, store: store, site: site, limits: l}
}

// NoteBehind records that a partition is behind its objects.
func (a *Access) NoteBehind() { a.behind.Store(true) }

// NoteSegments records whether a listing had any of the segments that a partition needs.
func (a *Access) NoteSegments(found bool) {
	if found {
		a.found.Store(true)
	} else {
		a.missed.Store(true)
	}
}

// NoteUpload counts a committed segment.
func (a *Access) NoteUpload(bytes int64) { a.uploaded.Add(bytes) }

// UploadedBytes returns the size of the segments that this broker has committed since it started.
func (a *Access) UploadedBytes() int64 { return a.uploaded.Load() }

// Problems returns messages for operators, or nil: why the bucket must not be changed, and why a purge
// is stuck. a may be nil.
func (a *Access) Problems() (denial, purge *string) {
	if a == nil {
		return nil, nil
	}
	return a.denial.Load(), a.purgeStall.Load()
}

// IsPending reports whether an error of MayChange only means a short wait.
func IsPending(err error) bool { return err == errUnconfirmed || err == errFrozen }

// MayChange returns the current tenure, and an error unless this broker may upload and delete now.
func (a *Access) MayChange() (Tenure, error) {
	state, g := a.catalog(), a.grant.Load()
	switch t := TenureOf(state); {
	case g == nil || g.Tenure != t:
		return t, errUnconfirmed
	case a.broker.Now().Elapsed >= g.until:
		return t, cmp.Or(g.err, errUnconfirmed)
	case state.Ownership.Frozen != 0:
		return t, errFrozen
	default:
		return t, nil
	}
}

func (a *Access) mayDeleteFrom(bucket string) bool {
	current, denied := a.MayChange()
	return denied == nil && current.Bucket == bucket && !a.Deferring()
}
