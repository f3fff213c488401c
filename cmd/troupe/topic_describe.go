package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/health"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func topicDescribeCommand(s *session) *cobra.Command {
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
		Args:              oneTopic,
		ValidArgsFunction: topicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				topic, err := broker.DescribeCompaction(c.Context(), arguments[0])
				if err != nil {
					return err
				}
				if s.Output == "json" {
					return s.JSON(struct {
						jsonTopic
						topicMonitoring
					}{jsonTopicOf(topic), s.monitorTopic(c.Context(), broker, topic)})
				}
				cluster, err := describeClusterIfAllowed(c.Context(), broker)
				if err != nil {
					return err
				}
				if err := s.describeTopic(topic, downIn(cluster)); err != nil {
					return err
				}
				return s.printTopicMonitoring(s.monitorTopic(c.Context(), broker, topic))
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

// settingsHiddenText replaces the settings of a topic for a user that may not read them.
func settingsHiddenText(topic string) string {
	return "settings hidden: requires the describe-configs permission on topic:" + topic
}

// describeTopic prints a topic as text.
func (s *session) describeTopic(topic *protocol.DescribeTopicResponse, d downBrokers) error {
	j := jsonTopicOf(topic)
	fmt.Fprintf(s.Out, "%s (%s), created %s, %s, %s, %s on disk%s\n\n", topic.Topic, topic.TopicID, j.Created,
		terminal.Plural(int64(len(topic.Partitions)), "partition"), recordsText(topic), terminal.BytesText(j.Bytes),
		tieredSizeText(&j))
	if topic.SettingsHidden {
		fmt.Fprintln(s.Out, settingsHiddenText(topic.Topic))
	} else if err := s.settingsTable(settingsOf(topic).Values(), "set for this topic"); err != nil {
		return err
	}
	fmt.Fprintln(s.Out)
	var rows [][]string
	short := health.ShortNodes(nodesIn(topic))
	for i, p := range j.Partitions {
		term, start, end, size := strconv.FormatUint(p.Term, 10), strconv.FormatInt(p.LogStart, 10), strconv.FormatInt(p.HighWatermark, 10), terminal.BytesText(p.Bytes)
		if p.LogStart < 0 {
			term, start, end, size = "-", "-", "-", "-"
		}
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), p.Leader, replicasText(&topic.Partitions[i], short, d), term, start, end, size,
			partitionState(&topic.Partitions[i], d)})
	}
	titles := []string{"PARTITION", "LEADER", "REPLICAS", "TERM", "LOG START", "HIGH WATERMARK", "SIZE", "STATE"}
	if err := terminal.WriteList(s.Out, titles, rows, s.Rows(), "partition"); err != nil {
		return err
	}
	for i, line := range recoveriesOf(topic) {
		if i == 0 {
			fmt.Fprintln(s.Out)
		}
		fmt.Fprintln(s.Out, line)
	}
	if err := s.describeOpenTransactions(j.Partitions); err != nil {
		return err
	}
	if err := s.describeTiering(&j); err != nil {
		return err
	}
	return s.describeCompaction(topic)
}
