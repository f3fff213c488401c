package serve

import (
	"context"
	"os"
	"os/signal"
	"strconv"

	"github.com/spf13/cobra"

	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/broker"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
)

// Command returns `troupe serve`.
func Command(s *cli.Session) *cobra.Command {
	var flags settingFlags
	var temporary bool
	var advertiseFile string
	command := &cobra.Command{
		Use:   "serve",
		Short: "Run a broker",
		Long: `Run a broker. No configuration is required.

SIGINT or SIGTERM starts a graceful shutdown: the broker completes requests in progress and closes its logs.
A second signal kills it immediately. After any stop, including kill -9 or a power failure, the broker restarts
from its data directory with every record that it acknowledged with acks=all.

With --join, the broker joins the cluster of the given brokers and retries until it reaches them. Without --join, a
broker with an empty data directory starts a new cluster, which other brokers can then join. With a cluster secret,
it does so only after ` + "`troupe init`" + `, so that a disk that is not mounted cannot become a cluster without users.
A data directory can never move to another cluster.

The brokers of a cluster share a cluster secret (see ` + "`troupe secret new`" + `). Without a secret, they communicate
only over loopback. The broker reloads --secret-file when the file changes.

Local clients never need TLS. They do not need to log in until the first user is created. Remote clients must use
TLS and log in, unless --insecure is set. The broker generates its own certificate. Use the cluster secret to log in
as the first administrator.

With --temporary, the broker is for a test. It takes free ports and a new temporary directory, and prints its
addresses as one line of JSON when it is ready. When it is stopped or its parent process exits, it removes that
directory, but never one given by --data. It takes settings only from flags.

Each setting can be given in a YAML file, in the environment or on the command line. To list all settings, run
` + "`troupe config show`" + `.`,
		Example: `  troupe serve
  troupe serve --temporary
  troupe serve --data /var/lib/troupe --gateway 0.0.0.0:9642
  troupe serve --secret-file /etc/troupe/secret --join 10.0.0.5,10.0.0.6
  troupe serve --config troupe.yaml --set gateway.idle_time=5m --log-level debug`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if temporary {
				return serveTemporary(c, s, &flags, advertiseFile)
			}
			if advertiseFile != "" {
				return terminal.Usagef("--%s requires --temporary; use --kafka-advertise", advertiseFileFlag)
			}
			return serve(c, s, &flags)
		},
	}
	flags.register(command)
	command.Flags().BoolVar(&temporary, "temporary", false,
		"run a throwaway broker for a test, on free ports, and print its addresses as JSON")
	command.Flags().StringVar(&advertiseFile, advertiseFileFlag, "",
		"with --temporary, wait up to a minute for `FILE` to contain the value of --kafka-advertise")
	return command
}

func serve(c *cobra.Command, s *cli.Session, flags *settingFlags) error {
	effective, err := flags.load(c)
	if err != nil {
		return err
	}
	ctx := c.Context()
	if parent, err := strconv.Atoi(os.Getenv(launch.ParentVariable)); err == nil {
		var stop context.CancelFunc
		ctx, stop = whileClusterRuns(ctx, parent)
		defer stop()
	}
	return broker.Serve(ctx, effective, s.Problems)
}

// whileClusterRuns returns the context of a broker in a local cluster. It ends when the parent exits or
// sends launch.ClusterStopSignal.
func whileClusterRuns(ctx context.Context, parent int) (context.Context, context.CancelFunc) {
	ctx, stop := whileParentRuns(ctx, parent)
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, launch.ClusterStopSignal)
	go func() {
		defer signal.Stop(signals)
		select {
		case <-signals:
		case <-ctx.Done():
		}
		cancel(broker.ErrClusterStop) // an earlier cause stays
	}()
	return ctx, stop
}
