package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/internal/manual"
	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// The exit codes; `troupe --help` documents them.
const (
	exitOK         = 0
	exitFailed     = 1
	exitUsage      = 2
	exitKeyMissing = 3
	exitKeyDeleted = 4
	exitUnhealthy  = 10
	exitIncomplete = 11
)

// exitUnread is the exit code that a shell reports for a process killed by SIGPIPE: 128 plus the
// signal's number. Commands detect a closed pipe themselves, because on a quiet topic the next
// write may never come.
const exitUnread = 128 + 13

// exitError is a result with its own exit code. It is printed without advice.
type exitError struct {
	code    int
	message string
}

// Error returns the message.
func (e *exitError) Error() string { return e.message }

// exitf returns an *ExitError with a formatted message.
func exitf(code int, format string, values ...any) error {
	return &exitError{code: code, message: fmt.Sprintf(format, values...)}
}

func main() { os.Exit(run(untilSignalled(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }

// untilSignalled returns a context that the first signal cancels. The command then stops
// gracefully: a broker drains, a consumer stops. A second signal kills the process.
func untilSignalled() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals()...)
	context.AfterFunc(ctx, stop)
	return ctx
}

// stopSignals returns the signals that stop a command.
func stopSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it, so that the command outlives its terminal
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, arguments []string, in io.Reader, out, problems io.Writer) int {
	s := &session{Session: terminal.Session{In: in, Out: out, Problems: problems}, prompt: login.Ask}
	root := rootCommand(s)
	root.SetArgs(arguments)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(problems)
	rejectUnknownShells(root)
	command, err := root.ExecuteContextC(ctx)
	var usage *terminal.UsageError
	var exit *exitError
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, terminal.ErrUnread):
		return exitUnread
	case !s.started || errors.As(err, &usage):
		fmt.Fprintf(problems, "troupe: %s\nSee `%s --help`.\n", usageText(err), command.CommandPath())
		return exitUsage
	case errors.As(err, new(*backup.DamageError)):
		fmt.Fprintf(problems, "troupe: %v\n", err)
		return exitUnhealthy
	case errors.As(err, new(*migrate.LossError)):
		fmt.Fprintf(problems, "troupe: %v\n", err)
		return exitIncomplete
	case errors.As(err, &exit):
		fmt.Fprintf(problems, "troupe: %v\n", err)
		return exit.code
	default:
		fmt.Fprintf(problems, "troupe: %v\n", explain(err, s.broker))
		return exitFailed
	}
}

// usageText rewords a parsing error. The libraries' texts have several lines, or name Go's functions.
func usageText(err error) string {
	text := err.Error()
	if i := strings.Index(text, ": strconv."); i >= 0 {
		text = text[:i] + ": must be a number"
	}
	if what, near, found := strings.Cut(text, "\n\nDid you mean this?\n"); found {
		_, typed, _ := strings.Cut(what, `"`)
		typed, _, _ = strings.Cut(typed, `"`)
		text = what + didYouMean(typed, strings.Fields(near))
	}
	return text
}

// didYouMean suggests the commands that start with typed, or else those with a similar spelling.
func didYouMean(typed string, near []string) string {
	if len(near) == 0 {
		return ""
	}
	longer := func(name string) bool { return strings.HasPrefix(name, typed) }
	if slices.ContainsFunc(near, longer) {
		near = slices.DeleteFunc(near, func(name string) bool { return !longer(name) })
	}
	return "; did you mean " + strings.Join(near, " or ") + "?"
}

// session is what the commands of one run share.
type session struct {
	terminal.Session
	broker string       // comma-separated host:port addresses
	named  func() bool  // whether the command line or the environment sets broker
	login  login.Flags  // the flags that name the user
	prompt login.Prompt // asks for a password; nil disables prompting
	user   *login.Login // nil until it is needed
	// started is set once the command line has been parsed. Earlier errors are usage errors.
	started bool
}

func rootCommand(s *session) *cobra.Command {
	root := &cobra.Command{
		Use:   "troupe",
		Short: "Run and manage Troupe, a Kafka-compatible distributed commit log",
		Long: `Troupe is a distributed commit log that stores records in ordered, durable topic partitions.
It works with Kafka clients.

Commands connect to the broker given by --broker HOST:PORT[,HOST:PORT...] or $TROUPE_BROKER. If the broker
requires authentication, use --user, --login FILE, or --secret-file with the cluster secret.

Exit codes: 0 success, 1 failure, 2 usage error, 10 unhealthy. See ` + "`troupe help exit-codes`" + `.`,
		Example: `  troupe serve    # start a broker on 127.0.0.1:9642 with data in ./troupe-data
  troupe topic create hello --partitions 3
  echo "a first record" | troupe produce hello
  troupe consume hello --until end`,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if s.Output != "table" && s.Output != "json" {
				return fmt.Errorf("invalid value %q for --output: must be table or json", s.Output)
			}
			s.started = true
			return nil
		},
	}
	root.SetFlagErrorFunc(nearFlag)
	addVersionFlag(root, s)
	broker := os.Getenv("TROUPE_BROKER")
	if broker == "" {
		broker = client.DefaultBroker
	}
	root.PersistentFlags().StringVar(&s.broker, "broker", broker,
		"comma-separated broker addresses (HOST:PORT), tried in turn (environment: TROUPE_BROKER)")
	s.named = func() bool { return root.PersistentFlags().Changed("broker") || os.Getenv("TROUPE_BROKER") != "" }
	s.login.Register(root.PersistentFlags())
	root.PersistentFlags().StringVar(&s.Output, "output", "table", "output format: table or json")
	root.AddCommand(serveCommand(s), devCommand(s), topicCommand(s), produceCommand(s), consumeCommand(s), groupCommand(s), clusterCommand(s), partitionCommand(s), logCommand(s), configCommand(s), secretCommand(s), certCommand(s),
		demoCommand(s), benchCommand(s), versionCommand(s), manual.Command("troupe"), exitCodesTopic())
	root.AddCommand(initCommand(s), userCommand(s), aclCommand(s), backupCommand(s), restoreCommand(s),
		transactionCommand(s), queueCommand(s), migrateCommand(s), schemaCommand(s), quotaCommand(s), tierCommand(s))
	return root
}

// nearFlag adds a hint to the error for an unknown flag: the equivalent of Kafka's flag of that
// name, or flags with a similar spelling, by cobra's rule for commands.
func nearFlag(c *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	if hint := kafkaHint(c, unknown.GetSpecifiedName()); hint != "" {
		return fmt.Errorf("%w; %s", err, hint)
	}
	flags := cobra.Command{SuggestionsMinimumDistance: 2}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		flags.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
	})
	near := flags.SuggestionsFor(unknown.GetSpecifiedName())
	if len(near) == 0 {
		return err
	}
	return fmt.Errorf("%w; did you mean --%s?", err, strings.Join(near, " or --"))
}

// exitCodesTopic returns a help topic, which cannot be run.
func exitCodesTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "exit-codes",
		Short: "Exit codes and their meanings",
		Long: `Every command exits with one of these codes:

  0   Success.
  1   Failure. Standard error shows the cause and the next step. The command may have partly completed.
  2   Invalid command line or configuration. Nothing was attempted.
  3   The topic has no record with the requested key (topic get).
  4   The key was deleted: its newest record is a tombstone (topic get).
  10  The cluster is reachable but unhealthy, or did not become healthy in time (cluster status).
      Replicas differ or could not be compared (cluster verify). A log on disk is damaged (log verify).
      A file of a backup is missing or corrupt (backup verify, backup list, backup prune, restore).
      An object of a tiered topic is missing or corrupt (tier verify), or a partition still has a
      problem (tier repair, clean and takeover).
  11  The backup is incomplete: it can be restored, but it lacks acknowledged records (backup, backup verify).
      The target of a migration lacks records of the source, or has other ones (migrate).

After SIGTERM or SIGINT, a broker exits 0 if it shuts down cleanly. It exits 1 if the shutdown timed out and it had
to close client connections or logs by force. Commands that are normally stopped with Ctrl-C, such as consume and
dev, exit 0 when interrupted. Other commands exit 1 when interrupted. A second signal kills the process immediately.

If the output pipe is closed (for example, by head), a command that only prints output exits silently with status
141.`,
	}
}

// noun returns a command that only groups subcommands. Without one it prints its help.
func noun(use, short string, verbs ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{
		Use:                        use,
		Short:                      short,
		Args:                       onlyVerbs,
		RunE:                       showHelp,
		SuggestionsMinimumDistance: 2,
	}
	group.AddCommand(verbs...)
	return group
}

// onlyVerbs rejects an unknown subcommand.
func onlyVerbs(c *cobra.Command, arguments []string) error {
	if len(arguments) == 0 {
		return nil
	}
	return fmt.Errorf("unknown command %q for %q%s", arguments[0], c.CommandPath(), didYouMean(arguments[0], c.SuggestionsFor(arguments[0])))
}

func showHelp(c *cobra.Command, _ []string) error { return c.Help() }
