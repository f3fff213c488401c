package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	// maxBucketChecks is how many partitions a change of the bucket checks at a time.
	maxBucketChecks = 32
	// bucketCheckPoll is how often it asks each of them for the result.
	bucketCheckPoll = 50 * time.Millisecond
)

// bucketChange is a call of Change. Its methods run in the catalog actor:
//
//	list claims ──► challenge their holder ──► test writes ──► freeze ──► check partitions ──► commit the claim
//
// Invariant: no manifest is committed between a partition's check and the commit. A leader confirms
// with the catalog before it proposes one, and gives up if that is frozen or has another bucket.
type bucketChange struct {
	partitions.BucketChange
	calls
	done func(error)

	from       string // the cluster's bucket at the start
	challenged *tier.Claim
	seen       tier.Claim // the newest in the bucket
	id         uint64     // names its probe; 0 before that is written
	frozen     uint64     // the Ownership.Frozen that it has proposed, or 0
	unchecked  []id.Partition
	checking   int
}

// Change implements [troupe/actors.Router.ChangeBucket]. done must ignore every call but the first.
func (c *Controller) Change(change partitions.BucketChange, done func(error)) {
	b := &bucketChange{BucketChange: change, done: done}
	if c.change != nil || c.host.State() == nil {
		done(fmt.Errorf("%w: another change of the bucket is in progress", partitions.ErrNotReady))
		return
	}
	c.change, b.from = b, c.host.State().TierBucket()
	b.calls = calls{c, cmp.Or(b.URL, b.from)}
	if b.url == "" {
		b.end(errors.New("this cluster has no bucket for tiered storage"))
		return
	}
	b.list()
}

// end completes the request, and lets uploads continue.
func (b *bucketChange) end(err error) {
	b.c.change = nil
	if err != nil && !errors.Is(err, errCatalog) {
		err = fmt.Errorf("%v: %w", err, catalog.ErrInvalidSetting)
	}
	if b.id != 0 {
		b.c.access.store.Delete(b.url, tier.ProbeKey(b.c.cluster, b.id), func(error) {}) // a leftover is harmless
	}
	b.thaw()
	b.done(err)
}

func (b *bucketChange) thaw() {
	if o := b.c.host.State().Ownership; b.frozen != 0 && o.Frozen == b.frozen {
		o.Frozen = 0
		b.commit(catalog.ClaimBucket{Ownership: o}, func(error) { b.after(b.c.access.limits.CatalogRetry, b.thaw) })
	}
}

// then returns a completion that continues with next, or ends the change.
func (b *bucketChange) then(next func()) func(error) {
	return func(err error) {
		switch {
		case b.c.change != b:
		case errors.Is(err, catalog.ErrAssignmentChanged): // a broker has renewed the claim
			b.list()
		case err != nil:
			b.end(fmt.Errorf("cannot use %s for tiered storage: %w", b.url, err))
		default:
			next()
		}
	}
}

func (b *bucketChange) list() {
	b.compare(func(s tier.Standing, err error) { b.then(func() { b.examine(s) })(err) })
}

// examine makes sure that no other cluster is using the bucket.
func (b *bucketChange) examine(s tier.Standing) {
	b.seen = s.Newest
	own, confirmed := s.Newest == s.Own, b.c.keeper != nil && b.c.keeper.confirmed
	switch {
	case !b.Takeover && b.c.host.State().IsTierBucket(b.url): // through another broker
		b.end(nil)
	case !b.Takeover && (!own || !confirmed && !b.c.access.hasStayed(s)):
		b.end(fmt.Errorf("%[1]s was claimed at another time or by another copy of this cluster; if no cluster uses it "+
			"any longer, run `troupe tier takeover %[1]s`", b.url))
	case !own && b.challenged != nil && *b.challenged != s.Newest:
		b.end(fmt.Errorf("another copy of this cluster is running and owns %s; stop it first, or give this one a copy "+
			"of the bucket", b.url))
	case s.Newest == tier.Claim{} || own && confirmed || b.challenged != nil:
		b.probe()
	default:
		began := b.now()
		b.challenged = &s.Newest
		b.put(s.Newest.RequestKey(b.c.cluster), b.then(func() { b.after(b.responseTimeout(b.now()-began), b.list) }))
	}
}

// probe writes and reads an object. Leaders must see it too, or their endpoints lead elsewhere.
func (b *bucketChange) probe() {
	b.id = cmp.Or(b.id, b.token())
	key := tier.ProbeKey(b.c.cluster, b.id)
	b.put(key, b.then(func() {
		b.exists(key, func(found bool, err error) {
			if err == nil && !found {
				err = errors.New("an object that was just written cannot be read")
			}
			b.then(b.freeze)(err)
		})
	}))
}

// freeze stops all uploads and checks the partitions, unless the bucket is known to be the right one.
func (b *bucketChange) freeze() {
	if b.AcceptLoss || b.from == "" || b.c.host.State().IsTierBucket(b.url) && b.seen != (tier.Claim{}) {
		b.claim()
		return
	}
	o := b.c.host.State().Ownership
	b.frozen = b.id
	o.Frozen = b.frozen
	b.commit(catalog.ClaimBucket{Ownership: o}, b.then(func() {
		s := b.c.host.State()
		if len(s.Purging) > 0 && !s.IsTierBucket(b.url) {
			b.end(fmt.Errorf("%s may still have the objects of deleted topics (%d); try again once they are removed, "+
				"or leave them there with `troupe tier abandon`", b.from, len(s.Purging)))
			return
		}
		for t := range s.StoredTopics() {
			for n := 0; t.Tiered && n < len(t.Partitions); n++ {
				b.unchecked = append(b.unchecked, id.Partition{Topic: t.ID, Number: int32(n)})
			}
		}
		b.checkMore()
	}))
}

func (b *bucketChange) checkMore() {
	for ; len(b.unchecked) > 0 && b.checking < maxBucketChecks; b.unchecked = b.unchecked[1:] {
		b.checking++
		b.check(b.unchecked[0], b.now())
	}
	if b.checking == 0 {
		b.claim()
	}
}

// check asks a partition whether the bucket has its records. heard is when its leader last responded.
func (b *bucketChange) check(p id.Partition, heard time.Duration) {
	var a partitions.TierRepairAnswer
	next := b.inActor(b.then(func() {
		if a.Err == nil {
			heard = b.now()
		}
		switch {
		case b.now()-heard >= b.c.access.limits.ForwardWait:
			b.end(fmt.Errorf("cannot check whether %s has the records of %s: %v", b.url, b.title(p), a.Err))
		case b.c.host.State().Ownership.Frozen != b.frozen:
			b.end(errChangeOvertaken)
		case !a.Done:
			b.after(bucketCheckPoll, func() { b.check(p, heard) })
		case a.Problem != "":
			b.end(fmt.Errorf("%s cannot use %s: %s", b.title(p), b.url, a.Problem))
		default:
			b.checking--
			b.checkMore()
		}
	}))
	req := partitions.TierRepair{ID: b.frozen, Bucket: b.url}
	if b.Takeover {
		req.Action = partitions.TierAdopt
	}
	b.c.host.RepairTier(p, req, func(resp partitions.TierRepairAnswer) {
		a = resp
		next(nil)
	})
}

// title names a partition that prevents the change.
func (b *bucketChange) title(p id.Partition) string {
	if b.c.host.State().Deleted.At(p.Topic) != nil {
		return b.c.broker.Title(p) + " (of a deleted topic, which `troupe topic purge` erases)"
	}
	return b.c.broker.Title(p)
}

var errChangeOvertaken = errors.New("another change of the bucket came first, or this one took too long; try again")

func (b *bucketChange) claim() {
	s := b.c.host.State()
	if !s.IsTierBucket(b.from) || b.frozen != 0 && s.Ownership.Frozen != b.frozen {
		b.end(errChangeOvertaken)
		return
	}
	o := s.Ownership.Claim(b.seen, b.Takeover, b.token())
	o.Frozen = 0
	b.commit(catalog.ClaimBucket{Ownership: o, URL: b.url}, b.then(func() {
		b.c.broker.Logger().Info("claimed the bucket of tiered storage", "bucket", b.url, "before", b.from, "takeover", b.Takeover)
		if k := b.c.keeper; k != nil {
			k.mine = o.Last() // it writes the claim
		}
		b.awaitGrant(b.now() + RepairTimeout)
	}))
}

// awaitGrant ends the change once the claim is in the bucket, and no broker waits for another.
func (b *bucketChange) awaitGrant(deadline time.Duration) {
	o := b.c.host.State().Ownership
	switch _, err := b.c.access.MayChange(); {
	case err == nil && (!o.Requested && len(o.Claims) == 1 || b.now() >= deadline):
		b.end(nil)
	case errors.Is(err, ErrNotOwner) || b.now() >= deadline:
		b.end(fmt.Errorf("the bucket is now %s, but its claim has not succeeded: %v", b.url, err))
	default:
		b.after(bucketCheckPoll, func() { b.awaitGrant(deadline) })
	}
}

// RepairTimeout is how long a repair waits for the next poll, and for the ownership of the bucket. A
// command that was interrupted must not take effect much later.
const RepairTimeout = 30 * time.Second
