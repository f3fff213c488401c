package metrics

import (
	"slices"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/partitions"
)

const (
	nextToExpireName = "troupe_partitions_group_next_to_expire"
	nextToExpireHelp = "1 for the longest idle group of this broker's fullest coordinator, if that has used 80 % of a " +
		"limit on idle groups; absent otherwise."
)

var nextToExpireDesc = gauge(nextToExpireName, nextToExpireHelp, "group")

// collectIdleGroups names the groups that would expire first at the limits that are near.
func collectIdleGroups(to chan<- prometheus.Metric, all []partitions.LimitUsage) {
	var named []string // both limits may name the same group
	for _, u := range all {
		idle := u.Limit == partitions.LimitIdleGroups || u.Limit == partitions.LimitIdleGroupBytes
		if !idle || !u.Near() {
			continue
		}
		group := u.Group
		if !utf8.ValidString(group) {
			group = otherLabel
		}
		if !slices.Contains(named, group) {
			named = append(named, group)
			to <- prometheus.MustNewConstMetric(nextToExpireDesc, prometheus.GaugeValue, 1, group)
		}
	}
}
