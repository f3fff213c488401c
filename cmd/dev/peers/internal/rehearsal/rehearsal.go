package rehearsal

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/accesslog"
	"troupe/gateway/tools/task"
)

// rehearsal is a migration from Kafka to three Troupe brokers. Both sides have TLS, SCRAM
// and ACLs, and Kafka's own tools and clients judge the result.
type rehearsal struct {
	*rig.Secured // the directory, the troupe binary and the target's addresses
	out          io.Writer
	began        time.Time
	jars         string
	python       string
	lines        []accesslog.Line
	killFor      time.Duration

	kafkaNodes int
	kafkas     rig.Cluster // its seeds are listeners without TLS, for the super user
	cluster    rig.Cluster
	source     side
	target     side
}

// Run runs the stages of a rehearsal. Each stage migrates topics of its own.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	flags := flag.NewFlagSet("peers rehearse", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars and Python packages")
	results := flags.String("out", "", "directory for logs (default: a new temporary directory, kept on failure)")
	selected := flags.String("stages", "records,streams,streams-group,verify", "comma-separated stages, or drill")
	killFor := flags.Duration("kill-for", 30*time.Second, "how long to keep killing `migrate run` and brokers")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	r := &rehearsal{Secured: &rig.Secured{Password: `a "quoted" horse\`}, out: out, began: time.Now(), killFor: *killFor}
	stages := map[string]func(context.Context) error{
		"records": r.moveRecords, "verify": r.tamper, "drill": r.drill,
		"streams":       countsStage{r, "visits", "classic"}.moveStreams,
		"streams-group": countsStage{r, "visits-group", "streams"}.moveStreams,
	}
	names := strings.Split(*selected, ",")
	if i := slices.IndexFunc(names, func(name string) bool { return stages[name] == nil }); i >= 0 {
		return fmt.Errorf("unknown stage %q: must be records, streams, streams-group, verify or drill", names[i])
	}
	if r.kafkaNodes = 1; *selected == "drill" {
		r.kafkaNodes = 3
	} else if slices.Contains(names, "drill") {
		return errors.New("the stage drill must run alone, because it destroys both clusters")
	}
	if r.Directory, err = rig.ResultsDirectory(*results); err != nil {
		return err
	}
	if r.Troupe, err = filepath.Abs(*troupe); err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, r.close()); err != nil {
			err = fmt.Errorf("%w\nlogs are in %s", err, r.Directory)
		} else if *results == "" {
			err = os.RemoveAll(r.Directory)
		}
	}()
	if err := r.open(ctx, *cache); err != nil {
		return err
	}
	for _, name := range names {
		r.logf("stage %s", name)
		if failed := stages[name](ctx); failed != nil {
			r.logf("FAILED: %v", failed)
			err = errors.Join(err, fmt.Errorf("stage %s failed", name))
		}
	}
	return err
}

func (r *rehearsal) logf(format string, values ...any) {
	fmt.Fprintf(r.out, "%4.0fs %s\n", time.Since(r.began).Seconds(), fmt.Sprintf(format, values...))
}

func (r *rehearsal) open(ctx context.Context, cache string) (err error) {
	if r.lines, err = accesslog.Lines(); err != nil {
		return err
	}
	if r.jars, err = (&rig.Kafka{Cache: cache}).Fetch(ctx); err != nil {
		return err
	}
	if r.python, err = r.InstallPython(ctx, cache); err != nil {
		return err
	}
	if err := r.startSource(ctx); err != nil {
		return fmt.Errorf("start Kafka: %w", err)
	}
	if err := r.startTarget(ctx, migrator, application); err != nil {
		return fmt.Errorf("start Troupe: %w", err)
	}
	return nil
}

func (r *rehearsal) close() error {
	return errors.Join(r.cluster.Close(), r.kafkas.Close())
}

// migrateArguments returns the command line of `troupe migrate`, for some topics.
func (r *rehearsal) migrateArguments(topics []string, arguments ...string) []string {
	return slices.Concat([]string{"migrate"}, arguments, []string{
		"--from", r.source.javaFile(migrator), "--topic", strings.Join(topics, ","),
		"--broker", r.Gateway, "--secret-file", r.File(rig.SecretFile),
	})
}

// migrate runs a `troupe migrate` command to its end, and returns its output.
func (r *rehearsal) migrate(ctx context.Context, topics []string, arguments ...string) (string, error) {
	output, err := r.Run(ctx, "", r.Troupe, r.migrateArguments(topics, arguments...)...)
	if strings.Contains(output, "horse") {
		return output, errors.New("troupe migrate printed the password")
	}
	return output, err
}

// follow starts `troupe migrate run`.
func (r *rehearsal) follow(topics []string) (*launch.Process, error) {
	return launch.Start(exec.Command(r.Troupe, r.migrateArguments(topics, "run")...), r.File(topics[0]+"-run.log"))
}

// eventually calls check until it succeeds, and returns its last error after a timeout.
func eventually(ctx context.Context, timeout time.Duration, check func() error) error {
	for deadline := time.Now().Add(timeout); ; {
		err := check()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		if err := idle(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
}

func idle(ctx context.Context, d time.Duration) error {
	return task.Sleep(ctx, d)
}

// inOrder runs steps until one fails.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}
