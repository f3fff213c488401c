package launch

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Troupe runs Troupe with its default settings, except for Flags and Env.
type Troupe struct {
	Binary     string
	Flags, Env []string
}

// Prepare checks that the binary exists. A broker creates its own data directory, unless it founds a
// cluster alone with a secret.
func (t Troupe) Prepare(ctx context.Context, cluster []Broker, i int) error {
	if _, err := os.Stat(t.Binary); err != nil || len(cluster) > 1 || !slices.Contains(t.Flags, "--secret-file") {
		return err
	}
	if output, err := exec.CommandContext(ctx, t.Binary, "init", cluster[i].Data).CombinedOutput(); err != nil {
		return fmt.Errorf("troupe init: %w: %s", err, output)
	}
	return nil
}

// Command implements System.
func (t Troupe) Command(cluster []Broker, i int) *exec.Cmd {
	cmd := exec.Command(t.Binary, append(Arguments(cluster, i), t.Flags...)...)
	// These disable the listeners that have no flag. Releases below feature level 9 reject a variable
	// that they do not know, so for those use only Arguments.
	cmd.Env = append(append(os.Environ(), "TROUPE_KAFKA_ADDRESS=", "TROUPE_REGISTRY_ADDRESS="), t.Env...)
	return cmd
}

// ParentVariable is the environment variable that gives a broker its parent's process ID. The broker
// stops when that process has exited, also on systems where Attributes cannot arrange that.
const ParentVariable = "_TROUPE_PARENT"

// ClusterStopSignal stops a broker that has ParentVariable, and tells it that the others stop too.
const ClusterStopSignal = syscall.SIGUSR1

// Arguments returns the command line of one of a cluster's brokers, without the program.
func Arguments(cluster []Broker, i int) []string {
	b := cluster[i]
	args := []string{"serve", "--data", b.Data, "--gateway", b.Native, "--peer", b.Peer, "--gossip", b.Gossip, "--http", b.HTTP}
	for _, flag := range [][]string{
		{"--kafka", b.Kafka}, {"--kafka-advertise", b.Advertise}, {"--registry", b.Registry}, {"--rack", b.Rack},
	} {
		if flag[1] != "" {
			args = append(args, flag...)
		}
	}
	if len(cluster) > 1 {
		var seeds []string
		for _, b := range cluster {
			seeds = append(seeds, b.Gossip)
		}
		args = append(args, "--join", strings.Join(seeds, ","), "--bootstrap-expect", strconv.Itoa(len(cluster)))
	}
	return args
}
