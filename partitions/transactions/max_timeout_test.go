package transactions

import (
	"fmt"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

func TestTimeoutAboveTheDefaultLimit(t *testing.T) {
	const long = 2 * DefaultExpiry
	initWith := func(d time.Duration) *Init {
		return &Init{ID: "t", TimeoutMillis: int32(d.Milliseconds()), Writer: NoWriter}
	}
	h := newEvictingHarness(t, 1)
	ask[*Initialized](h, initWith(MaxTimeout), nil)
	ask[*Initialized](h, initWith(MaxTimeout+time.Millisecond), ErrInvalidTimeout)
	h.c.Know(&catalog.State{ClusterSettings: map[string]string{catalog.TransactionMaxTimeout: fmt.Sprint(long.Milliseconds())}})
	ask[*Initialized](h, initWith(long+time.Millisecond), ErrInvalidTimeout)
	w := ask[*Initialized](h, initWith(long), nil).Writer
	h.begin(w, p0)

	// Neither a new leader nor a lower limit shortens the transaction.
	h.failOver()
	h.c.Know(&catalog.State{Level: catalog.MinLevel})
	h.pass(long - time.Minute)
	ask[*Ended](h, &End{ID: "t", Writer: w, Commit: true}, nil)
	h.pass(doneDelay)

	// A job that resumes within its timeout can repeat the commit.
	h.pass(long)
	h.start("other", partitions.ErrThrottled)
	h.expectState(CompleteCommit)
	h.pass(evictableAfter)
	h.expectIDs()
}
