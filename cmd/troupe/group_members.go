package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func groupMembersCommand(s *session) *cobra.Command {
	return &cobra.Command{
		Use:               "members GROUP",
		Short:             "List a consumer group's members and their assigned partitions",
		Args:              oneGroup,
		ValidArgsFunction: groupNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				described, err := broker.DescribeGroup(c.Context(), arguments[0])
				if errors.Is(err, client.CodeUnknownGroup) {
					err = cmp.Or(rejectQueue(c.Context(), broker, arguments[0], "describe"), err)
				}
				if err != nil {
					return err
				}
				return s.groupMembers(arguments[0], described)
			})
		},
	}
}

// memberRow is a member in JSON output.
type memberRow struct {
	Member     string             `json:"member"`
	Instance   string             `json:"instance,omitempty"`
	Client     string             `json:"client"`
	Host       string             `json:"host"`
	Partitions map[string][]int32 `json:"partitions"`
}

func (s *session) groupMembers(group string, d *protocol.DescribeGroupResponse) error {
	rows, all := [][]string{}, []memberRow{}
	for _, m := range d.Members {
		reads, count, texts := map[string][]int32{}, 0, []string{}
		for _, p := range m.Partitions {
			reads[p.Topic] = append(reads[p.Topic], p.Partitions...)
			count += len(p.Partitions)
		}
		for _, topic := range slices.Sorted(maps.Keys(reads)) {
			texts = append(texts, topic+" "+ranges(reads[topic]))
		}
		all = append(all, memberRow{Member: m.Member, Instance: m.Instance, Client: m.Client, Host: m.Host, Partitions: reads})
		name := m.Member
		if m.Instance != "" {
			name = m.Instance
		}
		rows = append(rows, []string{printable(name), printable(m.Client), m.Host, strconv.Itoa(count), strings.Join(texts, ", ")})
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"group": group, "state": d.State, "members": all})
	}
	if len(rows) == 0 {
		fmt.Fprintf(s.Out, "group %s has no members\n", printable(group))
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
