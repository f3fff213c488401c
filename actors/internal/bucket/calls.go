package bucket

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

// calls makes the calls that concern the ownership of one bucket. Their completions run in the
// catalog actor, unless that has stopped.
type calls struct {
	c   *Controller
	url string
}

func (b calls) event(run func()) Event {
	return Event{run: func() {
		if !b.c.host.Stopping() {
			run()
		}
	}}
}

// inActor returns a completion that may be called on any goroutine.
func (b calls) inActor(done func(error)) func(error) {
	s, self := b.c.broker, b.c.host.Self()
	return func(err error) { s.Send(self, b.event(func() { done(err) })) }
}

func (b calls) now() time.Duration { return b.c.broker.Now().Elapsed }

func (b calls) after(d time.Duration, run func()) {
	b.c.broker.SendAfter(d, b.c.host.Self(), b.event(run))
}

func (b calls) put(key string, done func(error)) {
	b.c.access.store.Put(b.url, key, []byte(claimText), b.inActor(done))
}

func (b calls) exists(key string, done func(bool, error)) {
	discard := func(body io.Reader) error {
		_, err := io.Copy(io.Discard, body)
		return err
	}
	b.c.access.store.Get(b.url, key, 0, 1, discard, b.inActor(func(err error) {
		if errors.Is(err, fs.ErrNotExist) {
			done(false, nil)
		} else {
			done(err == nil, err)
		}
	}))
}

// errCatalog marks the errors of calls that are not the store's.
var errCatalog = errors.New("the catalog is unavailable")

// compare lists the claims, and compares them with an up-to-date catalog.
func (b calls) compare(done func(tier.Standing, error)) {
	c, before := b.c, b.c.host.State().Ownership.Revision
	var listed []tier.Object
	refreshed := b.inActor(func(err error) {
		switch o := c.host.State().Ownership; {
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
			c.host.Refresh(refreshed)
		}
	})
	c.access.store.List(b.url, tier.OwnerPrefix(c.cluster), func(objects []tier.Object, err error) {
		listed = objects
		next(err)
	})
}

// commit proposes a command. done sees its result in the actor's state.
func (b calls) commit(command catalog.Command, done func(error)) {
	b.c.host.Propose(command, func(err error) {
		if b.c.host.Reconcile(); err != nil {
			err = fmt.Errorf("%w: %w", errCatalog, err)
		}
		done(err)
	})
}

// token returns a number that is not 0, and that a copy of this broker would get only in the same
// nanosecond.
func (b calls) token() uint64 {
	h, now := fnv.New64a(), b.c.broker.Now()
	fmt.Fprint(h, b.c.broker.Node(), b.c.incarnation, int64(now.Time), int64(now.Elapsed))
	return h.Sum64() | 1
}

// responseTimeout returns how long a running owner may take to respond, if a request to the store has taken
// the given time.
func (b calls) responseTimeout(took time.Duration) time.Duration {
	return b.c.access.limits.TierClaimWait + min(8*took, 6*b.c.access.limits.TierClaimWait)
}
