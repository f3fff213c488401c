package actors

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// claimText is the content of claims and requests.
const claimText = "This object tells Troupe which copy of a cluster may change the bucket. Do not delete it.\n"

// bucketCalls makes the calls that concern the ownership of one bucket. Their completions run in the
// catalog actor, unless that has stopped.
type bucketCalls struct {
	c   *catalogActor
	url string
}

func (b bucketCalls) event(run func()) bucketEvent {
	return bucketEvent{run: func() {
		if b.c.halting == nil && b.c.broken == nil {
			run()
		}
	}}
}

// inActor returns a completion that may be called on any goroutine.
func (b bucketCalls) inActor(done func(error)) func(error) {
	s, self := b.c.shared, b.c.self
	return func(err error) { s.send(self, b.event(func() { done(err) })) }
}

func (b bucketCalls) now() time.Duration { return b.c.seams.Clock.Now().Elapsed }

func (b bucketCalls) after(d time.Duration, run func()) { b.c.sendAfter(d, b.c.self, b.event(run)) }

func (b bucketCalls) put(key string, done func(error)) {
	b.c.tiers.store.Put(b.url, key, []byte(claimText), b.inActor(done))
}

func (b bucketCalls) exists(key string, done func(bool, error)) {
	discard := func(body io.Reader) error {
		_, err := io.Copy(io.Discard, body)
		return err
	}
	b.c.tiers.store.Get(b.url, key, 0, 1, discard, b.inActor(func(err error) {
		if errors.Is(err, fs.ErrNotExist) {
			done(false, nil)
		} else {
			done(err == nil, err)
		}
	}))
}

// errCatalog marks the errors of bucketCalls that are not the store's.
var errCatalog = errors.New("the catalog is unavailable")

// compare lists the claims, and compares them with an up-to-date catalog.
func (b bucketCalls) compare(done func(tier.Standing, error)) {
	c, before := b.c, b.c.state.Ownership.Revision
	var listed []tier.Object
	refreshed := b.inActor(func(err error) {
		switch o := c.state.Ownership; {
		case err != nil:
			done(tier.Standing{}, fmt.Errorf("%w: %w", errCatalog, err))
		case o.Revision != before:
			b.compare(done)
		default:
			done(o.Compare(c.cluster, listed), nil)
		}
	})
	next := b.inActor(func(err error) {
		if err != nil {
			done(tier.Standing{}, err)
		} else {
			c.router.Refresh(refreshed)
		}
	})
	c.tiers.store.List(b.url, tier.OwnerPrefix(c.cluster), func(objects []tier.Object, err error) {
		listed = objects
		next(err)
	})
}

// commit proposes a command. done sees its result in the actor's state.
func (b bucketCalls) commit(command catalog.Command, done func(error)) {
	b.c.propose(command, bucketProposal(done))
}

type bucketProposal func(error)

func (done bucketProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	if c.reconcile(); err != nil {
		err = fmt.Errorf("%w: %w", errCatalog, err)
	}
	done(err)
}

// token returns a number that is not 0, and that a copy of this broker would get only in the same
// nanosecond.
func (b bucketCalls) token() uint64 {
	h, now := fnv.New64a(), b.c.seams.Clock.Now()
	fmt.Fprint(h, b.c.shared.node, b.c.incarnation, int64(now.Time), int64(now.Elapsed))
	return h.Sum64() | 1
}

// responseTimeout returns how long a running owner may take to respond, if a request to the store has taken
// the given time.
func (b bucketCalls) responseTimeout(took time.Duration) time.Duration {
	return b.c.limits.TierClaimWait + min(8*took, 6*b.c.limits.TierClaimWait)
}
