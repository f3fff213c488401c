package serve

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"troupe/actors/remote"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

const defaultPort = 9642

// devFlags holds the flags of dev.
type devFlags struct {
	nodes, port int
	data        string
}

// DevCommand returns `troupe dev`.
func DevCommand(s *cli.Session) *cobra.Command {
	var flags devFlags
	command := &cobra.Command{
		Use:   "dev",
		Short: "Run a local development cluster",
		Long: `Start a cluster of broker processes on loopback and print commands to try. Press Ctrl-C to shut it down.

Unless --port is changed, Kafka clients can also connect to localhost:9092, the schema registry is at
localhost:8081 and the REST API at localhost:8082, if those ports are free. The brokers of a new cluster share one
secret, whose path is printed. A broker's Kafka, registry and REST ports are its native port plus 4, 5 and 6.

Data is kept in --data and reused by the next run. Remove that directory to start with an empty cluster. Each
broker writes its log messages to broker.log, next to its data directory.`,
		Example: `  troupe dev
  troupe dev --nodes 5 --port 0`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case flags.nodes < 1 || flags.nodes > local.MostBrokers:
				return terminal.Usagef("invalid value %d for --nodes: must be between 1 and %d", flags.nodes,
					local.MostBrokers)
			case flags.port < 0 || flags.port > 65535-local.MostBrokers*local.PortStep:
				return terminal.Usagef("invalid value %d for --port: must be between 0 and %d", flags.port,
					65535-local.MostBrokers*local.PortStep)
			}
			if err := checkDirectory(s, flags.data); err != nil {
				return err
			}
			return dev(c.Context(), s, flags)
		},
	}
	f := command.Flags()
	f.IntVar(&flags.nodes, "nodes", 3, "number of brokers")
	f.IntVar(&flags.port, "port", defaultPort,
		"native protocol port of the first broker; the other brokers use this port plus 10, plus 20 and so on; 0 "+
			"picks free ports")
	f.StringVar(&flags.data, "data", "./troupe-dev", "directory for the brokers' data and logs")
	return command
}

// dev runs a local cluster until the context ends.
func dev(ctx context.Context, s *cli.Session, flags devFlags) error {
	terminal.OutliveReader()
	cluster, err := local.NewCluster(flags.data, flags.nodes, flags.port)
	if err != nil {
		return err
	}
	secret, err := shareSecret(cluster, flags.data)
	if err != nil {
		return err
	}
	if len(cluster.Brokers) == 1 { // it has a secret, but no --join
		if _, err := initialize(filepath.Join(cluster.Brokers[0].Directory, "data")); err != nil {
			return err
		}
	}
	if err := addRESTPorts(cluster, flags.port); err != nil {
		return err
	}
	fmt.Fprintf(s.Problems, "starting %s in %s\n", display.Plural(int64(flags.nodes), "broker"), flags.data)
	if err := cluster.Start(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		if strings.Contains(err.Error(), syscall.EADDRINUSE.Error()) {
			err = fmt.Errorf("%w; use `troupe dev --port 0` to pick free ports", err)
		}
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	entry := openStandardPorts(ctx, s, cluster, flags)
	if err := showLocal(s, cluster, flags, entry, secret); err != nil && !errors.Is(err, syscall.EPIPE) {
		return errors.Join(err, cluster.Shutdown())
	}
	ended := make(chan *local.Broker, len(cluster.Brokers))
	for _, b := range cluster.Brokers {
		go func() {
			<-b.Exited
			ended <- b
		}()
	}
	for left := len(cluster.Brokers); left > 0; {
		select {
		case <-ctx.Done():
			fmt.Fprintln(s.Problems, "stopping")
			return cluster.Shutdown()
		case b := <-ended:
			left--
			fmt.Fprintf(s.Problems,
				"broker %s on %s exited (%v); see %s; to restart it, run this in another terminal:\n  %s\n",
				b.Node, b.Gateway, b.Outcome, filepath.Join(b.Directory, "broker.log"), b.Command())
		}
	}
	return errors.New("all brokers have exited")
}

// shareSecret gives all brokers one secret file, which it creates if necessary, and returns its path.
// Brokers that have generated their own secrets keep them, so that certificates and saved logins stay
// valid. It then returns the first broker's.
func shareSecret(cluster *local.Cluster, directory string) (string, error) {
	path := filepath.Join(directory, "secret")
	if info, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err == nil && info.Size() == 0 {
		own := filepath.Join(cluster.Brokers[0].Directory, "data", "secret")
		if _, err := os.Stat(own); err == nil {
			return own, nil
		}
		secret, err := remote.NewSecret(rand.Reader)
		if err != nil {
			return "", err
		}
		if err := os.WriteFile(path, []byte(secret+"\n"), 0o600); err != nil {
			return "", err
		}
	}
	for _, b := range cluster.Brokers {
		b.Flags = []string{"--secret-file", path}
	}
	return path, nil
}

// restPortOffset is the distance from a broker's native port to its REST port.
const restPortOffset = 6

// addRESTPorts gives each broker a port for its REST listener, which it keeps across restarts. If port, the
// first broker's native one, is 0, they are free ports.
func addRESTPorts(cluster *local.Cluster, port int) (err error) {
	for i, b := range cluster.Brokers {
		address := "127.0.0.1:" + strconv.Itoa(port+i*local.PortStep+restPortOffset)
		if port == 0 {
			if address, err = cluster.SpareAddress(); err != nil {
				return err
			}
		}
		b.Flags = append(b.Flags, "--rest", address)
	}
	return nil
}

// entryPoints are the addresses to give to clients.
type entryPoints struct{ kafka, registry, rest string }

// openStandardPorts serves the ports that clients use by default. A cluster with other ports than the
// default ones leaves them alone.
func openStandardPorts(ctx context.Context, s *cli.Session, cluster *local.Cluster, flags devFlags) entryPoints {
	open := func(clients, port string, targets []string) string {
		if flags.port != defaultPort {
			return targets[0]
		}
		if err := forward(ctx, port, targets); err != nil {
			fmt.Fprintf(s.Problems, "warning: %s clients must use %s: %v\n", clients, targets[0], err)
			return targets[0]
		}
		return "localhost:" + port
	}
	var registries, rests []string
	for _, b := range cluster.Brokers {
		registries, rests = append(registries, b.Registry), append(rests, b.REST)
	}
	return entryPoints{
		open("Kafka", "9092", cluster.KafkaGateways()), open("schema registry", "8081", registries),
		open("REST", "8082", rests),
	}
}

// showLocal prints a local cluster's addresses, and commands to try.
func showLocal(s *cli.Session, cluster *local.Cluster, flags devFlags, entry entryPoints, secret string) error {
	type shown struct {
		Node     string `json:"node"`
		Gateway  string `json:"gateway"`
		Kafka    string `json:"kafka"`
		HTTP     string `json:"http"`
		Registry string `json:"registry"`
		REST     string `json:"rest"`
		PID      int    `json:"pid"`
		Data     string `json:"data"`
		Secret   string `json:"secret_file"`
	}
	var all []shown
	var rows [][]string
	for _, b := range cluster.Brokers {
		one := shown{b.Node, b.Gateway, b.Kafka, b.HTTP, b.Registry, b.REST, b.PID(), filepath.Join(b.Directory, "data"), secret}
		all = append(all, one)
		rows = append(rows, []string{one.Node, one.Gateway, one.Kafka, "http://" + one.HTTP, strconv.Itoa(one.PID), one.Data})
	}
	if s.Output == "json" {
		return s.JSON(all)
	}
	if err := s.Table([]string{"BROKER", "NATIVE", "KAFKA", "HTTP", "PID", "DATA"}, rows); err != nil {
		return err
	}
	last := cluster.Brokers[len(cluster.Brokers)-1]
	_, err := fmt.Fprintf(s.Out, `
Kafka clients:   %s
Schema registry: http://%s
REST API:        http://%s
Cluster secret:  %s

In another terminal:
  %stroupe topic create hello --partitions 6
  seq 100000 | troupe produce hello
  troupe consume hello --until end | wc -l
  troupe cluster status --watch
  troupe cluster partitions --watch
  kcat -b %s -C -t hello -o beginning -e | wc -l       # or any other Kafka client
  kill -9 %d                       # kill a broker; the command to restart it is printed here

Press Ctrl-C to stop all brokers.
`, entry.kafka, entry.registry, entry.rest, secret, nameBrokers(flags.port, cluster.Gateways()), entry.kafka, last.PID())
	return err
}

// nameBrokers returns the shell line that points commands at these brokers. It is empty if they are
// the default, and neither the environment nor a saved login names others.
func nameBrokers(port int, gateways []string) string {
	_, err := os.Stat(login.Default())
	if port == defaultPort && os.Getenv("TROUPE_BROKER") == "" && os.Getenv("TROUPE_LOGIN") == "" && err != nil {
		return ""
	}
	return "export TROUPE_BROKER=" + strings.Join(gateways, ",") + "\n  "
}
