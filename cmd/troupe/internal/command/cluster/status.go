package cluster

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
)

// clusterStatus prints a cluster's status, and returns an error if it has problems.
// Having fewer brokers than wanted is a problem, and so is each string in more.
func clusterStatus(s *cli.Session, out io.Writer, cluster *protocol.DescribeClusterResponse, wanted int, more ...string) error {
	h := health.Assess(cluster)
	h.Want(wanted)
	h.Problems, h.Healthy = append(h.Problems, more...), h.Healthy && len(more) == 0
	var err error
	if s.Output == "json" {
		err = display.WriteJSON(out, h)
	} else {
		err = h.Print(s.Hints(out), s.Rows())
	}
	if err == nil && !h.Healthy {
		text := "the cluster is not healthy: " + display.Plural(int64(len(h.Problems)), "problem")
		if cause := h.Cause(); cause != "" {
			text = cause + ": " + text
		}
		return cli.Exitf(cli.ExitUnhealthy, "%s", text)
	}
	return err
}

// statusFlags holds the flags of cluster status.
type statusFlags struct {
	watch, untilHealthy bool
	interval, timeout   time.Duration
	brokers             int // how many must be up
}

func clusterStatusCommand(s *cli.Session) *cobra.Command {
	var flags statusFlags
	command := &cobra.Command{
		Use:   "status",
		Short: "Show cluster health and broker status",
		Long: `Show the brokers and list the cluster's problems, such as full disks or brokers that are down. A
partition is a problem if it is damaged, stopped, restarting or without a leader. Exits with status
10 if there are problems. Transactions that have been open for 30 s or more are shown as notices.
So are demoted brokers. A broken link between two brokers is a problem.

The output shows the cluster as seen by the broker that you connect to. The UPDATED column shows the
age of each broker's last status report. An old report counts as a problem, even if the broker is
alive.

In a rolling restart, use --exit-when-healthy after starting each broker. Exit status 0 means that
there are no problems and that all replicas are in sync, including the catalog's. You can then stop the
next broker. The command retries if no broker responds yet. For a new cluster, pass --brokers N so that
the command waits for all N brokers to join. Problems of tiered storage do not delay a restart, so with
this flag they are shown as notices, except for a required takeover of the bucket.`,
		Example: `  troupe cluster status --output json
  troupe cluster status --exit-when-healthy --brokers 3
  troupe cluster status --watch
  troupe cluster status --exit-when-healthy --timeout 30s`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if flags.brokers < 0 {
				return terminal.Usagef("invalid value %d for --brokers: must not be negative", flags.brokers)
			}
			if flags.interval <= 0 {
				return terminal.Usagef("invalid value %v for --interval: must be positive", flags.interval)
			}
			if flags.watch || flags.untilHealthy {
				return watchCluster(c.Context(), s, flags)
			}
			return showCluster(c.Context(), s, s.Out, flags.brokers)
		},
	}
	s.AllFlag(command)
	f := command.Flags()
	f.BoolVar(&flags.watch, "watch", false, "refresh until interrupted")
	f.BoolVar(&flags.untilHealthy, "exit-when-healthy", false, "poll until the cluster is healthy, then exit 0")
	f.IntVar(&flags.brokers, "brokers", 0,
		"number of brokers that must be up for the cluster to be healthy; 0 means all known brokers")
	f.DurationVar(&flags.interval, "interval", 2*time.Second, "polling interval for --watch and --exit-when-healthy")
	f.DurationVar(&flags.timeout, "timeout", 0,
		"with --exit-when-healthy, give up after this time and exit with status 10; 0 means no limit")
	return command
}

// showCluster prints the cluster once. It returns an error if the cluster has problems,
// or fewer brokers than wanted.
func showCluster(ctx context.Context, s *cli.Session, out io.Writer, wanted int) error {
	return s.WithClient(ctx, func(broker *client.Client) error {
		cluster, err := broker.DescribeCluster(ctx)
		if err != nil {
			return err
		}
		cluster.Notices = append(cluster.Notices, view.TransactionNotices(ctx, broker, time.Now())...)
		cluster.Notices = append(cluster.Notices, view.MirrorNotices(ctx, broker)...)
		return clusterStatus(s, out, cluster, wanted)
	})
}

// watchCluster prints the cluster repeatedly.
func watchCluster(ctx context.Context, s *cli.Session, flags statusFlags) error {
	deadline := ctx
	if flags.timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, flags.timeout)
		defer cancel()
		deadline = limited
	}
	check := func(ctx context.Context, out io.Writer, wanted int) error { return showCluster(ctx, s, out, wanted) }
	if flags.untilHealthy {
		check = (&restartGate{session: s, began: time.Now()}).check
	}
	show := func(ctx context.Context, out io.Writer) error { return check(ctx, out, flags.brokers) }
	changesOnly := flags.untilHealthy && s.Output == "table" && !terminal.IsTerminal(s.Out)
	err := s.Repeat(deadline, flags.interval, changesOnly, show, func(err error) bool { return err == nil && flags.untilHealthy })
	switch {
	case deadline.Err() == nil || err == nil:
		return err
	case ctx.Err() != nil && flags.untilHealthy:
		return ctx.Err()
	case ctx.Err() != nil:
		return nil // an interrupt is the normal end of --watch
	}
	return cli.Exitf(cli.ExitUnhealthy,
		"the cluster at %s is not healthy after %v; run `troupe cluster status` for details", s.Broker, flags.timeout)
}
