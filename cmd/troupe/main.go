package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	_ "time/tzdata" // for containers without zone files

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/internal/manual"
	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	backupcmd "troupe/cmd/troupe/internal/command/backup"
	benchcmd "troupe/cmd/troupe/internal/command/bench"
	clientscmd "troupe/cmd/troupe/internal/command/clients"
	clustercmd "troupe/cmd/troupe/internal/command/cluster"
	democmd "troupe/cmd/troupe/internal/command/demo"
	groupcmd "troupe/cmd/troupe/internal/command/group"
	logcmd "troupe/cmd/troupe/internal/command/log"
	migratecmd "troupe/cmd/troupe/internal/command/migrate"
	queuecmd "troupe/cmd/troupe/internal/command/queue"
	quotacmd "troupe/cmd/troupe/internal/command/quota"
	recordscmd "troupe/cmd/troupe/internal/command/records"
	schemacmd "troupe/cmd/troupe/internal/command/schema"
	securitycmd "troupe/cmd/troupe/internal/command/security"
	servecmd "troupe/cmd/troupe/internal/command/serve"
	tiercmd "troupe/cmd/troupe/internal/command/tier"
	topiccmd "troupe/cmd/troupe/internal/command/topic"
	transactioncmd "troupe/cmd/troupe/internal/command/transaction"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

func main() { os.Exit(run(untilSignalled(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }

// untilSignalled returns a context that the first signal cancels. The command then stops
// gracefully: a broker drains, a consumer stops. A second signal kills the process.
func untilSignalled() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), cli.StopSignals()...)
	context.AfterFunc(ctx, stop)
	return ctx
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, arguments []string, in io.Reader, out, problems io.Writer) int {
	s := &cli.Session{Session: terminal.Session{In: in, Out: out, Problems: problems}, Prompt: login.Ask}
	root := rootCommand(s)
	root.SetArgs(arguments)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(problems)
	rejectUnknownShells(root)
	command, err := root.ExecuteContextC(ctx)
	problems = s.Hints(cli.Escaping(problems))
	var usage *terminal.UsageError
	var exit *cli.ExitError
	switch {
	case err == nil:
		return cli.ExitOK
	case errors.Is(err, terminal.ErrUnread):
		return cli.ExitUnread
	case !s.Started || errors.As(err, &usage):
		fmt.Fprintf(problems, "troupe: %s\nSee `%s --help`.\n", usageText(err), command.CommandPath())
		return cli.ExitUsage
	case errors.As(err, new(*backup.DamageError)):
		fmt.Fprintf(problems, "troupe: %v\n", err)
		return cli.ExitUnhealthy
	case errors.As(err, new(*migrate.LossError)):
		fmt.Fprintf(problems, "troupe: %v\n", err)
		return cli.ExitIncomplete
	case errors.As(err, &exit):
		fmt.Fprintf(problems, "troupe: %v\n", err)
		return exit.Code
	default:
		fmt.Fprintf(problems, "troupe: %v\n", cli.Explain(err, s.Broker))
		return cli.ExitFailed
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
		text = what + cli.DidYouMean(typed, strings.Fields(near))
	}
	return text
}

func rootCommand(s *cli.Session) *cobra.Command {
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
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if s.Output != "table" && s.Output != "json" {
				return fmt.Errorf("invalid value %q for --output: must be table or json", s.Output)
			}
			if n, err := c.Flags().GetInt32("partition"); err == nil && n < -1 {
				return fmt.Errorf("invalid value %d for --partition: must be 0 or more; omit it for all partitions", n)
			}
			if err := cli.CheckSelections(c); err != nil {
				return err
			}
			s.Started = true
			s.RememberConnection(c.Root().PersistentFlags())
			return nil
		},
	}
	root.SetFlagErrorFunc(nearFlag)
	addVersionFlag(root, s)
	broker := os.Getenv("TROUPE_BROKER")
	if broker == "" {
		broker = client.DefaultBroker
	}
	root.PersistentFlags().StringVar(&s.Broker, "broker", broker,
		"comma-separated broker addresses (HOST:PORT), tried in turn (environment: TROUPE_BROKER)")
	s.Named = func() bool { return root.PersistentFlags().Changed("broker") || os.Getenv("TROUPE_BROKER") != "" }
	s.Login.Register(root.PersistentFlags())
	root.PersistentFlags().StringVar(&s.Output, "output", "table", "output format: table or json")
	root.AddCommand(
		backupcmd.Command(s), backupcmd.RestoreCommand(s),
		benchcmd.Command(s),
		clientscmd.Command(s),
		clustercmd.Command(s), clustercmd.PartitionCommand(s),
		democmd.Command(s),
		groupcmd.Command(s),
		logcmd.Command(s),
		migratecmd.Command(s),
		queuecmd.Command(s),
		quotacmd.Command(s),
		recordscmd.ProduceCommand(s), recordscmd.ConsumeCommand(s),
		schemacmd.Command(s),
		securitycmd.UserCommand(s), securitycmd.ACLCommand(s), securitycmd.CertCommand(s), securitycmd.SecretCommand(s),
		servecmd.Command(s), servecmd.DevCommand(s), servecmd.InitCommand(s), servecmd.ConfigCommand(s),
		tiercmd.Command(s),
		topiccmd.Command(s),
		transactioncmd.Command(s),
		versionCommand(s), manual.Command("troupe"), exitCodesTopic(),
	)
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
  5   The condition on the key does not hold, and nothing was written (produce --key).
  10  The cluster is reachable but unhealthy, or did not become healthy in time (cluster status).
      Replicas differ or could not be compared (cluster verify). A log on disk is damaged (log verify).
      A file of a backup is missing or corrupt (backup verify, backup list, backup prune, restore).
      An object of a tiered topic is missing or corrupt (tier verify), or a partition still has a
      problem (tier repair, clean and takeover).
  11  The backup is incomplete: it can be restored, but it lacks acknowledged records (backup, backup verify).
      The target of a migration lacks records of the source, or has other ones (migrate).
      A reader has stopped before deleted or lost records, or at an open transaction (consume, topic get).

After SIGTERM or SIGINT, a broker exits 0 if it shuts down cleanly. It exits 1 if the shutdown timed out and it had
to close client connections or logs by force. Commands that are normally stopped with Ctrl-C, such as consume and
dev, exit 0 when interrupted. Other commands exit 1 when interrupted. A second signal kills the process immediately.

If the output pipe is closed (for example, by head), a command that only prints output exits silently with status
141.`,
	}
}

// rejectUnknownShells makes `troupe completion` fail for an unknown shell; cobra's own command
// prints its help and succeeds. That command captures the root command's output, which must
// therefore be set first.
func rejectUnknownShells(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Args, c.RunE, c.SuggestionsMinimumDistance = cli.OnlySubcommands, cli.ShowHelp, 2
		}
	}
}
