package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func groupListCommand(s *session) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List consumer groups",
		Long:  "List all consumer groups, including those of Kafka clients.",
		Args:  onlyVerbs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				listed, err := broker.ListGroups(c.Context())
				if err != nil {
					return err
				}
				return s.listedGroups(listed)
			})
		},
	}
}

// groupRow is a group as programs are told of it.
type groupRow struct {
	Group   string `json:"group"`
	Kind    string `json:"kind"`
	State   string `json:"state"`
	Members int32  `json:"members"`
}

func (s *session) listedGroups(listed []protocol.ListedGroup) error {
	rows, all := [][]string{}, []groupRow{}
	for _, g := range listed {
		all = append(all, groupRow(g))
		rows = append(rows, []string{printable(g.Group), g.State, strconv.Itoa(int(g.Members)), g.Kind})
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"groups": all})
	}
	if len(listed) == 0 {
		fmt.Fprintln(s.Out, "no groups found; create one with `troupe consume TOPIC --group NAME`")
		return nil
	}
	return s.Table([]string{"GROUP", "STATE", "MEMBERS", "KIND"}, rows)
}
