package idle

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"troupe/cmd/internal/launch"
)

// ownNetworkVariable is set for the process that rerunInOwnNetwork starts.
const ownNetworkVariable = "PEERS_OWN_NETWORK"

// The brokers listen on brokerHost and connect from it. This package's clients connect from
// clientHost, so a packet from brokerHost to brokerHost is between brokers.
const brokerHost, clientHost = "127.0.0.1", "127.0.0.2"

func inOwnNetwork() bool { return os.Getenv(ownNetworkVariable) != "" }

// rerunInOwnNetwork runs `peers idle` in a new network namespace.
func rerunInOwnNetwork(ctx context.Context, arguments []string, out io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	argv := []string{"--net", self, "idle"}
	if os.Geteuid() != 0 {
		argv = append([]string{"--user", "--map-root-user"}, argv...)
	}
	cmd := exec.CommandContext(ctx, "unshare", append(argv, arguments...)...)
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), ownNetworkVariable+"=1"), launch.Attributes(false)
	cmd.Stdout, cmd.Stderr = out, os.Stderr
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, time.Minute
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the run in a network namespace: %w", err)
	}
	return nil
}

// prepareNetwork brings loopback up, and adds the rule that counts the traffic between brokers.
func prepareNetwork() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			return fmt.Errorf("%s is set, but the network namespace is not new: %s is up", ownNetworkVariable, i.Name)
		}
	}
	if err := launch.Run(exec.Command("ip", "link", "set", "lo", "up")); err != nil {
		return err
	}
	return launch.Run(exec.Command("iptables", "-A", "INPUT", "-s", brokerHost, "-d", brokerHost))
}

// brokerTraffic returns the bytes of all IP packets between brokers so far.
func brokerTraffic() (bytes float64, err error) {
	rule, err := exec.Command("iptables", "-nvxL", "INPUT", "1").Output()
	if err == nil {
		var packets int64
		_, err = fmt.Sscan(string(rule), &packets, &bytes)
	}
	if err != nil {
		return 0, fmt.Errorf("read the counter of iptables: %w", err)
	}
	return bytes, nil
}

// dropInbound silently drops what the other brokers send to a broker of Troupe, until heal is called.
// Its own connections to them keep working, and so do its clients'.
func dropInbound(b launch.Broker) (heal func() error, err error) {
	// One transaction applies all rules at the same moment.
	change := func(verb string) error {
		rules := "*filter\n"
		for _, listener := range [][2]string{{"tcp", b.Peer}, {"tcp", b.Gossip}, {"udp", b.Gossip}} {
			_, port, _ := net.SplitHostPort(listener[1]) // iptables rejects an empty port
			rules += fmt.Sprintf("%s INPUT -p %s --dport %s -j DROP\n", verb, listener[0], port)
		}
		cmd := exec.Command("iptables-restore", "--noflush")
		cmd.Stdin = strings.NewReader(rules + "COMMIT\n")
		return launch.Run(cmd)
	}
	return func() error { return change("-D") }, change("-A")
}
