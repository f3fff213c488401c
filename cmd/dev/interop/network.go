package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/simulation/testenv"
)

// ownNetworkVariable is set for a runner that is alone in a network namespace. Only that runner may
// change the routing rules.
const ownNetworkVariable = "INTEROP_OWN_NETWORK"

func inOwnNetwork() bool { return os.Getenv(ownNetworkVariable) != "" }

// networkSetup brings loopback up, and makes room for rules before the one that delivers locally.
const networkSetup = "ip link set lo up && ip rule add pref 100 lookup local && ip rule del pref 0"

// inNewNetwork returns a command that runs a program in a new network namespace.
func inNewNetwork(ctx context.Context, argv ...string) *exec.Cmd {
	args := []string{"--user", "--map-root-user", "--net", "sh", "-c", networkSetup + ` && exec "$@"`, "sh"}
	cmd := exec.CommandContext(ctx, "unshare", append(args, argv...)...)
	cmd.Env = append(os.Environ(), ownNetworkVariable+"=1")
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, time.Minute
	return cmd
}

// rerunInOwnNetwork runs one scenario with the same flags in a network namespace. It does nothing and
// returns false if this is that run, or if the system allows no namespace.
func rerunInOwnNetwork(ctx context.Context, o options, scenario string) (bool, error) {
	for _, program := range []string{"unshare", "ip"} {
		if _, err := exec.LookPath(program); err != nil && testenv.Strict() {
			return true, fmt.Errorf("scenario %s: %w", scenario, err)
		}
	}
	self, err := os.Executable()
	if inOwnNetwork() || err != nil || inNewNetwork(ctx, "true").Run() != nil {
		return false, nil
	}
	argv := append(append([]string{self}, os.Args[1:]...), "-scenarios", scenario, "-record=false")
	cmd := inNewNetwork(ctx, argv...)
	cmd.Stdout, cmd.Stderr = o.out, os.Stderr
	if err := cmd.Run(); err != nil {
		return true, fmt.Errorf("scenario %s: %w", scenario, err)
	}
	return true, nil
}

// blockPorts drops all packets from and to the ports of some addresses, until heal is called.
func blockPorts(addresses ...string) (heal func() error, err error) {
	if !inOwnNetwork() {
		return nil, errors.New("ports can be blocked only in the runner's own network namespace")
	}
	change := func(verb string) (err error) {
		for _, address := range addresses {
			_, port, _ := net.SplitHostPort(address) // ip rejects an empty port.
			for _, side := range []string{"sport", "dport"} {
				rule := fmt.Sprintf("rule %s pref 10 %s %s blackhole", verb, side, port)
				err = errors.Join(err, launch.Run(exec.Command("ip", strings.Fields(rule)...)))
			}
		}
		return err
	}
	return func() error { return change("del") }, change("add")
}
