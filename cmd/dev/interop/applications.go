package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
)

// application is a scenario with one verdict, which is not recorded in the table.
type application struct {
	name string
	// run returns a summary with the figures, or the reason why the scenario failed.
	run func(context.Context, *trial) (string, error)
	// proxied is set if the program cannot handle a refused connection. See startProxies.
	proxied bool
	// single is set if the scenario runs on one broker.
	single bool
	// racks is set if each broker has its own rack. The scenario then runs in its own network namespace.
	racks bool
	// isolated is set if the scenario runs an outside test suite. It then also has its own network namespace.
	isolated bool
	// troupeOnly is set if the scenario needs features that Kafka lacks.
	troupeOnly bool
	// prepare, if set, returns the brokers to run in place of the default ones. If the result is an
	// io.Closer, it is closed after the scenario.
	prepare func(options) (system, error)
}

var applications = []application{
	{name: "defaults", run: runWithDefaults, troupeOnly: true},
	{name: "quotas", run: runQuotas, single: true},
	{name: "epochs", run: readOldEpochs},
	{name: "compaction-tester", run: runCompactionTester},
	{name: "streams", run: classicVisits.restore},
	{name: "streams-group", run: groupVisits.restore},
	{name: "streams-group-old", run: oldGroupVisits.restore},
	{name: "streams-standby", run: queryStandbys},
	{name: "streams-static", run: restartStaticMember},
	{name: "streams-rights", run: startWithoutRights, prepare: prepareSecret, single: true, troupeOnly: true},
	{name: "streams-convert", run: convertStreams, troupeOnly: true},
	{name: "streams-tools", run: runStreamsTool, single: true},
	{name: "quix", run: restoreQuix},
	{name: "connect", run: restoreConnect},
	{name: "franz-etl", run: runFranzETL, proxied: true},
	{name: "message-copier", run: runMessageCopier},
	{name: "streams-smoke", run: classicProtocol.runSmokeTest},
	{name: "streams-smoke-group", run: streamsProtocol.runSmokeTest},
	{name: "flink", run: runFlink},
	{name: "share-franz", run: runFranzShareTests},
	{name: "share-franz-single", run: runFranzShareTests, single: true},
	{name: "share-java", run: runJavaShareTools},
	{name: "share-java-single", run: runJavaShareTools, single: true},
	{name: "share-python", run: pythonQueue.run},
	{name: "share-python-single", run: pythonQueue.run, single: true},
	{name: "share-kills", run: kafkaClientsQueue.run},
	{name: "queue-kills", run: mixedQueue.run, troupeOnly: true},
	{name: "queue-kills-ordered", run: orderedQueue.run, troupeOnly: true},
	{name: "schemas", run: runSerializers, troupeOnly: true},
	{name: "racks", run: readInRack, proxied: true, racks: true, troupeOnly: true},
	{name: "oidc", run: runOIDC, prepare: prepareOIDC, troupeOnly: true},
	{name: "tiered", run: readTiered, prepare: prepareTiered, troupeOnly: true},
	{name: "queue-held", run: holdOneRecord, troupeOnly: true},
	{name: "keys-eventsourcing", run: runEventSourcing, prepare: prepareREST, isolated: true, troupeOnly: true},
	{name: "keys-producers", run: runKeyedProducers, prepare: prepareREST, troupeOnly: true},
}

// check runs the scenario on a new cluster and prints its verdict.
func (a application) check(ctx context.Context, o options, sys system) error {
	if a.troupeOnly && o.system != "troupe" {
		fmt.Fprintf(o.out, "%-35s %-14s %s\n", a.name, "not run", "it needs features that only Troupe has")
		return nil
	}
	if a.racks || a.isolated {
		if done, err := rerunInOwnNetwork(ctx, o, a.name); done {
			return err
		}
	}
	if a.prepare != nil {
		var err error
		if sys, err = a.prepare(o); err != nil {
			return fmt.Errorf("scenario %s: %w", a.name, err)
		}
		if closer, ok := sys.(io.Closer); ok {
			defer closer.Close()
		}
	}
	var summary string
	o.proxied, o.single = a.proxied && (!o.direct || a.racks), a.single
	o.racks = a.racks
	err := withTrial(ctx, o, sys, a.name, func(t *trial) (err error) {
		summary, err = a.run(ctx, t)
		return err
	})
	if err != nil {
		fmt.Fprintf(o.out, "%-35s %-14s %v\n", a.name, "fails", err)
		return fmt.Errorf("scenario %s: %w", a.name, err)
	}
	fmt.Fprintf(o.out, "%-35s %-14s %s\n", a.name, pass, summary)
	return nil
}

// program is a running application. Its standard output goes to a file.
type program struct {
	*launch.Process
	stdin            io.Writer
	outFile, logFile string
}

// startProgram starts a main class from the jars of an artifact, such as "tools" for kafka-tools.
func (t *trial) startProgram(name, artifact, class string, args ...string) (*program, error) {
	return t.startCommand(name, t.javaCommand(artifact+"-"+launch.KafkaVersion, class, args...))
}

// javaCommand returns the command for a main class from the jars in a directory of bin/interop.
func (t *trial) javaCommand(dir, class string, args ...string) *exec.Cmd {
	argv := jvm(t.dirs.installed(dir), class, args...)
	return exec.Command(argv[0], slices.Insert(argv[1:], 0, "-Djava.io.tmpdir="+t.cluster.layout.dir)...)
}

// startCommand starts a program. Its output and its log are files that begin with name.
func (t *trial) startCommand(name string, cmd *exec.Cmd) (*program, error) {
	p := &program{outFile: t.file(name + ".out"), logFile: t.file(name + ".log")}
	out, err := os.Create(p.outFile)
	if err != nil {
		return nil, err
	}
	defer out.Close() // The child has its own descriptor.
	cmd.Stdout = out
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if p.Process, err = launch.Start(cmd, p.logFile); err != nil {
		return nil, err
	}
	t.stops = append(t.stops, p.Kill)
	return p, nil
}

// output returns what the program has printed so far.
func (p *program) output() string {
	text, _ := os.ReadFile(p.outFile) // Callers report the lines that they miss.
	return string(text)
}

// log returns what the program has logged so far.
func (p *program) log() string {
	text, _ := os.ReadFile(p.logFile) // Callers report the lines that they miss.
	return string(text)
}

// awaitOutput waits until the program has printed text.
func (p *program) awaitOutput(ctx context.Context, timeout time.Duration, text string) error {
	return p.await(ctx, timeout, func(context.Context) error {
		if !strings.Contains(p.output(), text) {
			return fmt.Errorf("the program has not printed %q; see %s", text, p.logFile)
		}
		return nil
	})
}

// await polls until condition returns nil. It fails at once if the program exits.
func (p *program) await(ctx context.Context, timeout time.Duration, condition func(context.Context) error) error {
	err := retry(ctx, timeout, func(ctx context.Context) error {
		if !p.Running() {
			return nil
		}
		return condition(ctx)
	})
	if err == nil && !p.Running() {
		return fmt.Errorf("the program ended with %v; see %s", p.Cmd.ProcessState, p.logFile)
	}
	return err
}

// wait waits for the program to exit.
func (p *program) wait(ctx context.Context, timeout time.Duration) error {
	return retry(ctx, timeout, func(context.Context) error {
		if p.Running() {
			return fmt.Errorf("the program has not exited; see %s", p.logFile)
		}
		return nil
	})
}

// succeed waits for the program to exit with status 0.
func (p *program) succeed(ctx context.Context, timeout time.Duration) error {
	if err := p.wait(ctx, timeout); err != nil {
		return err
	}
	if !p.Cmd.ProcessState.Success() {
		return fmt.Errorf("the program ended with %v; see %s and %s", p.Cmd.ProcessState, p.outFile, p.logFile)
	}
	return nil
}

// writeProperties writes a Java properties file. Each prefix adds quickCompaction with that prefix.
func writeProperties(path string, properties map[string]string, prefixes ...string) error {
	properties = maps.Clone(properties)
	for _, prefix := range prefixes {
		for name, value := range quickCompaction {
			if name != "cleanup.policy" { // The application must choose the policy itself.
				properties[prefix+name] = value
			}
		}
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		fmt.Fprintf(&b, "%s=%s\n", name, properties[name])
	}
	return os.WriteFile(path, []byte(b.String()), 0o644)
}

// compareTables returns an error that names a key on which two tables differ.
func compareTables(got, want map[string]int) error {
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got))) {
		g, found := got[key]
		if w, wanted := want[key]; g != w || found != wanted {
			return fmt.Errorf("key %s has value %d (present: %t), want %d (present: %t)", key, g, found, w, wanted)
		}
	}
	return nil
}
