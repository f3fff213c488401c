package topic

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// describeCompaction prints the state of compaction, if the topic has any.
func describeCompaction(s *cli.Session, topic *protocol.DescribeTopicResponse) error {
	if policy := settingsOf(topic).KafkaSettings()[catalog.CleanupPolicy]; topic.LegacyPolicy {
		fmt.Fprintf(s.Out, "\nnot compacted: the cleanup policy was set before feature level 4; to turn compaction on, "+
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
			last = fmt.Sprintf("%s (%v)", terminal.TimeText(c.LastPass), time.Duration(c.LastMillis)*time.Millisecond)
		}
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(int64(c.End), 10),
			humanize.Comma(c.Records), terminal.BytesText(c.Bytes), last, compactionText(p, topic.Compacted)})
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "COMPACTED END", "COMPACTED RECORDS", "COMPACTED SIZE", "LAST PASS", "COMPACTION"}
	return terminal.WriteList(s.Out, titles, rows, s.Rows(), "partition")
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
