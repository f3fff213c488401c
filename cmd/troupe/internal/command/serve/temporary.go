package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/broker"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/task"
)

// serveTemporary runs a broker for a test. It ignores the environment and configuration files, which may
// name a real cluster or its data.
func serveTemporary(c *cobra.Command, s *cli.Session, flags *settingFlags, advertiseFile string) (err error) {
	ctx, stop := whileParentRuns(c.Context(), os.Getppid())
	defer stop()
	if c.Flags().Changed("config") {
		return terminal.Usagef("--temporary cannot be used with --config; give settings as flags or with --set")
	}
	// A second signal must not skip the cleanup: timeout(1) signals both its child and the process group.
	repeated := make(chan os.Signal, 1)
	signal.Notify(repeated, cli.StopSignals()...)
	defer signal.Stop(repeated)
	directory, err := os.MkdirTemp("", "troupe-temporary-")
	if err != nil {
		return fmt.Errorf("cannot create a temporary directory: %w; set TMPDIR to a writable directory", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(directory)) }()
	sources := temporaryDefaults(directory)
	effective, err := flags.loadOver(c, sources)
	if err != nil {
		return err
	}
	if err := checkTemporary(&effective.Config); err != nil {
		return err
	}
	if advertiseFile != "" {
		if effective.Kafka.Advertise != "" {
			return terminal.Usagef("--%s cannot be used with --kafka-advertise", advertiseFileFlag)
		}
		address, err := awaitAddress(ctx, advertiseFile)
		if err != nil {
			return err
		}
		sources.Flags = append(sources.Flags,
			config.Assignment{Name: "kafka.advertise", Value: address, From: "flag --" + advertiseFileFlag})
		if effective, err = flags.loadOver(c, sources); err != nil {
			return err
		}
	}
	effective.Temporary = true
	return broker.ServeAndNotify(ctx, effective, s.Problems, func(a broker.Addresses) error {
		return json.NewEncoder(s.Out).Encode(struct {
			broker.Addresses
			Data string `json:"data"`
			PID  int    `json:"pid"`
		}{a, effective.Data.Directory, os.Getpid()})
	})
}

func temporaryDefaults(directory string) (sources config.Sources) {
	set := func(name, value string) {
		sources.Flags = append(sources.Flags, config.Assignment{Name: name, Value: value, From: "flag --temporary"})
	}
	for _, listener := range []string{"gateway", "kafka", "registry", "http", "peer", "gossip"} {
		set(listener+".address", "127.0.0.1:0")
	}
	set("cluster.advertise", "127.0.0.1") // where a container's published ports are
	set("data.directory", directory)
	set("log.level", "warn")
	set("serve.sizing_memory", config.SmallSizingMemory)
	return sources
}

func checkTemporary(c *config.Config) error {
	if len(c.Cluster.Seeds()) > 0 {
		return terminal.Usagef("--temporary cannot be used with --join, because the cluster would lose this broker's " +
			"replicas; for a local cluster, use `troupe dev`")
	}
	addresses := []string{c.Gateway.Address, c.Registry.Address, c.HTTP.Address, c.REST.Address}
	for _, l := range c.Kafka.All() {
		addresses = append(addresses, l.Address)
	}
	for _, address := range addresses {
		host, _, err := net.SplitHostPort(address)
		if err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback() && !c.Gateway.Insecure {
			return terminal.Usagef("%s is not a loopback address; add --insecure to give full access to every client "+
				"that can reach it", address)
		}
	}
	return nil
}

// whileParentRuns returns a context that ends when the parent process exits. It polls, because Linux
// sends its parent-death signal already when the thread that started this process ends.
func whileParentRuns(ctx context.Context, parent int) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for task.Sleep(ctx, 100*time.Millisecond) == nil {
			if os.Getppid() != parent {
				cancel()
			}
		}
	}()
	return ctx, cancel
}
