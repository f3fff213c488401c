package group

import (
	"fmt"
	"strconv"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/clienttext"
)

// application is the part of a description that only a streams group has.
type application struct {
	Statuses  []status              `json:"statuses"`
	Processes []*clienttext.Process `json:"processes"`
}

type status struct {
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// applicationOf returns nil for other kinds of groups.
func applicationOf(g *protocol.DescribeGroupResponse) *application {
	if g.Streams == nil {
		return nil
	}
	a := &application{Statuses: []status{}, Processes: clienttext.Processes(g.Members)}
	for _, s := range g.Streams.Statuses {
		a.Statuses = append(a.Statuses, status(s))
	}
	return a
}

// print prints the statuses, and the tasks of each process.
func (a *application) print(s *cli.Session) error {
	for _, status := range a.Statuses {
		fmt.Fprintf(s.Out, "status: %s\n", view.PrintableSentence(status.Detail))
	}
	if len(a.Processes) == 0 {
		return nil
	}
	var rows [][]string
	for _, p := range a.Processes {
		rows = append(rows, []string{
			view.Printable(p.Process), p.Host, view.Printable(p.Endpoint), strconv.Itoa(p.Members),
			view.Printable(p.Active.String()), view.Printable(p.Standby.String()),
		})
	}
	fmt.Fprintln(s.Out)
	return s.Table([]string{"PROCESS", "HOST", "ENDPOINT", "MEMBERS", "ACTIVE TASKS", "STANDBY TASKS"}, rows)
}
