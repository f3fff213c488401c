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
	Epoch   id.Epoch // 0: its catalog never lost its majority for ever
	Self    id.Node
	Nodes   []NodeView // ordered by node
	// NextLevel is the feature level above the cluster's, where some broker knows that; 0: none does. Behind are those because of whom
	// the cluster is not there yet, as words for people; without any it follows by itself.
	NextLevel id.Level
	Behind    []string
}

// MovePlan is what is to move in a cluster, as one broker sees it.
type MovePlan struct {
	Moving []Move // under way: From is where the partition was, as far as that can be told
	Next   []Move // what the cluster does by itself, in this order
	Held   []Move // for balance, while somebody else is away who may come back: an operator may order it
	Away   []id.Node
}

// Move is a partition's way from some brokers to others, the preferred leader first.
type Move struct {
	Partition id.Partition
	Assigned  id.Offset // the version of the assignment that it starts from or, under way, that it follows
	From, To  []id.Node
	Why       string // for people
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
	// Problems are sentences for an operator: replicas quarantined, stopped, a disk below its reserve. They are what the broker
	// last told of itself; that it has told nothing for long, while it seems alive, is one of them.
	Problems []string
	// AgeMillis is how long ago that was; -1: it never did. 0 for the broker whose view it is.
	AgeMillis int64
	// Usage is what the broker last reported. It is nil if the broker is down or has reported none.
	Usage *Usage
	// NearLimits has the limits that a partition which the broker leads has nearly reached, each with
	// the fullest such partition. It is nil if the broker is down.
	NearLimits []LimitUsage
}

// Usage holds the numbers that a broker reports about itself for monitoring.
type Usage struct {
	// DiskFree, DiskTotal and DiskReserve are in bytes. DiskTotal is 0 until the disk is measured.
	DiskFree, DiskTotal, DiskReserve int64
	// UnderReplicated counts the partitions that the broker leads and that have a voter that is
	// unreachable or catching up.
	UnderReplicated int64
}

// BrokersDown says how many of a cluster's brokers are down: the first words of whatever that is the cause of. "" where none is.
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

// CutBrokersDown takes the words of BrokersDown out of a text in which they are the cause of the rest; "" where they are not in it.
func CutBrokersDown(text string) (cause, rest string) {
	found := brokersDown.FindStringSubmatch(text)
	if found == nil {
		return "", text
	}
	return found[1], strings.ReplaceAll(text, found[0], "")
}
