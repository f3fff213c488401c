package topic

import (
	"context"
	"fmt"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/mirror"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// mirrorStatus returns the status of a described topic, or nil if it is not a mirror.
func mirrorStatus(ctx context.Context, broker *client.Client, t *protocol.DescribeTopicResponse) *mirror.Status {
	listed := protocol.MetadataTopic{
		Topic: t.Topic, Mirror: t.Mirror, Partitions: make([]protocol.MetadataPartition, len(t.Partitions)),
	}
	return view.MirrorStatuses(ctx, broker, []protocol.MetadataTopic{listed})[t.Topic]
}

// addMirrorColumn adds a column to the table of topics, if any is a mirror. Each row begins with the
// topic's name.
func addMirrorColumn(titles []string, rows [][]string, mirrors map[string]*mirror.Status) []string {
	if len(mirrors) == 0 {
		return titles
	}
	for i, row := range rows {
		cell := "-"
		if m := mirrors[row[0]]; m != nil {
			cell = m.Summary()
		}
		rows[i] = append(row, cell)
	}
	return append(titles, "MIRROR")
}

func printMirror(s *cli.Session, m *mirror.Status) {
	if m == nil {
		return
	}
	fmt.Fprintf(s.Out, "mirror: %s; %s\n", m.Summary(), m.Explanation())
	if m.Error != "" {
		fmt.Fprintf(s.Out, "mirror error: %s\n", view.Printable(m.Error))
	}
}
