package partitions

import (
	"fmt"

	"troupe/partitions/id"
)

// DemotionCause says why a broker should not lead. It is a preference: of a partition's replicas that
// are able to lead, one with the lowest value does. Brokers exchange the values, so never change one.
type DemotionCause uint8

// The causes of a demotion, from the mildest.
const (
	NotDemoted        DemotionCause = 0
	DemotedUnsteady   DemotionCause = 1 // it is flapping, not fully connected, or has just started
	DemotedSlow       DemotionCause = 2 // it is much slower than its peers
	DemotedByOperator DemotionCause = 3
	DemotedLink       DemotionCause = 4 // it is one end of a BrokenLink, or just was
	DemotedDisk       DemotionCause = 5 // its disk is full or stalled
)

var demotionCauseNames = [...]string{"", "unsteady", "slow", "operator", "link", "disk"}

// String returns the cause as one word, or "" for NotDemoted.
func (c DemotionCause) String() string {
	if int(c) < len(demotionCauseNames) {
		return demotionCauseNames[c]
	}
	return fmt.Sprintf("cause %d", uint8(c))
}

// Demotion describes for operators why a broker should not lead.
type Demotion struct {
	Cause    DemotionCause
	Since    id.Timestamp
	Evidence string // a clause about the broker, such as "its disk is full or stalled"
}

// BrokenLink is a pair of brokers that cannot reach each other, although both reach a third.
type BrokenLink struct {
	A, B id.Node // A < B
	Via  id.Node // a broker that reaches both
}

// String names the link and the third broker.
func (l BrokenLink) String() string {
	return fmt.Sprintf("the link between brokers %v and %v is broken, although both reach broker %v", l.A, l.B, l.Via)
}
