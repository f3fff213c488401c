package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/simulation"
	"troupe/simulation/serve"
	"troupe/simulation/timeline"
)

const serveDescription = `Serve a simulated cluster on Kafka ports of 127.0.0.1, in real time, and test programs in any
language against it. It injects the faults of a seed or a scenario, heals them, waits for the
consumer groups to catch up, and prints a verdict. The same seed gives the same faults, but the
timing of the programs differs from run to run.

Each command finds the brokers in $KAFKA_BOOTSTRAP_SERVERS, and its own name in
$TROUPE_SIM_PROCESS. COMMAND is named app. A crash kills its process group with SIGKILL, and a stop
sends SIGTERM 10 s before that. It is restarted after both, and after an exit with a status other
than 0. Without any command, serve prints its address and waits for clients that you start yourself.

To find lost and duplicated records, print a line to standard output after the work on each record
and before its commit, and flush it:

  processed TOPIC PARTITION OFFSET [GROUP]

Exit codes: 0 all checks passed, 1 a check or a command failed or the run was interrupted, 2 invalid
command line.`

const serveExamples = `  troupe-sim serve --topic orders:3 --job 'shop=python3 shop.py' -- python3 billing.py
  troupe-sim serve --seed 3 --faults 2m --instances 2 --html run.html -- ./worker
  troupe-sim serve --scenario crash.txt --exactly-once -- java -jar copier.jar
  troupe-sim serve --port 9092                   # for clients that you start yourself`

const (
	// mainProcess is the name of the command after "--".
	mainProcess = "app"
	// scenarioTail is how long faults last after a scenario's last line, unless --faults is set.
	scenarioTail = 5 * time.Second
)

// serveFlags are the flags of the serve command.
type serveFlags struct {
	config                 serve.Config
	seed                   uint64
	scenario, html         string
	topics, services, jobs []string
	instances              int
	trace                  bool
}

func serveCommand() *cobra.Command {
	var f serveFlags
	c := &cobra.Command{
		Use:     "serve [flags] [-- COMMAND [ARGUMENT...]]",
		Short:   "Test programs in any language against a simulated cluster, in real time",
		Long:    serveDescription,
		Example: serveExamples,
		RunE:    f.run,
	}
	set := c.Flags()
	set.SetInterspersed(false) // the flags after COMMAND are its own
	set.Uint64Var(&f.seed, "seed", 1, "the seed of the faults; overrides the scenario's")
	set.DurationVar(&f.config.Faults, "faults", time.Minute, "how long to inject faults; a scenario with timed lines sets its own default")
	set.StringVar(&f.scenario, "scenario", "", "a `FILE` with the brokers and topics, and optionally with the faults; \"list\" prints the syntax")
	set.StringArrayVar(&f.topics, "topic", nil, "create the topic `NAME[:PARTITIONS]` on three brokers; repeatable")
	set.IntVar(&f.instances, "instances", 1, "run COMMAND as this many processes, named app-1, app-2 and so on")
	set.StringArrayVar(&f.services, "service", nil, "also run `NAME=SCRIPT` in sh, with crashes and restarts; repeatable")
	set.StringArrayVar(&f.jobs, "job", nil, "also run `NAME=SCRIPT` in sh once, without crashes, and require exit status 0; repeatable")
	set.IntVar(&f.config.Port, "port", 0, "the first of consecutive ports, one for each broker and process (default: any free ports)")
	set.DurationVar(&f.config.Timeout, "timeout", 2*time.Minute, "how long to wait for the first connection, for jobs to finish, and for groups to catch up")
	set.BoolVar(&f.config.ExactlyOnce, "exactly-once", false, "fail if a record is processed or appended twice")
	set.StringSliceVar(&f.config.Forbid, "forbid", nil, "fail on any finding of these `CHECKS`")
	set.StringSliceVar(&f.config.Allow, "allow", nil, "only note the findings of these `CHECKS`")
	set.StringVar(&f.html, "html", "", "write the timeline to this `FILE`")
	set.BoolVar(&f.trace, "trace", false, "print all events, not only the faults")
	for _, name := range []string{"forbid", "allow"} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(serve.Checks(), cobra.ShellCompDirectiveNoFileComp))
	}
	return c
}

func (f *serveFlags) run(c *cobra.Command, arguments []string) error {
	if f.scenario == list {
		printer{out: c.OutOrStdout()}.scenario()
		return nil
	}
	if err := cmp.Or(f.readScenario(c), f.readCommands(c, arguments), f.checkHTML()); err != nil {
		return asUsageError(err)
	}
	out := &lockedWriter{out: c.OutOrStdout()}
	p, config := printer{out: out}, f.config
	config.Output = out
	config.Listening = func(process, bootstrap string) {
		p.verbatim("bootstrap", fmt.Sprintf("%s (for %s)", bootstrap, process))
	}
	options := timeline.Options{Text: out, Keep: f.html != ""}
	if !f.trace {
		options.Text = progressWriter{out}
		options.Filter, _ = timeline.ParseFilter("step scenario -log")
	}
	config.Recorder = timeline.NewRecorder(options)

	// With SIGPIPE among these, a closed output ends the run as Ctrl-C does.
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	result, err := serve.Run(ctx, config)
	if errors.Is(err, serve.ErrInvalid) {
		return asUsageError(err)
	} else if err != nil {
		return err
	}
	f.printVerdict(p, result)
	if f.html != "" {
		page := timeline.Page{
			Title: fmt.Sprintf("troupe-sim serve, seed %d", result.Scenario.Seed), Scenario: result.Scenario.String(),
			Replay: serveCommandLine(c, arguments), Note: "real time: a rerun has the same faults, but not the same history",
		}
		if err := config.Recorder.WriteFile(f.html, page); err != nil {
			return err
		}
		p.verbatim("timeline", f.html)
	}
	if result.Check != "" || result.Interrupted {
		return errReported
	}
	return nil
}

// readScenario sets the scenario from a file or from --topic, and the default of --faults.
func (f *serveFlags) readScenario(c *cobra.Command) (err error) {
	name, text := "--topic", "brokers 3\n"
	for _, topic := range f.topics {
		topicName, count, hasCount := strings.Cut(topic, ":")
		n, err := strconv.ParseUint(count, 10, 31)
		if topicName == "" || strings.ContainsAny(topicName, " \t\r\n#") || hasCount && (err != nil || n == 0) {
			return fmt.Errorf("invalid value %q for --topic: must be NAME or NAME:PARTITIONS, such as orders:3", topic)
		}
		text += fmt.Sprintf("topic %s partitions %d\n", topicName, max(n, 1))
		if _, err := simulation.ParseHostedScenario(name, text); err != nil {
			// The position and the syntax of a scenario line mean nothing here.
			_, reason, _ := strings.Cut(err.Error(), ": ")
			reason, _, _ = strings.Cut(reason, " (usage: ")
			return fmt.Errorf("invalid value %q for --topic: %s", topic, reason)
		}
	}
	if f.scenario != "" {
		if len(f.topics) > 0 {
			return errors.New("--topic cannot be used with --scenario: add a line such as \"topic orders partitions 3\" to the file")
		}
		name = f.scenario
		if text, err = readScenarioFile(name); err != nil {
			return err
		}
	}
	s, err := simulation.ParseHostedScenario(name, text)
	if err != nil {
		return err
	}
	if f.config.Scenario = s; c.Flags().Changed("seed") {
		s.Seed = f.seed
	}
	if steps := s.Steps(); len(steps) > 0 && !c.Flags().Changed("faults") {
		f.config.Faults = min(scenarioLength(steps), serve.MaxTime)
	}
	return nil
}

func scenarioLength(steps []simulation.Step) (length time.Duration) {
	for _, step := range steps {
		if length = max(length, step.At+scenarioTail); step.Process != nil {
			length = max(length, step.At+step.Process.For)
		}
	}
	return length
}

// readCommands sets the commands. COMMAND comes first, so that it gets the port of --port.
func (f *serveFlags) readCommands(c *cobra.Command, arguments []string) error {
	switch {
	case f.instances < 1 || f.instances > serve.MaxCommands:
		return fmt.Errorf("invalid value %d for --instances: must be from 1 to %d", f.instances, serve.MaxCommands)
	case len(arguments) == 0 && (c.ArgsLenAtDash() >= 0 || c.Flags().Changed("instances")):
		return errors.New("missing command after --")
	case len(arguments) > 0 && f.instances == 1:
		f.config.Commands = []serve.Command{{Name: mainProcess, Args: arguments}}
	case len(arguments) > 0:
		for i := range f.instances {
			f.config.Commands = append(f.config.Commands, serve.Command{Name: fmt.Sprint(mainProcess, "-", i+1), Args: arguments})
		}
	}
	for i, value := range slices.Concat(f.services, f.jobs) {
		name, script, _ := strings.Cut(value, "=")
		if strings.TrimSpace(script) == "" || strings.ContainsAny(name, " \t") {
			return fmt.Errorf("invalid value %q for --service or --job: must be NAME=SCRIPT, such as 'shop=python3 shop.py'", value)
		}
		f.config.Commands = append(f.config.Commands,
			serve.Command{Name: name, Args: []string{"/bin/sh", "-c", script}, Job: i >= len(f.services)})
	}
	return nil
}

// checkHTML rejects a mistake that would otherwise show only after the run.
func (f *serveFlags) checkHTML() error {
	if f.html == "" {
		return nil
	}
	file, err := os.Stat(f.html)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	if scenario, err := os.Stat(f.scenario); file.IsDir() || err == nil && os.SameFile(file, scenario) {
		return fmt.Errorf("--html %s: must name a file other than the scenario", f.html)
	}
	return nil
}

func (f *serveFlags) printVerdict(p printer, r *serve.Result) {
	p.line("seed", "%d", r.Scenario.Seed)
	p.line("records", "%d produced, %d processed, %d committed", r.Produced, r.Reports, r.Committed)
	switch {
	case r.Reports > 0:
		p.line("reports", "%d", r.Reports)
	case r.Check != serve.CheckCommand:
		p.line("reports", "none, so lost and duplicated work was not checked; "+
			"a command reports with \"processed TOPIC PARTITION OFFSET\" on standard output")
	}
	for _, note := range r.Notes {
		p.line("note", "%s", note)
	}
	switch {
	case r.Check != "":
		p.line("verdict", "FAILED: %s", r.Check)
		for line := range strings.Lines(r.Message) {
			p.line("", "%s", strings.TrimSpace(line))
		}
	case r.Interrupted:
		p.line("verdict", "interrupted; no check had failed so far")
	default:
		p.line("verdict", "all checks passed")
	}
	if r.Check == "lost" || r.Check == "committed-before-processed" {
		p.line("hint", "if the program buffers its output, its reports arrive late: flush after each one")
	}
}

// serveCommandLine returns a command that starts the same run.
func serveCommandLine(c *cobra.Command, arguments []string) string {
	words := []string{c.CommandPath()}
	c.Flags().Visit(func(flag *pflag.Flag) {
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			words = append(words, "--"+flag.Name+"="+shellQuote(value))
		}
	})
	if len(arguments) > 0 {
		words = append(words, "--")
	}
	for _, argument := range arguments {
		words = append(words, shellQuote(argument))
	}
	return strings.Join(words, " ")
}

// lockedWriter lets goroutines share a writer.
type lockedWriter struct {
	mu  sync.Mutex
	out io.Writer
}

// Write implements io.Writer.
func (w *lockedWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(b)
}

// progressWriter drops the lines of a trace that precede the run: the legend, and the setup with its
// negative times. Each write must have whole lines.
type progressWriter struct{ out io.Writer }

// Write implements io.Writer.
func (w progressWriter) Write(b []byte) (int, error) {
	for line := range strings.Lines(string(b)) {
		if strings.HasPrefix(line, "#") || strings.HasPrefix(strings.TrimSpace(line), "-") {
			continue
		}
		if _, err := io.WriteString(w.out, line); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
