package group

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/groups"
)

func groupListCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List consumer groups and their lag",
		Long: `List all consumer groups, including those of Kafka clients.

  LAG        number of records that the group has not consumed yet, in all topics that it reads
  NO COMMIT  number of partitions without a committed offset; all their records count as lag

LAG is a lower bound, shown as "at least", if a partition is offline, an open transaction holds records
back, or you lack permission to describe one of the topics. LAG is "-" if you lack permission to describe
the group.

Queues (share groups) follow in a second table, as in "troupe queue list".`,
		Args: cli.OnlySubcommands,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			listed, err := broker.ListGroups(c.Context())
			if err != nil {
				return err
			}
			return printGroups(s, listed, lagByGroup(c.Context(), s, broker, listed),
				view.OtherQueues(c.Context(), s, broker, ""))
		}),
	}
}

// groupRow is a group in JSON output.
type groupRow struct {
	Group   string `json:"group"`
	Kind    string `json:"kind"`
	State   string `json:"state"`
	Members int32  `json:"members"`
	view.JSONLag
}

// groupsPerRequest keeps the response for groups with many topics below protocol.MaxLagRows.
const groupsPerRequest = 1000

// lagByGroup returns the lag of the listed groups, as far as it can be read.
func lagByGroup(ctx context.Context, s *cli.Session, broker *client.Client,
	listed []protocol.ListedGroup) map[string]view.JSONLag {
	byGroup := make(map[string]view.JSONLag, len(listed))
	for chunk := range slices.Chunk(listed, groupsPerRequest) {
		var req protocol.GroupLagRequest
		for _, g := range chunk {
			req.Groups = append(req.Groups, g.Group)
		}
		lags, complete := view.GroupLags(ctx, s, broker, req)
		if !complete && len(lags) == 0 {
			break // the next request would fail in the same way
		}
		for i := range lags {
			byGroup[lags[i].Group] = view.JSONLagOf(&lags[i])
		}
	}
	return byGroup
}

func printGroups(s *cli.Session, listed []protocol.ListedGroup, lags map[string]view.JSONLag, queues []view.QueueRow) error {
	rows, all := [][]string{}, []groupRow{}
	for _, g := range listed {
		all = append(all, groupRow{g.Group, g.Kind, g.State, g.Members, lags[g.Group]})
		row := []string{view.Printable(g.Group), g.State, strconv.Itoa(int(g.Members)), g.Kind}
		rows = append(rows, append(row, lags[g.Group].Cells()...))
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"groups": all, "queues": queues})
	}
	if len(listed) == 0 && len(queues) > 0 {
		return view.QueueTable(s, queues)
	}
	if len(listed) == 0 {
		fmt.Fprintln(s.Hints(s.Out), "no groups found; create one with `troupe consume TOPIC --group NAME`")
		return nil
	}
	if err := s.Table([]string{"GROUP", "STATE", "MEMBERS", "KIND", "LAG", "NO COMMIT"}, rows); err != nil {
		return err
	}
	if slices.ContainsFunc(listed, func(g protocol.ListedGroup) bool { return g.State == groups.NotReady.String() }) {
		fmt.Fprintln(s.Hints(s.Problems), "`troupe group describe GROUP` says why a group is not ready")
	}
	return view.QueuesBelow(s, queues)
}
