package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// jsonCompaction is a replica's state of compaction.
type jsonCompaction struct {
	Point      int64   `json:"point"`
	Purged     int64   `json:"purged"`
	Settled    int64   `json:"settled"`
	End        int64   `json:"end"`
	Records    int64   `json:"records"`
	Bytes      int64   `json:"bytes"`
	Segments   int64   `json:"segments"`
	Running    bool    `json:"running"`
	Percent    int32   `json:"percent"`
	LastPass   *string `json:"last_pass"` // null if there was none since the replica was opened
	LastMillis int64   `json:"last_pass_ms"`
	Waiting    string  `json:"waiting,omitempty"`
}

func jsonCompactionOf(c *protocol.CompactionState) *jsonCompaction {
	if c == nil {
		return nil
	}
	j := &jsonCompaction{
		Point: int64(c.Point), Purged: int64(c.Purged), Settled: int64(c.Settled), End: int64(c.End),
		Records: c.Records, Bytes: c.Bytes, Segments: c.Segments, Running: c.Running, Percent: c.Percent,
		LastMillis: c.LastMillis, Waiting: c.Waiting,
	}
	if c.LastPass != protocol.NoTimestamp {
		at := terminal.TimeText(c.LastPass)
		j.LastPass = &at
	}
	return j
}

// describeCompaction prints the state of compaction, if the topic has any.
func (s *session) describeCompaction(topic *protocol.DescribeTopicResponse) error {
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
		return "waiting: " + printable(c.Waiting)
	case c.End < leader.Point:
		return "pending"
	case !enabled:
		return "off"
	}
	return "idle"
}
