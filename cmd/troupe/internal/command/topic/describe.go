package topic

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/gateway/tools/loss"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

func topicDescribeCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "describe TOPIC",
		Short: "Show a topic's settings, partitions, consumer lag and clients",
		Long: `Show a topic's settings, its partitions, and the lag of the consumer groups that read it. If you may
describe the cluster, the last table shows its recent clients, as in "troupe client list".

For a compacted topic, another table shows the state of compaction on each partition's leader:

  COMPACTED END      offset below which the log is compacted
  COMPACTED RECORDS  number of records that remain below that offset
  COMPACTED SIZE     size of those records on disk
  LAST PASS          end time and duration of the last compaction pass since the replica was opened
  COMPACTION         idle, pending, running, waiting or off; followers in a different state are also listed

For an indexed topic, the command shows the index by key: its partitioner, its size on the leaders, its progress while
it is being built, and the number of older records whose keys belong in other partitions.

For a tiered topic, SIZE is the size on the leader's disk, and another table shows both tiers:

  TIER END     offset below which records are read from the object store
  LOCAL SIZE   size on the leader's disk
  TIERED SIZE  size in the object store, which all replicas share
  SEGMENTS     number of segments in the object store
  BACKLOG      estimated size of the records that have left local retention and are not uploaded yet
  TIERING      ok, offline, cut off, or the reason why the leader cannot use the object store

If transactions are open, another table shows the partitions where they block read_committed consumers:

  LAST STABLE OFFSET  offset at which read_committed consumers wait
  HELD BY, NUMBER     transactional id and number of the oldest open transaction

The number of records includes transaction markers and aborted records.`,
		Example:           "  troupe topic describe hello",
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			topic, err := broker.DescribeCompaction(c.Context(), arguments[0])
			if err != nil {
				return err
			}
			if s.Output == "json" {
				return s.JSON(struct {
					JSONTopic
					topicMonitoring
					topicClients
					KeyIndex *keyIndex `json:"key_index"` // null without an index
				}{
					jsonTopicOf(topic), monitorTopic(c.Context(), s, broker, topic),
					jsonClientsOf(c.Context(), broker, topic.Topic), keyIndexOf(c.Context(), broker, topic),
				})
			}
			cluster, err := describeClusterIfAllowed(c.Context(), broker)
			if err != nil {
				return err
			}
			if err := describeTopic(s, topic, view.DownIn(cluster)); err != nil {
				return err
			}
			fmt.Fprint(s.Out, keyIndexOf(c.Context(), broker, topic).text())
			if err := printTopicMonitoring(s, monitorTopic(c.Context(), s, broker, topic)); err != nil {
				return err
			}
			return describeClients(c.Context(), s, broker, topic.Topic)
		}),
	}
	s.AllFlag(command)
	return command
}

// recordsText formats a topic's record count, as a lower bound if a partition is offline.
func recordsText(topic *protocol.DescribeTopicResponse) string {
	return bound(topic) + display.Plural(jsonTopicOf(topic).Records, "record")
}

// bound returns the words that precede a topic's totals if some partitions are not counted.
func bound(topic *protocol.DescribeTopicResponse) string {
	if loss.OfTopic(topic).Uncounted > 0 {
		return "at least "
	}
	return ""
}

// describeTopic prints a topic as text.
func describeTopic(s *cli.Session, topic *protocol.DescribeTopicResponse, d view.DownBrokers) error {
	j := jsonTopicOf(topic)
	fmt.Fprintf(s.Out, "%s (%s), created %s, %s, %s, %s on disk%s\n\n", topic.Topic, topic.TopicID, j.Created,
		display.Plural(int64(len(topic.Partitions)), "partition"), recordsText(topic), bound(topic)+display.BytesText(j.Bytes),
		tieredSizeText(&j))
	if topic.SettingsHidden {
		fmt.Fprintln(s.Out, view.SettingsHiddenText(topic.Topic))
	} else if err := view.SettingsTable(s, settingsOf(topic).Values(), "set for this topic"); err != nil {
		return err
	}
	fmt.Fprintln(s.Out)
	var rows [][]string
	short := health.ShortNodes(view.NodesIn(topic))
	for i, p := range j.Partitions {
		term, start, end, size := strconv.FormatUint(p.Term, 10), strconv.FormatInt(p.LogStart, 10), strconv.FormatInt(p.HighWatermark, 10), display.BytesText(p.Bytes)
		if p.LogStart < 0 {
			term, start, end, size = "-", "-", "-", "-"
		}
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), p.Leader, view.ReplicasText(&topic.Partitions[i], short, d), term, start, end, size,
			view.PartitionState(&topic.Partitions[i], d)})
	}
	titles := []string{"PARTITION", "LEADER", "REPLICAS", "TERM", "LOG START", "HIGH WATERMARK", "SIZE", "STATE"}
	if err := display.WriteList(s.Out, titles, rows, s.Rows(), "partition"); err != nil {
		return err
	}
	for i, line := range view.RecoveriesOf(topic) {
		if i == 0 {
			fmt.Fprintln(s.Out)
		}
		fmt.Fprintln(s.Hints(s.Out), line)
	}
	if err := describeOpenTransactions(s, j.Partitions); err != nil {
		return err
	}
	if err := describeTiering(s, &j); err != nil {
		return err
	}
	return describeCompaction(s, topic)
}

// tiered reports whether the topic uses or has used tiered storage.
func (t *JSONTopic) tiered() bool {
	return slices.ContainsFunc(t.Partitions, func(p view.JSONPartition) bool { return p.Tier != nil })
}

// JSONTopic is a topic as --output json describes it.
type JSONTopic struct {
	Topic      string               `json:"topic"`
	ID         string               `json:"id"`
	Created    string               `json:"created"`
	Records    int64                `json:"records"`
	Bytes      int64                `json:"bytes"`
	Settings   []view.JSONSetting   `json:"settings"`
	Partitions []view.JSONPartition `json:"partitions"`
	// SettingsHidden reports that the user may not read the settings. Settings is then empty.
	SettingsHidden bool `json:"settings_hidden"`
	Compacted      bool `json:"compacted"`
	// TieredBytes is the size in the object store, which Bytes does not include.
	TieredBytes int64 `json:"tiered_bytes"`
	// Uncounted is the number of unavailable partitions, which the totals omit.
	Uncounted int `json:"uncounted_partitions"`
}

// settingsOf returns a catalog.Topic with the fields that are needed to list its settings.
func settingsOf(topic *protocol.DescribeTopicResponse) *catalog.Topic {
	t := &catalog.Topic{Settings: topic.Settings, Inherited: topic.Inherited, LegacyPolicy: topic.LegacyPolicy, Level: topic.Level}
	for _, p := range topic.Partitions {
		t.Partitions = append(t.Partitions, catalog.Assignment{Replicas: make([]partitions.Placed, len(p.Replicas))})
	}
	return t
}

func jsonTopicOf(topic *protocol.DescribeTopicResponse) JSONTopic {
	j := JSONTopic{Topic: topic.Topic, ID: topic.TopicID.String(), Partitions: []view.JSONPartition{},
		Created: display.TimeText(topic.Created), Compacted: topic.Compacted, Uncounted: loss.OfTopic(topic).Uncounted}
	j.Settings, j.SettingsHidden = []view.JSONSetting{}, topic.SettingsHidden
	if !topic.SettingsHidden {
		j.Settings = view.JSONSettingsOf(settingsOf(topic).Values())
	}
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		j.Partitions = append(j.Partitions, view.JSONPartitionOf(p))
		j.Records += p.Records()
		j.Bytes += p.Bytes
		if p.Tier != nil {
			j.TieredBytes += p.Tier.Bytes
		}
	}
	return j
}

// describeOpenTransactions prints the partitions that have an open transaction, if there are any.
func describeOpenTransactions(s *cli.Session, partitions []view.JSONPartition) error {
	var rows [][]string
	for _, p := range partitions {
		if t := p.Oldest; t != nil {
			rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(p.StableOffset, 10),
				strconv.Itoa(int(p.OpenTransactions)), view.Printable(t.ID), strconv.FormatInt(t.Number, 10), view.MillisText(&t.Open)})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "LAST STABLE OFFSET", "OPEN TRANSACTIONS", "HELD BY", "NUMBER", "OPEN FOR"}
	return display.WriteList(s.Out, titles, rows, s.Rows(), "partition")
}

// tieredSizeText continues the headline of a tiered topic.
func tieredSizeText(topic *JSONTopic) string {
	if !topic.tiered() {
		return ""
	}
	return ", " + display.BytesText(topic.TieredBytes) + " in the object store"
}

// describeTiering prints the state of tiered storage, if the topic has any. If not all partitions are
// shown, those with a problem come first.
func describeTiering(s *cli.Session, topic *JSONTopic) error {
	if !topic.tiered() {
		return nil
	}
	var first, rest [][]string
	for _, p := range topic.Partitions {
		row, t := []string{strconv.Itoa(int(p.Partition)), "-", "-", "-", "-", "-", "offline"}, p.Tier
		if p.CutOff {
			row[6] = "cut off"
		}
		if t != nil {
			row[1], row[2] = strconv.FormatInt(t.End, 10), display.BytesText(p.Bytes)
			row[3], row[4] = display.BytesText(t.Bytes), humanize.Comma(t.Segments)
		}
		if t != nil && p.Ready { // only a leader knows these
			row[5], row[6] = display.BytesText(t.Backlog), view.Printable(cmp.Or(t.Problem, "ok"))
			if t.Orphans > 0 {
				row[6] += fmt.Sprintf(" (%s kept; see `troupe tier verify`)", display.Plural(t.Orphans, "orphan"))
			}
		}
		if row[6] != "ok" && len(topic.Partitions) > s.Rows() {
			first = append(first, row)
		} else {
			rest = append(rest, row)
		}
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "TIER END", "LOCAL SIZE", "TIERED SIZE", "SEGMENTS", "BACKLOG", "TIERING"}
	return display.WriteList(s.Out, titles, append(first, rest...), s.Rows(), "partition")
}

// describeCompaction prints the state of compaction, if the topic has any.
func describeCompaction(s *cli.Session, topic *protocol.DescribeTopicResponse) error {
	if policy := settingsOf(topic).KafkaSettings()[catalog.CleanupPolicy]; topic.LegacyPolicy {
		fmt.Fprintf(s.Hints(s.Out),
			"\nnot compacted: the cleanup policy was set before feature level 4; to turn compaction on, "+
				"run `troupe topic alter %s --set cleanup.policy=%s`\n", topic.Topic, policy)
	}
	var rows [][]string
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		c := p.Compaction
		if c == nil {
			continue
		}
		last := "-"
		if c.LastPass != protocol.NoTimestamp {
			last = fmt.Sprintf("%s (%v)", display.TimeText(c.LastPass), time.Duration(c.LastMillis)*time.Millisecond)
		}
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(int64(c.End), 10),
			humanize.Comma(c.Records), display.BytesText(c.Bytes), last, compactionText(p, topic.Compacted)})
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "COMPACTED END", "COMPACTED RECORDS", "COMPACTED SIZE", "LAST PASS", "COMPACTION"}
	return display.WriteList(s.Out, titles, rows, s.Rows(), "partition")
}

// compactionText describes the leader's activity, and that of each replica where it differs.
func compactionText(p *protocol.DescribedPartition, enabled bool) string {
	leader := compactionActivity(p.Compaction, p.Compaction, enabled)
	all := []string{leader}
	for _, m := range p.Members {
		if m.Compaction == nil || m.Role == "leader" {
			continue
		}
		if text := compactionActivity(m.Compaction, p.Compaction, enabled); text != leader {
			all = append(all, fmt.Sprintf("broker %v: %s", m.Node, text))
		}
	}
	return strings.Join(all, "; ")
}

func compactionActivity(c, leader *protocol.CompactionState, enabled bool) string {
	switch {
	case c.Running:
		return fmt.Sprintf("running (%d%%)", c.Percent)
	case c.Waiting != "":
		return "waiting: " + view.Printable(c.Waiting)
	case c.End < leader.Point:
		return "pending"
	case !enabled:
		return "off"
	}
	return "idle"
}
