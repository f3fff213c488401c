package metrics

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

var (
	lagDesc = gauge("troupe_partitions_group_lag_records",
		"Consumer lag: the number of records in the topic that the group has not read yet. Exported by the group's "+
			"coordinator.",
		"group", "topic")
	uncommittedPartitionsDesc = gauge("troupe_partitions_group_uncommitted_partitions",
		"Partitions of the topic in which the group has no committed offset. All their records count as lag.",
		"group", "topic")
	unknownPartitionsDesc = gauge("troupe_partitions_group_unknown_partitions",
		"Partitions of the topic that are not counted in the group's lag because their leader did not respond.",
		"group", "topic")
	notReadyDesc = gauge("troupe_partitions_group_not_ready",
		"1 for each streams group that cannot run, because topics are missing or have the wrong number of partitions.",
		"group")
	lagCompleteDesc = gauge("troupe_partitions_group_lag_complete",
		"1 if the lag metrics in this scrape cover all consumer groups that this broker coordinates, otherwise 0.")
	omittedGroupsDesc = gauge("troupe_cmd_omitted_groups",
		`Number of consumer groups beyond the http.group_series limit. Their lag is exported under the label value "(other)".`)
)

const (
	// otherLabel is the group and topic of the series that sums the omitted groups. It is not a valid
	// topic name, so that series cannot collide with another.
	otherLabel = "(other)"
	// abandonedAfter is how long a group must have had no members and no commits before other groups
	// take precedence over it. A group whose consumers have just crashed keeps its series.
	abandonedAfter = 24 * time.Hour
	// dormantAfter is when such a group is no longer exported at all, so that its lag raises no alert.
	dormantAfter = 7 * 24 * time.Hour
)

// lagCollector measures the lag of the groups that a broker coordinates, at every scrape.
type lagCollector struct {
	node   func() *actors.Node // returns nil until the data is open
	series int                 // max pairs of group and topic that have their own series
}

// Describe implements prometheus.Collector.
func (c *lagCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		lagDesc, uncommittedPartitionsDesc, unknownPartitionsDesc, notReadyDesc, lagCompleteDesc, omittedGroupsDesc,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c *lagCollector) Collect(to chan<- prometheus.Metric) {
	node := c.node()
	if node == nil {
		return
	}
	router, measured := brokerOf(node), make(chan *native.LagReport, 1)
	query := native.LagQuery{Coordinator: router.Brokers().Self, Timeout: observeTimeout}
	native.MeasureLag(router, query, func(r *native.LagReport) { measured <- r })
	report := <-measured

	send := func(d *prometheus.Desc, v int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
	}
	sendSum := func(s protocol.LagSum, group, topic string) {
		send(lagDesc, s.Lag, group, topic)
		send(uncommittedPartitionsDesc, int64(s.Uncommitted), group, topic)
		send(unknownPartitionsDesc, int64(s.Unknown), group, topic)
	}
	all := report.Response().Groups
	for group, n := range notReady(all, c.series) {
		send(notReadyDesc, n, group)
	}
	idleSince, now := report.IdleSince(), router.Now().Time
	shown, omitted := selectGroups(withoutDormant(all, idleSince, now), idleSince, now, c.series)
	for _, g := range shown {
		for _, t := range g.Topics {
			sendSum(t.LagSum, g.Group, t.Topic)
		}
	}
	if len(omitted) > 0 {
		var other protocol.LagSum
		for _, g := range omitted {
			other.Add(g.LagSum)
		}
		sendSum(other, otherLabel, otherLabel)
	}
	send(omittedGroupsDesc, int64(len(omitted)))
	complete := int64(0)
	if report.Err() == nil {
		complete = 1
	}
	send(lagCompleteDesc, complete)
}

// notReady counts the groups that are not ready by their names, and those beyond limit under
// otherLabel. They may have no topics, so selectGroups does not bound them.
func notReady(all []protocol.GroupLag, limit int) map[string]int64 {
	counts := map[string]int64{}
	for _, g := range all {
		switch {
		case g.State != groups.NotReady.String():
		case len(counts) < limit:
			counts[g.Group]++
		default:
			counts[otherLabel]++
		}
	}
	return counts
}

// withoutDormant removes the groups that have been idle for dormantAfter. It modifies all.
func withoutDormant(all []protocol.GroupLag, idleSince map[string]id.Timestamp, now id.Timestamp) []protocol.GroupLag {
	return slices.DeleteFunc(all, func(g protocol.GroupLag) bool {
		since, idle := idleSince[g.Group]
		return idle && int64(now-since) >= dormantAfter.Milliseconds()
	})
}

// selectGroups chooses the groups that get their own series, for at most limit topics in total.
// A group gets series for all its topics or none, so that its sum is right. Groups are taken in the
// given order, abandoned ones last. The choice ignores lag, which would replace series constantly.
func selectGroups(all []protocol.GroupLag, idleSince map[string]id.Timestamp, now id.Timestamp,
	limit int) (shown, omitted []protocol.GroupLag) {
	var active, abandoned []protocol.GroupLag
	for _, g := range all {
		if since, idle := idleSince[g.Group]; idle && int64(now-since) > abandonedAfter.Milliseconds() {
			abandoned = append(abandoned, g)
		} else {
			active = append(active, g)
		}
	}
	for _, g := range slices.Concat(active, abandoned) {
		if len(g.Topics) > limit {
			omitted = append(omitted, g)
			continue
		}
		limit -= len(g.Topics)
		shown = append(shown, g)
	}
	return shown, omitted
}
