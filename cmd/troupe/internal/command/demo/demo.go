package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/accesslog"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/health"
	"troupe/partitions/id"
)

const (
	demoTopic      = "access-log"
	demoPartitions = 6
	demoBrokers    = 3
	// demoPasses is the number of times to replay the log, and demoLength how long that takes: long
	// enough to watch.
	demoPasses = 40
	demoLength = 20 * time.Second
)

// Command returns `troupe demo`.
func Command(s *cli.Session) *cobra.Command {
	var keep bool
	d := &demo{Session: s}
	command := &cobra.Command{
		Use:   "demo",
		Short: "Run a failover demo on three local brokers",
		Long: `Start three brokers in a temporary directory and replay a 10,000-line web server access log several times. The demo
produces through one broker and consumes through another. Halfway through, it sends SIGKILL to the broker that leads
the most partitions, and later restarts that broker.

The demo exits 0 only if every line was acknowledged and consumed exactly once, and lines with the same key (the
client address) arrived in order.`,
		Example: `  troupe demo
  troupe demo --keep    # leave the brokers running afterwards`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case d.passes < 1 || d.passes > 1000:
				return terminal.Usagef("invalid value %d for --passes: must be between 1 and 1000", d.passes)
			case d.length < 0 || d.length > time.Hour:
				return terminal.Usagef("invalid value %v for --length: must be between 0 (as fast as possible) and 1h",
					d.length)
			}
			return d.run(c.Context(), keep)
		},
	}
	command.Flags().BoolVar(&keep, "keep", false, "keep the brokers running until Ctrl-C and print commands to try")
	command.Flags().IntVar(&d.passes, "passes", demoPasses, "number of times to replay the log")
	command.Flags().DurationVar(&d.length, "length", demoLength,
		"minimum duration of the replay (0 runs as fast as possible)")
	return command
}

// demo is one run of the demonstration.
type demo struct {
	*cli.Session
	passes    int
	length    time.Duration
	directory string
	cluster   *local.Cluster
	nodes     []id.Node          // of the cluster's brokers, in their order; they do not change
	short     map[id.Node]string // abbreviated broker IDs
	lines     []accesslog.Line
	replay    *replay
}

func (d *demo) run(ctx context.Context, keep bool) (err error) {
	terminal.OutliveReader()
	if !keep {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		if !terminal.IsTerminal(d.Out) {
			d.Out = cancelOnClosedPipe{d.Out, cancel}
		}
	}
	if d.lines, err = accesslog.Lines(); err != nil {
		return err
	}
	if d.directory, err = os.MkdirTemp("", "troupe-demo-"); err != nil {
		return err
	}
	defer func() {
		if d.cluster != nil {
			err = errors.Join(err, d.cluster.Drain())
		}
		err = errors.Join(err, os.RemoveAll(d.directory))
	}()
	for _, step := range []func(context.Context) error{d.start, d.create, d.stream, d.report} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("demo: %w", err)
		}
	}
	if keep {
		return d.keep(ctx)
	}
	return nil
}

// cancelOnClosedPipe wraps the demo's output. If the reader exits, the demo shuts down gracefully
// and removes its data.
type cancelOnClosedPipe struct {
	io.Writer
	end func()
}

// Write prints b.
func (u cancelOnClosedPipe) Write(b []byte) (int, error) {
	n, err := u.Writer.Write(b)
	if errors.Is(err, syscall.EPIPE) {
		u.end()
	}
	return n, err
}

// title prints the heading of a stage.
func (d *demo) title(number int, text string) {
	fmt.Fprintf(d.Out, "\n%d. %s\n", number, text)
}

// fact prints one aligned line of a stage.
func (d *demo) fact(name, pattern string, values ...any) {
	fmt.Fprintln(d.Out, factLine(name, pattern, values...))
}

func factLine(name, pattern string, values ...any) string {
	return fmt.Sprintf("   %-14s %s", name, fmt.Sprintf(pattern, values...))
}

func (d *demo) start(ctx context.Context) (err error) {
	fmt.Fprintln(d.Out,
		"Troupe demo: stream an access log through three brokers, kill one, and check that no record is lost.")
	d.title(1, "Start a cluster of three brokers")
	if d.cluster, err = local.NewCluster(d.directory, demoBrokers, 0); err != nil {
		return err
	}
	began := time.Now()
	if err := d.cluster.Start(ctx); err != nil {
		return err
	}
	for _, b := range d.cluster.Brokers {
		node, err := id.ParseNode(b.Node)
		if err != nil {
			return err
		}
		d.nodes = append(d.nodes, node)
	}
	d.short = health.ShortNodes(d.nodes)
	for i, b := range d.cluster.Brokers {
		d.fact("broker "+d.short[d.nodes[i]], "process %d on %s", b.PID(), b.Gateway)
	}
	d.fact("cluster", "ready after %s", cli.DurationText(time.Since(began)))
	d.Broker = strings.Join(d.cluster.Gateways(), ",")
	d.User = &login.Login{} // a saved login would be for other brokers
	return nil
}

func (d *demo) create(ctx context.Context) error {
	d.title(2, "Create a topic")
	return d.WithClient(ctx, func(broker *client.Client) error {
		settings := map[string]string{"replicas": strconv.Itoa(demoBrokers)}
		if _, err := broker.CreateTopic(ctx, demoTopic, demoPartitions, settings); err != nil {
			return err
		}
		d.fact("topic", "%s with %d partitions, replication factor %d", demoTopic, demoPartitions, demoBrokers)
		d.fact("durability", "a record is acknowledged once a majority of its replicas have fsynced it")
		return d.cluster.Await(ctx, func(broker *client.Client) (bool, error) {
			topic, err := broker.DescribeTopic(ctx, demoTopic)
			return err == nil && local.FullyReplicated(topic), err
		})
	})
}

// stream replays the log while the broker that leads the most partitions is killed and restarted.
func (d *demo) stream(ctx context.Context) error {
	in, out := d.cluster.Brokers[0], d.cluster.Brokers[1]
	d.title(3, fmt.Sprintf("Replay the log %d times, one record per line, keyed by client address", d.passes))
	d.fact("produce", "through the broker on %s", in.Gateway)
	d.fact("consume", "through the broker on %s", out.Gateway)
	d.replay = newReplay(d)
	return d.replay.run(ctx, in.Gateway, out.Gateway)
}

// report prints the result, and returns an error if a record was lost, duplicated or reordered.
func (d *demo) report(context.Context) error {
	d.title(4, "Results")
	s := d.replay.delivery.Summary()
	for _, count := range []struct {
		name   string
		number int
	}{
		{"acknowledged", s.Acknowledged}, {"read", s.Read}, {"lost", s.Lost}, {"duplicated", s.Duplicated},
		{"out of order", s.Reordered}, {"altered", s.Altered},
	} {
		d.fact(count.name, "%9s", humanize.Comma(int64(count.number)))
	}
	d.fact("failover", "%9s  until all partitions led by the killed broker accepted writes again",
		cli.DurationText(d.replay.failover))
	switch {
	case s.Err() != nil:
		return s.Err()
	case s.Acknowledged != s.Sent:
		return fmt.Errorf("%d of %d records were not acknowledged", s.Sent-s.Acknowledged, s.Sent)
	}
	fmt.Fprintf(d.Out, "\nEvery line was consumed exactly once. Lines arrived in order for each of the %s client "+
		"addresses.\n",
		humanize.Comma(int64(s.Keys)))
	return nil
}

// keep leaves the brokers running until Ctrl-C. It restarts those that the user kills.
func (d *demo) keep(ctx context.Context) error {
	if err := d.showTips(ctx); err != nil {
		return err
	}
	gone := make(chan *local.Broker)
	watch := func(b *local.Broker) {
		exited := b.Exited // of the current process; a restart replaces it
		go func() {
			select {
			case <-exited:
			case <-ctx.Done():
				return
			}
			select {
			case gone <- b:
			case <-ctx.Done():
			}
		}()
	}
	for _, b := range d.cluster.Brokers {
		watch(b)
	}
	for {
		select {
		case <-ctx.Done():
			fmt.Fprintf(d.Out, "\nStopping the brokers and removing %s.\n", d.directory)
			return nil
		case b := <-gone:
			fmt.Fprintf(d.Out, "\nThe broker on %s exited. Restarting it with its existing data.\n", b.Gateway)
			if err := b.Start(ctx); err != nil {
				return err
			}
			d.fact("broker", "process %d on %s", b.PID(), b.Gateway)
			watch(b)
		}
	}
}

// showTips lists what to try on the brokers that are left running.
func (d *demo) showTips(ctx context.Context) error {
	var moved *protocol.DescribedPartition
	err := d.WithClient(ctx, func(broker *client.Client) error {
		topic, err := broker.DescribeTopic(ctx, demoTopic)
		if err == nil {
			moved = &topic.Partitions[0]
		}
		return err
	})
	if err != nil {
		return err
	}
	var reversed []string // the last replica becomes the preferred leader
	for _, n := range slices.Backward(moved.Replicas) {
		reversed = append(reversed, d.short[n])
	}
	victim := d.cluster.ByNode(moved.Leader.String())
	if victim == nil {
		victim = d.cluster.Brokers[0]
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, `
The brokers are still running. In another terminal:

   export TROUPE_BROKER=%[1]s
   export PATH=%[2]s:$PATH
   troupe cluster status
   troupe cluster partitions %[3]s
   troupe consume %[3]s -n 5
   troupe cluster assign %[3]s/0 --nodes %[4]s    # change the leader of partition 0
   troupe consume %[3]s --from end --format '%%p %%o %%v\n'        # then, in a third terminal with the same exports:
   echo "hello from the third terminal" | troupe produce %[3]s
   kcat -b %[7]s -C -t %[3]s -o beginning -c 5       # or any other Kafka client
   kill -9 %[5]d      # kill a broker; its partitions fail over and the demo restarts it

Press Ctrl-C to stop the brokers and remove their data in %[6]s.
`, strings.Join(d.cluster.Gateways(), ","), filepath.Dir(self), demoTopic, strings.Join(reversed, ","), victim.PID(), d.directory, d.cluster.KafkaGateways()[0])
	return nil
}
