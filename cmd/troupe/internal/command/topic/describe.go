package topic

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/health"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

func topicDescribeCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "describe TOPIC",
		Short: "Show a topic's settings, partitions and consumer lag",
		Long: `Show a topic's settings, its partitions, and the lag of the consumer groups that read it.

For a compacted topic, another table shows the state of compaction on each partition's leader:

  COMPACTED END      offset below which the log is compacted
  COMPACTED RECORDS  number of records that remain below that offset
  COMPACTED SIZE     size of those records on disk
  LAST PASS          end time and duration of the last compaction pass since the replica was opened
  COMPACTION         idle, pending, running, waiting or off; followers in a different state are also listed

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
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				topic, err := broker.DescribeCompaction(c.Context(), arguments[0])
				if err != nil {
					return err
				}
				if s.Output == "json" {
					return s.JSON(struct {
						JSONTopic
						topicMonitoring
					}{jsonTopicOf(topic), monitorTopic(c.Context(), s, broker, topic)})
				}
				cluster, err := describeClusterIfAllowed(c.Context(), broker)
				if err != nil {
					return err
				}
				if err := describeTopic(s, topic, view.DownIn(cluster)); err != nil {
					return err
				}
				return printTopicMonitoring(s, monitorTopic(c.Context(), s, broker, topic))
			})
		},
	}
	s.AllFlag(command)
	return command
}

// recordsText formats a topic's record count, as a lower bound if a partition is offline.
func recordsText(topic *protocol.DescribeTopicResponse) string {
	count := terminal.Plural(jsonTopicOf(topic).Records, "record")
	if slices.ContainsFunc(topic.Partitions, func(p protocol.DescribedPartition) bool { return p.LogStart < 0 }) {
		return "at least " + count
	}
	return count
}

// describeTopic prints a topic as text.
func describeTopic(s *cli.Session, topic *protocol.DescribeTopicResponse, d view.DownBrokers) error {
	j := jsonTopicOf(topic)
	fmt.Fprintf(s.Out, "%s (%s), created %s, %s, %s, %s on disk%s\n\n", topic.Topic, topic.TopicID, j.Created,
		terminal.Plural(int64(len(topic.Partitions)), "partition"), recordsText(topic), terminal.BytesText(j.Bytes),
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
		term, start, end, size := strconv.FormatUint(p.Term, 10), strconv.FormatInt(p.LogStart, 10), strconv.FormatInt(p.HighWatermark, 10), terminal.BytesText(p.Bytes)
		if p.LogStart < 0 {
			term, start, end, size = "-", "-", "-", "-"
		}
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), p.Leader, view.ReplicasText(&topic.Partitions[i], short, d), term, start, end, size,
			view.PartitionState(&topic.Partitions[i], d)})
	}
	titles := []string{"PARTITION", "LEADER", "REPLICAS", "TERM", "LOG START", "HIGH WATERMARK", "SIZE", "STATE"}
	if err := terminal.WriteList(s.Out, titles, rows, s.Rows(), "partition"); err != nil {
		return err
	}
	for i, line := range view.RecoveriesOf(topic) {
		if i == 0 {
			fmt.Fprintln(s.Out)
		}
		fmt.Fprintln(s.Out, line)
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
		Created: terminal.TimeText(topic.Created), Compacted: topic.Compacted}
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
