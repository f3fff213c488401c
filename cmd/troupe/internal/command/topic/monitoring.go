package topic

import (
	"context"
	"fmt"
	"strconv"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/gateway/tools/mirror"
)

// topicMonitoring is the replication state of a topic and the lag of the groups that read it.
type topicMonitoring struct {
	UnderReplicated int             `json:"under_replicated"`
	Offline         int             `json:"offline"`
	CutOff          int64           `json:"cut_off"` // behind a broken link
	Groups          []topicGroup    `json:"groups"`
	GroupsComplete  bool            `json:"groups_complete"` // false if groups may be missing
	Queues          []view.QueueRow `json:"queues"`          // with their records in this topic

	Mirror *mirror.Status `json:"mirror,omitempty"`
}

// topicGroup is a group with its lag in one topic.
type topicGroup struct {
	Group   string `json:"group"`
	State   string `json:"state"`
	Members int32  `json:"members"`
	view.JSONLag
}

func monitorTopic(ctx context.Context, s *cli.Session, broker *client.Client,
	topic *protocol.DescribeTopicResponse) topicMonitoring {
	lags, complete := view.GroupLags(ctx, s, broker, protocol.GroupLagRequest{Topic: topic.Topic})
	m := topicMonitoring{Groups: []topicGroup{}, GroupsComplete: complete, Queues: view.OtherQueues(ctx, s, broker, topic.Topic)}
	m.Mirror = mirrorStatus(ctx, broker, topic)
	for i, g := range lags {
		m.Groups = append(m.Groups, topicGroup{g.Group, g.State, g.Members, view.JSONLagOf(&lags[i])})
	}
	for i := range topic.Partitions {
		switch p := &topic.Partitions[i]; {
		case p.CutOff:
			m.CutOff++
		case p.Offline():
			m.Offline++
		case p.UnderReplicated():
			m.UnderReplicated++
		}
	}
	return m
}

func printTopicMonitoring(s *cli.Session, m topicMonitoring) error {
	fmt.Fprintf(s.Out, "\npartitions: %d under-replicated, %d offline%s\n",
		m.UnderReplicated, m.Offline, health.CutOffSuffix(m.CutOff))
	printMirror(s, m.Mirror)
	if len(m.Groups) == 0 {
		return view.QueuesBelow(s, m.Queues)
	}
	var rows [][]string
	for _, g := range m.Groups {
		rows = append(rows, append([]string{view.Printable(g.Group), g.State, strconv.Itoa(int(g.Members))}, g.Cells()...))
	}
	fmt.Fprintln(s.Out)
	titles := []string{"GROUP", "STATE", "MEMBERS", "LAG", "NO COMMIT"}
	if err := display.WriteList(s.Out, titles, rows, s.Rows(), "group"); err != nil {
		return err
	}
	return view.QueuesBelow(s, m.Queues)
}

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
