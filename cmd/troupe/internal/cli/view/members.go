package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/clienttext"
	"troupe/partitions/id"
)

// MemberRow is a member in JSON output.
type MemberRow struct {
	Member     string             `json:"member"`
	Instance   string             `json:"instance,omitempty"`
	Client     string             `json:"client"`
	Host       string             `json:"host"`
	Partitions map[string][]int32 `json:"partitions"`
	Streams    *streamThread      `json:"streams,omitempty"`
	Stopped    bool               `json:"stopped,omitempty"`
}

// streamThread is the part of a MemberRow that only a streams group has.
type streamThread struct {
	Process  string           `json:"process"`
	Endpoint string           `json:"endpoint,omitempty"`
	Active   clienttext.Tasks `json:"active_tasks"`
	Standby  clienttext.Tasks `json:"standby_tasks"`
}

// MemberName returns a member's instance or ID, and says if it has stopped.
func MemberName(m *protocol.GroupMember) string {
	if m.Stopped {
		return m.Instance + " (stopped)"
	}
	return cmp.Or(m.Instance, m.Member)
}

// GroupMembers prints the members of a group or queue.
func GroupMembers(s *cli.Session, group string, d *protocol.DescribeGroupResponse) error {
	rows, all := [][]string{}, []MemberRow{}
	for _, m := range d.Members {
		reads, count, texts := map[string][]int32{}, 0, []string{}
		for _, p := range m.Partitions {
			reads[p.Topic] = append(reads[p.Topic], p.Partitions...)
			count += len(p.Partitions)
		}
		for _, topic := range slices.Sorted(maps.Keys(reads)) {
			texts = append(texts, topic+" "+clienttext.Ranges(reads[topic]))
		}
		member := MemberRow{Member: m.Member, Instance: m.Instance, Client: m.Client, Host: m.Host, Partitions: reads, Stopped: m.Stopped}
		row := []string{Printable(MemberName(&m)), Printable(m.Client), m.Host}
		if t := m.Streams; t != nil {
			active, standby := clienttext.TasksOf(t.Active), clienttext.TasksOf(t.Standby)
			member.Streams = &streamThread{t.Process, t.Endpoint, active, standby}
			row = append(row, Printable(t.Process), Printable(active.String()), Printable(standby.String()))
		}
		all, rows = append(all, member), append(rows, append(row, strconv.Itoa(count), strings.Join(texts, ", ")))
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"group": group, "state": d.State, "members": all})
	}
	if len(rows) == 0 {
		fmt.Fprintf(s.Out, "group %s has no members\n", Printable(group))
		return nil
	}
	titles := []string{"MEMBER", "CLIENT", "HOST"}
	if d.Streams != nil {
		titles = append(titles, "PROCESS", "ACTIVE TASKS", "STANDBY TASKS")
	}
	return s.Table(append(titles, "PARTITIONS", "ASSIGNMENT"), rows)
}

// ResetRow is the old and new offset of one partition.
type ResetRow struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Was       id.Offset `json:"was"` // -1: nothing was committed
	Is        id.Offset `json:"is"`
}
