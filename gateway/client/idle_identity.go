package client

import (
	"math"
	"time"
)

// A partition forgets a producer after producer.id.expiration.ms, and then rejects a batch that
// continues its sequence. The client can resend such a batch under a new identity, but only if no
// earlier attempt may have been appended. After a long pause that is often unknown, because the first
// attempt meets a dead connection. So a producer that has been idle starts a new epoch at sequence 0,
// which a partition accepts whether or not it remembers the producer.

// newEpochAfter is how long a producer must have been idle in a partition to start a new epoch.
const newEpochAfter = 10 * time.Minute

// lastUse is when an identity was last used for a new batch in one partition.
type lastUse struct{ at time.Time }

// renew must be called before each new batch that has no unfinished batch before it. It starts a new
// epoch if the producer was idle. If the epochs are used up, it clears the identity and returns true.
func (u *lastUse) renew(i *identity, sequence *int32) (cleared bool) {
	now := time.Now().Round(0) // the monotonic clock stops while the machine is suspended
	idle := *sequence != 0 && now.Sub(u.at) >= newEpochAfter
	u.at = now
	switch {
	case !idle:
	case i.epoch == math.MaxInt16:
		*i, *sequence, cleared = identity{}, 0, true
	default:
		i.epoch, *sequence = i.epoch+1, 0
	}
	return cleared
}
