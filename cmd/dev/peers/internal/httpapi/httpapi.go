package httpapi

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
)

// run holds the flags and the results.
type run struct {
	troupe, cache, directory              string
	rows, servers                         []string
	rounds, streams, stalled, kills, jobs int
	duration                              time.Duration
	profile                               bool

	out io.Writer
	report
}

func parseFlags(arguments []string) (*run, error) {
	r, flags := &run{}, flag.NewFlagSet("peers http", flag.ContinueOnError)
	flags.StringVar(&r.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&r.cache, "cache", "bin", "cache directory for the npm and Python packages")
	flags.StringVar(&r.directory, "out", "", "directory for data, results and logs (default: a temporary directory)")
	rows := flags.String("rows", "all", "comma-separated rows to measure: writes, streams, kills")
	flags.IntVar(&r.rounds, "rounds", 3, "writes and streams: number of rounds")
	flags.DurationVar(&r.duration, "duration", 5*time.Second, "writes and streams: duration of each measurement")
	flags.BoolVar(&r.profile, "profile", false, "writes and streams: save the brokers' profiles")
	servers := flags.String("servers", "all", "streams: comma-separated servers: "+strings.Join(streamServers, ", "))
	flags.IntVar(&r.streams, "streams", 1000, "streams: number of streams")
	flags.IntVar(&r.stalled, "stalled", 20, "streams: number of readers that never read their backlog")
	flags.IntVar(&r.kills, "kills", 10, "kills: number of kills")
	flags.IntVar(&r.jobs, "jobs", 10_000, "kills: number of jobs")
	if err := flags.Parse(arguments); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case min(r.rounds, r.streams, r.stalled, r.kills, r.jobs) < 1:
		return nil, errors.New("numbers must be positive")
	case r.duration < time.Second:
		return nil, errors.New("-duration must be at least 1s")
	}
	r.rows, r.servers = strings.Split(*rows, ","), strings.Split(*servers, ",")
	return r, errors.Join(expand("-rows", &r.rows, []string{"writes", "streams", "kills"}),
		expand("-servers", &r.servers, streamServers))
}

// expand checks a flag's names, and replaces "all".
func expand(flag string, names *[]string, all []string) error {
	if slices.Equal(*names, []string{"all"}) {
		*names = all
	}
	for _, name := range *names {
		if !slices.Contains(all, name) {
			return fmt.Errorf("%s accepts all, or some of %s, but not %q", flag, strings.Join(all, ", "), name)
		}
	}
	return nil
}

// Run measures the rows. A row that fails does not stop the others.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	r, err := parseFlags(arguments)
	if err != nil {
		return err
	}
	if r.directory, err = rig.ResultsDirectory(r.directory); err != nil {
		return err
	}
	r.out, r.Arguments, r.Machine = out, arguments, map[string]bench.Machine{}
	if r.Environment, err = rig.DescribeMachine(r.directory, out); err != nil {
		return err
	}
	rows := map[string]func(context.Context) error{"writes": r.writesRow, "streams": r.streamsRow, "kills": r.killsRow}
	for _, row := range r.rows {
		began, machine := time.Now(), bench.Watch()
		fmt.Fprintf(out, "\nmeasuring %s\n", row)
		if problem := rows[row](ctx); problem != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", row, problem))
		}
		r.Machine[row] = machine()
		fmt.Fprintf(out, "%s took %.0f s (%v)\n", row, time.Since(began).Seconds(), r.Machine[row])
	}
	return errors.Join(err, rig.WriteJSON(r.directory, "http.json", r.report))
}

// report is the content of http.json. The maps of results have one for each round.
type report struct {
	Environment bench.Environment         `json:"environment"`
	Arguments   []string                  `json:"arguments"`
	Machine     map[string]bench.Machine  `json:"machine"` // by row
	Writes      map[string][]writeResult  `json:"writes,omitempty"`
	Streams     map[string][]streamResult `json:"streams,omitempty"`
	Kills       map[string]int            `json:"kills,omitempty"`
}

func verdict(target string, met bool) string {
	if met {
		return target + ": met"
	}
	return target + ": MISSED"
}
