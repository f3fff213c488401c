package scheduled

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
)

// sizes are the numbers of records that may differ between the systems.
type sizes struct{ waiting, burst int }

// plan holds the flags.
type plan struct {
	troupe, nats, cache, directory string
	rows, systems                  []string
	records, rounds                int
	troupeSizes, natsSizes         sizes
	spread, lead, probe, natsLoad  time.Duration
}

func parsePlan(arguments []string) (p plan, err error) {
	flags := flag.NewFlagSet("peers scheduled", flag.ContinueOnError)
	flags.StringVar(&p.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&p.nats, "nats-server", "bin/nats-server", "path to the nats-server binary")
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars and the Python client")
	flags.StringVar(&p.directory, "out", "", "directory for data, results and logs (default: a temporary directory)")
	rows := flags.String("rows", "all", "comma-separated rows to measure: lateness, waiting, burst")
	systems := flags.String("systems", "all", "comma-separated systems to measure: troupe, nats")
	flags.IntVar(&p.records, "records", 100_000, "lateness: number of records")
	flags.DurationVar(&p.spread, "spread", 100*time.Second, "lateness: period in which the records fall due")
	flags.IntVar(&p.troupeSizes.waiting, "waiting", 5_000_000, "waiting: records due tomorrow on Troupe")
	flags.IntVar(&p.natsSizes.waiting, "nats-waiting", 5_000_000, "waiting: records due tomorrow on NATS")
	flags.DurationVar(&p.natsLoad, "nats-load", 3*time.Minute, "waiting: stop loading NATS after this time")
	flags.DurationVar(&p.probe, "probe", 20*time.Second, "waiting: duration of each series of 100 jobs/s")
	flags.IntVar(&p.troupeSizes.burst, "burst", 1_000_000, "burst: number of records on Troupe")
	flags.IntVar(&p.natsSizes.burst, "nats-burst", 200_000, "burst: number of records on NATS")
	flags.IntVar(&p.rounds, "rounds", 3, "burst: number of rounds")
	flags.DurationVar(&p.lead, "lead", 15*time.Second, "time to load before the first record is due; raised if short")
	if err := flags.Parse(arguments); err != nil {
		return p, err
	}
	switch {
	case flags.NArg() > 0:
		return p, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case min(p.records, p.rounds, p.troupeSizes.waiting, p.troupeSizes.burst,
		p.natsSizes.waiting, p.natsSizes.burst) < 1:
		return p, errors.New("numbers of records and rounds must be positive")
	case min(p.spread, p.lead, p.probe, p.natsLoad) < time.Second:
		return p, errors.New("durations must be at least 1s")
	}
	if p.rows, err = choose("-rows", *rows, "lateness", "waiting", "burst"); err != nil {
		return p, err
	}
	p.systems, err = choose("-systems", *systems, "troupe", "nats")
	return p, err
}

// choose returns those of all that a comma-separated list names.
func choose(flag, list string, all ...string) ([]string, error) {
	if list == "all" {
		return all, nil
	}
	names := strings.Split(list, ",")
	for _, name := range names {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("%s accepts all, or some of %s, but not %q", flag, strings.Join(all, ", "), name)
		}
	}
	return slices.DeleteFunc(all, func(name string) bool { return !slices.Contains(names, name) }), nil
}

// Run measures the rows on one system after the other. A row that fails does not stop the others.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	p, err := parsePlan(arguments)
	if err != nil {
		return err
	}
	if p.directory, err = rig.ResultsDirectory(p.directory); err != nil {
		return err
	}
	r := report{Arguments: arguments, Systems: map[string]map[string]*outcome{}}
	if r.Environment, err = rig.DescribeMachine(p.directory, out); err != nil {
		return err
	}
	var problems []error
	for _, name := range p.systems {
		r.Systems[name] = map[string]*outcome{}
		problems = append(problems, p.measure(ctx, name, r.Systems[name], out))
	}
	fmt.Fprintln(out)
	return errors.Join(append(problems, rig.WriteJSON(p.directory, "scheduled.json", r), r.write(out, p.systems))...)
}

func (p *plan) measure(ctx context.Context, name string, outcomes map[string]*outcome, out io.Writer) (err error) {
	r := &run{plan: p, cluster: &rig.Cluster{Directory: filepath.Join(p.directory, name)}}
	if name == "nats" {
		r.system, r.sizes, r.loadLimit = &jetStream{binary: p.nats, cluster: r.cluster}, p.natsSizes, p.natsLoad
	} else {
		t := &troupe{plan: p, cluster: r.cluster}
		if err := t.startClients(ctx); err != nil {
			return err
		}
		defer t.worker.Kill()
		r.system, r.sizes = t, p.troupeSizes
		if err := r.onNewCluster(ctx, r.warmWorker); err != nil {
			return fmt.Errorf("warm up the JVM: %w", err)
		}
	}
	rows := map[string]func(context.Context) error{"lateness": r.lateness, "waiting": r.waiting, "burst": r.burst}
	for _, row := range p.rows {
		if ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		fmt.Fprintf(out, "measuring %s on %s", row, name)
		began, machine := time.Now(), bench.Watch()
		r.outcome = &outcome{Figures: map[string][]float64{}}
		if problem := rows[row](ctx); problem != nil {
			r.Problem, err = problem.Error(), errors.Join(err, fmt.Errorf("%s on %s: %w", row, name, problem))
		}
		r.Machine, outcomes[row] = machine(), r.outcome
		fmt.Fprintf(out, " (%.0f s, %v)\n", time.Since(began).Seconds(), r.Machine)
	}
	return err
}
