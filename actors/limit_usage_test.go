package actors

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/groups"
)

func TestEveryBrokerLearnsOfNearLimits(t *testing.T) {
	c := newCluster(t, 3, Limits{Groups: groups.Limits{Groups: 1}})
	send := func(q groups.Request) {
		done := false
		c.until("a response without an error", func() bool {
			if !done {
				c.brokers[0].node.Router().Coordinate(q, func(a groups.Answer) { done = done || a.Refused() == nil })
			}
			return done
		})
		c.pass(5 * time.Second)
	}
	want := partitions.LimitUsage{Limit: partitions.LimitGroups, Partition: groups.PartitionOf("g"), Used: 1, Max: 1}
	informed := func() (n int) {
		for _, b := range c.brokers {
			for _, node := range b.node.Cluster().Nodes {
				if slices.Contains(node.NearLimits, want) {
					n++
				}
			}
		}
		return n
	}
	send(&groups.CommitOffsets{Group: "g", Epoch: -1})
	if got := informed(); got != 3 {
		t.Errorf("%d brokers know of the limit", got)
	}
	send(&groups.Delete{Group: "g"})
	if got := informed(); got != 0 {
		t.Errorf("%d brokers still report the limit", got)
	}
}
