package metrics

import (
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// observeTimeout is how long Observe waits for partitions. One that does not respond is counted as
// silent.
const observeTimeout = 2 * time.Second

// partitionsCollector queries the status of a broker's partitions at every scrape.
type partitionsCollector struct {
	node   func() *actors.Node            // nil before there is one
	series int                            // partitions that have series of their own
	queues atomic.Pointer[queueCollector] // nil before ExportLag
}

func gauge(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

var (
	replicasDesc = gauge("troupe_partitions_replicas", "Replicas on this broker, by role.", "role")
	sleepingDesc = gauge("troupe_partitions_sleeping",
		"Partitions led by this broker that exchange no heartbeats, because they are idle.")
	parkedDesc      = gauge("troupe_partitions_parked_fetches", "Fetches that are waiting for new records.")
	uncommittedDesc = gauge("troupe_partitions_uncommitted_bytes",
		"Bytes of record batches that the leader has accepted but not yet committed.")
	followersDesc = gauge("troupe_partitions_followers",
		`Voting followers of the partitions that this broker leads, by state: "level" (in sync), `+
			`"behind" (catching up from disk) or "away" (unreachable).`, "state")
	lackedDesc = gauge("troupe_partitions_lacked_records",
		"Replication lag in records, summed over all followers of the partitions that this broker leads.")
	groupsDesc = gauge("troupe_partitions_groups",
		"Consumer groups that this broker coordinates, including empty groups.")
	groupMembersDesc = gauge("troupe_partitions_group_members",
		"Members of the consumer groups that this broker coordinates.")
	producersDesc = gauge("troupe_partitions_producers",
		"Producer IDs tracked for deduplication, summed over all partitions.")
	logBytesDesc = gauge("troupe_wal_log_bytes", "Total size of all logs on disk.")
	segmentsDesc = gauge("troupe_wal_log_segments", "Total number of segment files.")
	silentDesc   = gauge("troupe_actors_silent_partitions",
		"Partitions that did not respond to this scrape within 2 s.")
	problemsDesc = gauge("troupe_actors_problems",
		"Number of problems that `troupe cluster status` reports for this broker. 0 means healthy.")
	freeDesc = gauge("troupe_wal_disk_free_bytes",
		"Free space on the disk that holds the data directory, as of the last check.")
	totalDesc   = gauge("troupe_wal_disk_total_bytes", "Size of the disk that holds the data directory.")
	reserveDesc = gauge("troupe_wal_disk_reserve_bytes",
		"Disk reserve. The broker rejects writes and new topics while free disk space is below this value.")
	abandonedDesc = gauge("troupe_wal_abandoned_bytes",
		"Size of the replicas that recoveries have abandoned, and that the broker keeps in aside/.")
	scrubCompletedDesc = gauge("troupe_wal_scrub_completed_timestamp_seconds",
		"When the scrub last completed a pass over all logs. It is 0 before the first, and until the scrub begins "+
			"after a start.")
	scrubOverdueDesc = gauge("troupe_wal_scrub_overdue_seconds",
		"Time by which the scrub's current pass has exceeded data.scrub_every, or 0.")
	levelDesc = gauge("troupe_actors_feature_level",
		"Feature level of the cluster, as seen by this broker. "+
			"`troupe cluster status` shows which brokers block an upgrade to the next level.")
	omittedDesc = gauge("troupe_cmd_omitted_partitions",
		"Partitions left out of the per-partition metrics because the http.partition_series limit was reached.")

	watermarkDesc = gauge("troupe_partitions_high_watermark_offset",
		"High watermark of the partition: the offset after the last committed record.", "topic", "partition")
	logStartDesc = gauge("troupe_partitions_log_start_offset",
		"Log start offset of the partition: the earliest offset available.", "topic", "partition")
	sizeDesc = gauge("troupe_wal_partition_log_bytes", "Size of the partition's log on disk.", "topic", "partition")
)

// roles lists all values of the role label. Each has a series even at 0, so that alerts always have
// data.
var roles = []partitions.Role{
	partitions.RoleOpening, partitions.RoleFollower, partitions.RoleCandidate, partitions.RoleLeader, partitions.RoleLearner,
	partitions.RoleQuarantined, partitions.RoleStopped,
}

// Describe implements prometheus.Collector.
func (c *partitionsCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{replicasDesc, followersDesc, lackedDesc, parkedDesc, uncommittedDesc, producersDesc, groupsDesc, groupMembersDesc, logBytesDesc, segmentsDesc,
		silentDesc, problemsDesc, freeDesc, totalDesc, reserveDesc, levelDesc, omittedDesc, watermarkDesc, logStartDesc, sizeDesc,
		abandonedDesc, scrubCompletedDesc, scrubOverdueDesc, sleepingDesc} {
		to <- d
	}
	for _, d := range slices.Concat(compactionDescs, tieringDescs, transactionDescs, queueDescs) {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c *partitionsCollector) Collect(to chan<- prometheus.Metric) {
	node := c.node()
	if node == nil {
		return
	}
	send := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	seen := Observe(node)
	byRole := make(map[partitions.Role]int, len(roles))
	var parked, uncommitted, producers, groups, members, segments, sleeping int
	var bytes int64
	for _, s := range seen.Partitions {
		byRole[s.Role]++
		parked += s.Parked
		uncommitted += s.Uncommitted
		producers += s.Producers
		groups += s.Groups
		members += s.Members
		bytes += s.Log.Bytes
		segments += s.Log.Segments
		if s.Asleep {
			sleeping++
		}
	}
	for _, role := range roles {
		send(replicasDesc, float64(byRole[role]), role.String())
	}
	f := followersIn(seen.Partitions)
	send(followersDesc, float64(f.inSync), "level")
	send(followersDesc, float64(f.behind), "behind")
	send(followersDesc, float64(f.unreachable), "away")
	send(lackedDesc, float64(f.lag))
	send(sleepingDesc, float64(sleeping))
	send(parkedDesc, float64(parked))
	send(uncommittedDesc, float64(uncommitted))
	send(producersDesc, float64(producers))
	send(groupsDesc, float64(groups))
	send(groupMembersDesc, float64(members))
	send(logBytesDesc, float64(bytes))
	send(segmentsDesc, float64(segments))
	send(silentDesc, float64(seen.Silent))
	send(problemsDesc, float64(len(seen.Problems)))
	space, reserve := node.Space()
	send(freeDesc, float64(space.Free))
	send(totalDesc, float64(space.Total))
	send(reserveDesc, float64(reserve))
	send(abandonedDesc, float64(node.AbandonedBytes()))
	completed, overdue := node.ScrubStatus()
	send(scrubCompletedDesc, float64(completed)/1000)
	send(scrubOverdueDesc, overdue.Seconds())
	send(levelDesc, float64(node.Router().Catalog().Level))
	collectCompaction(seen.Partitions, node.Router().Catalog(), send)
	collectTiering(to, seen.Partitions, node.TierUsage())
	collectTransactions(seen.Partitions, node.Router().Catalog(), time.Now(), send)
	if collector := c.queues.Load(); collector != nil {
		oldest := exchange.NewQueues(brokerOf(node), queues.StartDefault).Oldest
		collector.collect(to, seen.Partitions, node.Router().Catalog(), time.Now(), oldest)
	}
	send(omittedDesc, float64(c.collectPerPartition(seen.Partitions, node.Router().Catalog(), send)))
}

// followers summarizes the followers of all partitions that a broker leads.
type followers struct {
	inSync, behind, unreachable int
	lag                         int64 // in records, summed over the followers whose position is known
}

func followersIn(all []partitions.Status) (f followers) {
	for _, s := range all {
		for _, p := range s.Peers {
			if p.Next >= 0 {
				f.lag += s.Gaps.Count(p.Next, s.HighWatermark)
			}
			switch {
			case p.Learner:
			case !p.Active:
				f.unreachable++
			case p.State == partitions.StateBehind:
				f.behind++
			default:
				f.inSync++
			}
		}
	}
	return f
}

// collectPerPartition sends the per-partition series. It takes the first partitions in order of
// topic creation, so that a partition that has series keeps them. It returns the number of
// partitions left out.
func (c *partitionsCollector) collectPerPartition(all []partitions.Status, state *catalog.State,
	send func(*prometheus.Desc, float64, ...string)) (omitted int) {
	shown := 0
	for _, s := range all {
		topic := state.Topics.At(s.Partition.Topic)
		if topic == nil || topic.ID < catalog.FirstUserTopic {
			continue // an internal topic, or one that was just deleted
		}
		shown++
		if shown > c.series {
			omitted++
			continue
		}
		name, number := string(topic.Name), strconv.Itoa(int(s.Partition.Number))
		send(watermarkDesc, offset(s.HighWatermark), name, number)
		send(logStartDesc, offset(s.LogStart), name, number)
		send(sizeDesc, float64(s.Log.Bytes), name, number)
		if topic.Tiered && s.Role == partitions.RoleLeader {
			collectTieredPartition(s.Tier, send, name, number)
		}
	}
	return omitted
}

func offset(o id.Offset) float64 { return float64(o) }

// Observe collects the status of every partition, and waits at most 2 s for it.
func Observe(node *actors.Node) actors.Observation {
	seen := make(chan actors.Observation, 1)
	cancel := node.Observe(func(o actors.Observation) { seen <- o })
	timer := time.AfterFunc(observeTimeout, cancel)
	defer timer.Stop()
	return <-seen
}
