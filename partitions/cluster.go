package partitions

import (
	"fmt"
	"regexp"
	"strings"

	"troupe/partitions/id"
)

// ClusterView is a cluster as one broker sees it.
type ClusterView struct {
	Cluster id.Cluster
	Epoch   id.Epoch // 0 if the catalog was never recovered
	Self    id.Node
	Nodes   []NodeView // ordered by node
	// NextLevel is the feature level above the cluster's if any broker supports it, and otherwise
	// 0. Behind describes the brokers that block the upgrade. If there are none, the level is
	// raised automatically.
	NextLevel id.Level
	Behind    []string
	// BrokenLinks has the links that this broker or one that it reaches reports as broken. Each is also
	// among the Problems of one of its ends.
	BrokenLinks []BrokenLink
	// FillingDisks is ordered by node.
	FillingDisks []FillingDisk
}

// FillingDisk is a disk that is nearly full, and that no automatic move will free.
type FillingDisk struct {
	Node     id.Node
	Percent  int  // how much the replicas use of the space that is available to them
	Deferred bool // the moves in MovePlan.Held would free it
	TooSmall bool // it is not nearly full yet, but lacks room for the replicas of a rebuild or a drain
}

// MovePlan lists a cluster's partition moves, as one broker sees them.
type MovePlan struct {
	Moving []Move // in progress; From is the previous placement, as far as it is known
	Next   []Move // what the cluster will do automatically, in order
	Held   []Move // for balance; held back while an absent broker may return, unless an operator starts them
	Away   []id.Node
	// Crowded lists the brokers whose disks remain nearly full after all of these moves.
	Crowded []id.Node
	// SecondsLeft is how long Moving and Next take at the current rate of copying. It is 0 if there is
	// nothing to copy, or no progress to judge by.
	SecondsLeft int64
	// Copied is how many bytes the running moves that empty a broker or rebuild a replica have copied. Unlike
	// the other fields, it includes deleted topics.
	Copied int64
}

// Move is a partition's move from one list of brokers to another. The preferred leader is first.
type Move struct {
	Partition id.Partition
	Assigned  id.Offset // the assignment version that it starts from or, if in progress, that it follows
	From, To  []id.Node
	Why       string // a human-readable reason
	Bytes     int64  // left to copy, for all new replicas together; 0 if none, or not known
}

// NodeView is one broker of a cluster.
type NodeView struct {
	Node    id.Node
	Gateway string // host:port where clients reach it
	Peer    string // host:port where other brokers reach it
	Version string
	Alive   bool
	// Disconnected is set if the link to the broker has ended and no new one is up. After a crash it
	// is set at once, while Alive stays true for a second, in case the broker reconnects.
	Disconnected bool
	// Problems describes the broker's last reported problems for an operator, such as quarantined
	// or stopped replicas, or a disk below its reserve. A long silence from a broker that seems
	// alive is one too.
	Problems []string
	// AgeMillis is the age of that report, or -1 if there is none. It is 0 for the local broker.
	AgeMillis int64
	// Usage is what the broker last reported. It is nil if the broker is down or has reported none.
	Usage *Usage
	// NearLimits has the limits that a partition which the broker leads has nearly reached, each with
	// the fullest such partition. It is nil if the broker is down.
	NearLimits []LimitUsage
	// CutOff is set if the broker is Alive, but behind one of this broker's BrokenLinks. Its problems,
	// usage and leaderships are then unknown.
	CutOff bool
	// Demotions has the reasons why the broker should not lead, the most severe first.
	Demotions []Demotion
	Startup   Startup // meaningful only if the broker is Alive
}

// Usage holds the numbers that a broker reports about itself for monitoring.
type Usage struct {
	// DiskFree, DiskTotal and DiskReserve are in bytes. DiskTotal is 0 until the disk is measured.
	DiskFree, DiskTotal, DiskReserve int64
	// UnderReplicated counts the partitions that the broker leads and that have a voter that is
	// unreachable or catching up.
	UnderReplicated int64
}

// BrokersDown returns a phrase that says how many brokers are down, or "" if none is. It is used as
// the prefix of errors that have this cause.
func BrokersDown(down, of int) string {
	switch down {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("1 of %d brokers is down", of)
	}
	return fmt.Sprintf("%d of %d brokers are down", down, of)
}

var brokersDown = regexp.MustCompile(`([0-9]+ of [0-9]+ brokers (?:is|are) down): `)

// CutBrokersDown splits a text into its BrokersDown phrase and the rest. cause is "" if it has
// none.
func CutBrokersDown(text string) (cause, rest string) {
	found := brokersDown.FindStringSubmatch(text)
	if found == nil {
		return "", text
	}
	return found[1], strings.ReplaceAll(text, found[0], "")
}
