package topic

import (
	"fmt"
	"strconv"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
)

// describeOpenTransactions prints the partitions that have an open transaction, if there are any.
func describeOpenTransactions(s *cli.Session, partitions []view.JSONPartition) error {
	var rows [][]string
	for _, p := range partitions {
		if t := p.Oldest; t != nil {
			rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(p.StableOffset, 10),
				strconv.Itoa(int(p.OpenTransactions)), view.Printable(t.ID), strconv.FormatInt(t.Number, 10), view.MillisText(&t.Open)})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	titles := []string{"PARTITION", "LAST STABLE OFFSET", "OPEN TRANSACTIONS", "HELD BY", "NUMBER", "OPEN FOR"}
	return terminal.WriteList(s.Out, titles, rows, s.Rows(), "partition")
}
