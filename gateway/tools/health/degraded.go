package health

import (
	"fmt"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// Demotion is one reason why a broker should not lead.
type Demotion struct {
	Cause    string `json:"cause"` // "disk", "link", "operator" or "slow"
	Since    string `json:"since"` // in RFC 3339 format
	Evidence string `json:"evidence"`
}

// DemotionsOf returns a broker's demotions. The result is not nil.
func DemotionsOf(n protocol.ClusterNode) []Demotion {
	all := []Demotion{}
	for _, d := range n.Demotions {
		all = append(all, Demotion{d.Cause, display.TimeText(d.Since), d.Evidence})
	}
	return all
}

// BrokenLink is a pair of brokers that cannot reach each other.
type BrokenLink struct {
	Between [2]string `json:"between"`
	Via     string    `json:"via"` // a broker that reaches both
}

func brokenLinksOf(cluster *protocol.DescribeClusterResponse) []BrokenLink {
	all := []BrokenLink{}
	for _, l := range cluster.BrokenLinks {
		all = append(all, BrokenLink{[2]string{l.A.String(), l.B.String()}, l.Via.String()})
	}
	return all
}

// Status returns whether the broker is alive, cut off or down, and whether it is demoted.
func (n Node) Status() string {
	status := "alive"
	if !n.Alive {
		status = "down"
	} else if n.CutOff {
		status = "cut off"
	}
	if len(n.Demotions) > 0 {
		status += ", demoted"
	}
	return status
}

// CutOffSuffix continues a list of partition counts with those behind a broken link, if there are any.
func CutOffSuffix(partitions int64) string {
	if partitions == 0 {
		return ""
	}
	return fmt.Sprintf(", %d behind a broken link", partitions)
}

// cutOffLines returns the problem of the partitions behind a broken link, if there are any.
func cutOffLines(cluster *protocol.DescribeClusterResponse) []string {
	if cluster.CutOff == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s behind a broken link, and unavailable through broker %v; run `troupe cluster "+
		"partitions --unsettled` for details, or query another broker with --broker",
		display.Plural(cluster.CutOff, "partition"), cluster.Self)}
}
