package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"troupe/cmd/internal/launch"
)

// options holds the command-line flags.
type options struct {
	dirs         directories
	system       string
	binary       string
	scenarios    []scenario
	applications []application
	clients      []client
	record       bool
	table        bool
	timeout      time.Duration
	metadataAge  time.Duration
	port         int
	logDir       string
	out          io.Writer
	direct       bool

	proxied, single, racks bool // These are not flags: a scenario sets them.
}

func main() {
	o, err := parseFlags(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = run(ctx, o)
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "interop:", err)
		os.Exit(1)
	}
}

func parseFlags(args []string) (options, error) {
	o := options{dirs: directories{"."}, out: os.Stdout}
	flags := flag.NewFlagSet("interop", flag.ContinueOnError)
	flags.StringVar(&o.system, "system", "troupe", "the brokers to run: troupe or kafka")
	flags.StringVar(&o.binary, "troupe", "bin/troupe", "the Troupe binary")
	scenarioNames := flags.String("scenarios", "", "comma-separated scenarios (default all; with -clients, those in the table)")
	clientNames := flags.String("clients", "", "comma-separated clients (default all)")
	flags.BoolVar(&o.record, "record", false, "store the verdicts in cmd/dev/interop/results and update COMPATIBILITY.md")
	flags.BoolVar(&o.table, "table", false, "run nothing; rewrite the table in COMPATIBILITY.md from the stored verdicts")
	flags.DurationVar(&o.timeout, "timeout", 2*time.Minute,
		"how long a client may take for one step before it counts as stalled")
	flags.DurationVar(&o.metadataAge, "metadata-age", 5*time.Second,
		"the clients' metadata refresh interval in scenarios that change a topic; 0 keeps their defaults")
	flags.BoolVar(&o.direct, "direct", false, "run franz-etl without proxies, so that a killed broker refuses connections")
	flags.IntVar(&o.port, "port", 25500, "the lowest loopback port to use")
	flags.StringVar(&o.logDir, "logs", "", "the directory for logs and data (default bin/interop/logs/SYSTEM)")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	switch {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case o.system != "troupe" && o.system != "kafka":
		return o, fmt.Errorf("invalid value %q for -system: must be troupe or kafka", o.system)
	case o.logDir == "":
		o.logDir = o.dirs.installed("logs/" + o.system)
	}
	var names []string
	for _, sc := range scenarios {
		names = append(names, sc.name)
	}
	if *scenarioNames != "" || *clientNames == "" {
		for _, a := range applications {
			names = append(names, a.name)
		}
	}
	names, scenarioErr := selectByName(names, *scenarioNames, func(name string) string { return name })
	o.scenarios = slices.DeleteFunc(slices.Clone(scenarios), func(s scenario) bool { return !slices.Contains(names, s.name) })
	o.applications = slices.DeleteFunc(slices.Clone(applications), func(a application) bool {
		return !slices.Contains(names, a.name)
	})
	var clientErr error
	o.clients, clientErr = selectByName(clients, *clientNames, func(c client) string { return c.name })
	if o.system == "troupe" { // It treats acks=1 like acks=all.
		o.clients = slices.Clone(o.clients)
		for i := range o.clients {
			o.clients[i].defaults.durable = true
		}
	}
	return o, errors.Join(scenarioErr, clientErr)
}

// selectByName returns the items that a comma-separated list names, or all for an empty list.
func selectByName[T any](all []T, list string, name func(T) string) ([]T, error) {
	if list == "" {
		return all, nil
	}
	var known []string
	for _, item := range all {
		known = append(known, name(item))
	}
	wanted := strings.Split(list, ",")
	for _, w := range wanted {
		if !slices.Contains(known, w) {
			return nil, fmt.Errorf("unknown name %q: must be one of %s", w, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !slices.Contains(wanted, name(item)) }), nil
}

// run runs the selected scenarios. It fails if Troupe fails a cell that Kafka passes, if an
// application fails, or if a scenario cannot be completed.
func run(ctx context.Context, o options) error {
	if o.table {
		return updateManual(o.dirs)
	}
	var sys system = newTroupeSystem(o.binary)
	if o.system == "kafka" {
		sys = newKafkaSystem(o.dirs.installed("kafka-" + launch.KafkaVersion))
	}
	var failures []error
	for _, sc := range o.scenarios {
		o := o
		o.clients = slices.DeleteFunc(slices.Clone(o.clients), func(c client) bool { return !sc.applies(o.system, c) })
		if len(o.clients) == 0 {
			continue
		}
		outcomes, err := runTrial(ctx, o, sys, sc)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("scenario %s did not complete: %w", sc.name, err))
			outcomes = slices.Repeat([]outcome{{detail: "not run"}}, len(o.clients))
		}
		failures = append(failures, report(o, sc, outcomes))
	}
	for _, a := range o.applications {
		failures = append(failures, a.check(ctx, o, sys))
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if o.record {
		failures = append(failures, updateManual(o.dirs))
	}
	return errors.Join(failures...)
}

func (o options) printOutcome(scenario string, c client, got outcome) {
	fmt.Fprintf(o.out, "%-16s %-20s %-15s %s\n", scenario, c.name, got.verdict, got.detail)
}

// report prints a scenario's outcomes, records them if requested, and returns the regressions.
func report(o options, sc scenario, outcomes []outcome) error {
	kafka, kafkaErr := loadResults(o.dirs, "kafka")
	recorded, err := loadResults(o.dirs, o.system)
	if err := errors.Join(kafkaErr, err); err != nil {
		return err
	}
	var failures []error
	for i, c := range o.clients {
		got := outcomes[i]
		o.printOutcome(sc.name, c, got)
		recorded[c.title()][sc.name] = got.verdict
		switch {
		case o.system != "troupe" || got.verdict == "" || got.verdict == pass:
		case got.verdict == restartNeeded && slices.Contains(c.restartsIn, sc.name):
			fmt.Fprintf(o.out, "CLIENT FAULT: %s: %s in scenario %s, as documented\n", c.name, got.verdict, sc.name)
		case isRegression(got.verdict, kafka[c.title()][sc.name]):
			failures = append(failures, fmt.Errorf("%s %s in scenario %s: %s", c.name, got.verdict, sc.name, got.detail))
		default:
			fmt.Fprintf(o.out, "CLIENT FAULT: %s: %s in scenario %s, as on Kafka\n", c.name, got.verdict, sc.name)
		}
	}
	if o.record {
		failures = append(failures, recorded.save(o.dirs, o.system))
	}
	return errors.Join(failures...)
}
