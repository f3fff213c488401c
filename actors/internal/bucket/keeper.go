package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	// ClaimPolls is how often a broker looks for requests within Limits.TierClaimWait.
	ClaimPolls = 5
	// claimRenewal is the age at which a claim is replaced, if the cluster has changed since. A copy that
	// is older then cannot take the bucket even while the owner is down. The catalog keeps every claim.
	claimRenewal = time.Hour
	// maxFrozenTime is how long a change of the bucket may stop uploads. Its broker may have crashed.
	maxFrozenTime = 5 * time.Minute
	// maxRequestDoublings limits the back-off of a broker that may list the bucket, but not write to it.
	maxRequestDoublings = 5
)

var (
	errUnconfirmed = errors.New("this broker has not confirmed yet that the cluster owns the bucket")
	errFrozen      = errors.New("the bucket is being replaced")
	errSlowCheck   = errors.New("cannot confirm the bucket's owner: the store responds too slowly")
	// ErrNotOwner means that the bucket belongs to another cluster, or to another copy of this one.
	ErrNotOwner = errors.New("uploads and deletes are stopped")
)

// Tenure identifies one owner's use of one bucket.
type Tenure struct {
	Bucket string
	Owner  uint64 // see tier.Claim; 0 before the first claim
}

// TenureOf returns the tenure that a catalog records.
func TenureOf(s *catalog.State) Tenure { return Tenure{s.TierBucket(), s.Ownership.Last().Owner} }

// grant is what a keeper publishes. It is immutable.
type grant struct {
	Tenure
	until time.Duration // monotonic time up to which the broker may change the bucket
	err   error         // why it may not after that, or nil
}

// keeper finds out whether this broker may change the bucket, by the rules of tier.Claim. Every
// broker has one, because each has its own endpoint. It runs in the catalog actor, one check at a time.
//
//	          ┌── a running broker of this cluster claims ──┐
//	request ──┼── no response: this broker claims ──────────┴──► confirmed: polls, and responds to requests
//	          └── another cluster claims ──► denied
//
// A broker that has moved takes only the first or the last path (site.go).
type keeper struct {
	calls
	busy   bool
	timers int // only the last timer counts
	// checkStart is when the last poll or listing began. Its result may be that old.
	checkStart time.Duration

	// first is the catalog's last claim at the first check or the last denial. A copy may have it too.
	first *tier.Claim
	// mine is the last claim that this broker has proposed.
	mine tier.Claim
	// confirmed is set once a later claim than first was seen in the bucket.
	confirmed bool
	request   claimRequest
	refusals  int // consecutive failures to write the request
	peers     peerWait

	revision uint64    // of the ownership at the last listing
	polling  bool      // the last listing has granted access, so a poll can extend that
	held     heldClaim // the last one that has granted access
	frozen   uint64    // the last Ownership.Frozen, which may last until thawAt
	thawAt   time.Duration
}

// claimRequest is the wait of a broker that is not confirmed.
type claimRequest struct {
	own, last tier.Claim    // in the bucket and in the catalog; the wait restarts if they change
	until     time.Duration // monotonic; 0 before the request is written
	// doubled is set if another cluster has asked first, or the owner may still suffer from an outage.
	doubled bool
	// repeated is set once a slow write of the request was discarded, because it may have met an outage.
	repeated bool
}

// heldClaim is a claim, and the state of the cluster when it was seen.
type heldClaim struct {
	tier.Claim
	since    time.Duration
	version  id.Offset
	uploaded int64
}

// keepBucket makes the keeper follow the catalog.
func (c *Controller) keepBucket() {
	url := c.host.State().TierBucket()
	if k := c.keeper; k != nil && k.url == url {
		if k.revision != c.host.State().Ownership.Revision {
			k.check()
		}
		return
	}
	c.keeper = nil
	c.access.grant.Store(nil)
	c.access.denial.Store(nil)
	c.access.deferredUntil.Store(0)
	if url != "" {
		c.keeper = &keeper{calls: calls{c, url}}
		c.keeper.check()
	}
}

// check polls, or lists the claims if anything may have changed.
func (k *keeper) check() {
	if k.busy || k.c.keeper != k {
		return
	}
	k.busy, k.checkStart = true, k.now()
	if o := k.c.host.State().Ownership; !k.polling || o.Revision != k.revision || o.Frozen != 0 || k.renewalDue() {
		k.list()
		return
	}
	k.expect(k.held.RequestKey(k.c.cluster), false, func() {
		k.expect(k.held.Key(k.c.cluster), true, k.grant)
	})
}

func (k *keeper) renewalDue() bool {
	h := &k.held
	return h.Claim == k.c.host.State().Ownership.Last() && k.now()-h.since >= claimRenewal &&
		(h.version != k.c.host.State().Version || h.uploaded != k.c.access.uploaded.Load())
}

// expect calls next if an object exists or not as wanted, and otherwise lists the claims.
func (k *keeper) expect(key string, want bool, next func()) {
	k.exists(key, func(found bool, err error) {
		if found != want {
			next = k.list
		}
		k.then(next)(err)
	})
}

// then returns a completion that continues the check with next, or ends it.
func (k *keeper) then(next func()) func(error) {
	return func(err error) {
		switch {
		case k.c.keeper != k:
		case errors.Is(err, catalog.ErrAssignmentChanged): // another broker was faster
			k.list()
		case err != nil:
			k.fail(err)
		default:
			next()
		}
	}
}

func (k *keeper) list() {
	k.revision, k.polling, k.checkStart = k.c.host.State().Ownership.Revision, false, k.now()
	k.compare(func(s tier.Standing, err error) { k.then(func() { k.decide(s) })(err) })
}

// decide takes the next step after a listing.
func (k *keeper) decide(s tier.Standing) {
	o := k.c.host.State().Ownership
	last, foreign := o.Last(), s.Foreign != tier.Claim{}
	k.revision, k.first = o.Revision, cmp.Or(k.first, &last)
	if o.Frozen != k.frozen {
		k.frozen, k.thawAt = o.Frozen, k.now()+maxFrozenTime
	}
	proposed := last == k.mine && last != tier.Claim{}
	k.confirmed = k.confirmed || !foreign && s.Own == last && (proposed || last.Generation > k.first.Generation)
	if foreign || s.Missing {
		k.request = claimRequest{}
	}
	switch {
	case foreign && k.confirmed && s.Foreign.Owner <= last.Owner:
		k.c.broker.Logger().Warn("a copy of this cluster claimed the bucket while this one could not respond; taking it back",
			"bucket", k.url, "next", "stop the copy, and run `troupe cluster status`")
		k.claim(s.Foreign, true)
	case foreign:
		subject := subjectStore
		if k.c.access.hasMoved(s) {
			subject = subjectTakeover
		}
		k.denyAs(subject, fmt.Sprintf("another copy of this cluster's data directories owns %s; if this one replaces "+
			"it, stop the other and run `troupe tier takeover`", k.url))
	case s.Missing:
		k.deny(fmt.Sprintf("%s does not exist; check this broker's endpoint, or run `troupe tier takeover` if the "+
			"object was lost", tier.Location{Bucket: k.url}.URL(o.Claims[0].Key(k.c.cluster))))
	case s.Own != last && (k.confirmed || proposed):
		k.put(last.Key(k.c.cluster), k.then(k.list))
	case !k.confirmed && !k.c.access.mayResume(s):
		k.awaitPeer(s)
	case !k.confirmed:
		k.await(s)
	case o.Requested || s.Requested || k.renewalDue():
		k.claim(s.Own, false)
	case len(o.Claims) > 1:
		o.Claims = []tier.Claim{last} // a store that has only the earlier ones is now the wrong one
		k.change(o)
	case o.Frozen != 0 && k.now() >= k.thawAt:
		o.Frozen = 0
		k.change(o)
	case k.recordsSite() && !slices.Contains(s.Sites, k.c.access.site):
		k.put(k.c.access.site.Key(k.c.cluster), k.then(k.list))
	default:
		if k.polling = true; k.held.Claim != last {
			k.held = heldClaim{last, k.now(), k.c.host.State().Version, k.c.access.uploaded.Load()}
		}
		k.followDeferral(s.Deferral)
		k.deleteAll(append(s.Obsolete, k.obsoleteSites(s)...))
		k.grant()
	}
}

// await asks for a new claim, and makes one if there is no response.
func (k *keeper) await(s tier.Standing) {
	o, q, began := k.c.host.State().Ownership, &k.request, k.now()
	// After an upgrade, the first claim should come from a broker that has seen the cluster's objects.
	until, unproven := q.until, s.Own == tier.Claim{} && !k.c.access.found.Load()
	if unproven {
		until += 2 * k.c.access.limits.TierClaimWait
	}
	switch {
	case q.until == 0 || q.own != s.Own || q.last != o.Last():
		k.putRequest(s.Own, func() {
			base, wait := k.c.access.limits.TierClaimWait, k.responseTimeout(k.now()-began)
			switch {
			case wait > 2*base && !q.repeated: // only a second slow write shows that the store is slow
				*q = claimRequest{doubled: true, repeated: true}
			case q.doubled || s.Requested && !o.Requested:
				*q = claimRequest{own: s.Own, last: o.Last(), until: k.now() + wait + base}
			default:
				*q = claimRequest{own: s.Own, last: o.Last(), until: k.now() + wait}
			}
			k.list()
		})
	case !o.Requested: // this cluster's brokers must respond even if this one has the wrong endpoint
		o.Requested = true
		k.change(o)
	case k.c.access.behind.Load() && !o.Outdated:
		o.Outdated = true
		k.change(o)
	case k.checkStart >= q.until && o.Outdated:
		k.deny(fmt.Sprintf("%s has newer records than this cluster's data directories, so they are an old copy; if "+
			"they replace the original, run `troupe tier takeover`", k.url))
	case k.checkStart >= q.until && unproven && k.c.access.missed.Load():
		k.deny(fmt.Sprintf("%s has none of this cluster's segments; check this broker's endpoint, or run `troupe tier "+
			"takeover` if they were lost", k.url))
	case k.checkStart >= until:
		k.resume(s)
	default:
		k.wait(min(max(until-began, 0), k.c.access.limits.TierClaimWait/ClaimPolls))
	}
}

// putRequest asks the holder of a claim for a new one. It backs off after errors, because a drill may have
// read-only credentials for good.
func (k *keeper) putRequest(c tier.Claim, next func()) {
	k.put(c.RequestKey(k.c.cluster), func(err error) {
		k.then(next)(err)
		if err == nil {
			k.refusals = 0
			return
		}
		k.end(k.c.access.limits.TierClaimWait / ClaimPolls << min(k.refusals, maxRequestDoublings)) // replaces fail's timer
		k.refusals++
	})
}

// wait ends a check that has neither granted nor denied access.
func (k *keeper) wait(pause time.Duration) {
	k.c.access.grant.Store(nil)
	k.c.access.denial.Store(nil)
	k.end(pause)
}

func (k *keeper) claim(seen tier.Claim, takeover bool) {
	o := k.c.host.State().Ownership.Claim(seen, takeover, k.token())
	k.mine = o.Last()
	k.change(o)
}

func (k *keeper) change(o tier.Ownership) {
	k.commit(catalog.ClaimBucket{Ownership: o}, k.then(k.list))
}

// deleteAll deletes objects in order. After an error, the next listing finds the rest.
func (k *keeper) deleteAll(keys []string) {
	if len(keys) > 0 {
		k.c.access.store.Delete(k.url, keys[0], k.inActor(func(err error) {
			if err == nil {
				k.deleteAll(keys[1:])
			}
		}))
	}
}

// grant ends a check that has found the held claim, and no request. No other cluster claims the bucket
// within TierClaimWait of its start.
func (k *keeper) grant() {
	poll := k.c.access.limits.TierClaimWait / ClaimPolls
	k.c.access.behind.Store(false)
	g := grant{Tenure: Tenure{k.url, k.held.Owner}, until: k.checkStart + (ClaimPolls-1)*poll}
	if k.now() >= g.until {
		g.err = errSlowCheck
	}
	k.c.access.grant.Store(&g)
	if k.c.access.denial.Swap(nil) != nil {
		k.c.broker.Logger().Info("this cluster owns the bucket of tiered storage", "bucket", k.url)
	}
	k.end(max(k.checkStart+poll-k.now(), 0))
}

// deny ends a check that has found that this broker must not change the bucket.
func (k *keeper) deny(reason string) { k.denyAs(subjectStore, reason) }

func (k *keeper) denyAs(subject, reason string) {
	k.confirmed, k.first, k.mine = false, new(k.c.host.State().Ownership.Last()), tier.Claim{}
	err := fmt.Errorf("%w: %s", ErrNotOwner, reason)
	k.c.access.grant.Store(&grant{Tenure: TenureOf(k.c.host.State()), err: err})
	problem := subject + ": " + err.Error()
	if old := k.c.access.denial.Swap(&problem); old == nil || *old != problem {
		k.c.broker.Logger().Error("this broker does not upload to or delete from the bucket of tiered storage", "reason", reason)
	}
	k.end(k.c.access.limits.TierClaimWait)
}

// fail ends a check after an error. There is no back-off, because the owner must respond in time.
func (k *keeper) fail(err error) {
	if !errors.Is(err, errCatalog) {
		k.request = claimRequest{doubled: true}
	}
	g := grant{Tenure: TenureOf(k.c.host.State()), err: fmt.Errorf("cannot confirm the bucket's owner: %v", err)}
	if old := k.c.access.grant.Load(); old != nil && old.Tenure == g.Tenure {
		g.until = old.until
	}
	k.c.access.grant.Store(&g)
	k.end(k.c.access.limits.TierClaimWait / ClaimPolls)
}

// end schedules the next check.
func (k *keeper) end(pause time.Duration) {
	k.busy, k.timers = false, k.timers+1
	timer := k.timers
	k.after(pause, func() {
		if timer == k.timers {
			k.check()
		}
	})
}
