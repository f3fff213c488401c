package view

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// MemberRow is a member in JSON output.
type MemberRow struct {
	Member     string             `json:"member"`
	Instance   string             `json:"instance,omitempty"`
	Client     string             `json:"client"`
	Host       string             `json:"host"`
	Partitions map[string][]int32 `json:"partitions"`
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
			texts = append(texts, topic+" "+ranges(reads[topic]))
		}
		all = append(all, MemberRow{Member: m.Member, Instance: m.Instance, Client: m.Client, Host: m.Host, Partitions: reads})
		name := m.Member
		if m.Instance != "" {
			name = m.Instance
		}
		rows = append(rows, []string{Printable(name), Printable(m.Client), m.Host, strconv.Itoa(count), strings.Join(texts, ", ")})
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"group": group, "state": d.State, "members": all})
	}
	if len(rows) == 0 {
		fmt.Fprintf(s.Out, "group %s has no members\n", Printable(group))
		return nil
	}
	return s.Table([]string{"MEMBER", "CLIENT", "HOST", "PARTITIONS", "ASSIGNMENT"}, rows)
}

// ranges formats numbers as ranges: 0-3,7.
func ranges(numbers []int32) string {
	numbers = slices.Sorted(slices.Values(numbers))
	var parts []string
	for i := 0; i < len(numbers); {
		last := i
		for last+1 < len(numbers) && numbers[last+1] == numbers[last]+1 {
			last++
		}
		part := strconv.Itoa(int(numbers[i]))
		if last > i {
			part += "-" + strconv.Itoa(int(numbers[last]))
		}
		parts = append(parts, part)
		i = last + 1
	}
	return strings.Join(parts, ",")
}

// ResetRow is the old and new offset of one partition.
type ResetRow struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Was       id.Offset `json:"was"` // -1: nothing was committed
	Is        id.Offset `json:"is"`
}
