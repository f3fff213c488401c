package real

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// network connects the brokers. With namespaces, each has its own network, bridged to the others
// and to this process, and any link can be cut. Without them, all use loopback and no link can be
// cut.
type network struct {
	namespaces bool
	why        string // why there are no namespaces
	prefix     string // of namespaces and links
	subnet     string // the first three numbers of the addresses
}

// site is a broker's place in the network.
type site struct {
	namespace string // "" without namespaces
	address   string
}

// gatewayPort is the first port of a broker with its own address. Each move adds basePorts.
const gatewayPort, basePorts = 9642, 10

// unusedMAC is an unused MAC address. Frames sent to it are silently lost.
const unusedMAC = "02:00:00:00:00:01"

// openNetwork creates a network for n brokers, with namespaces if they are wanted and permitted.
func openNetwork(n int, wanted bool) *network {
	pid := os.Getpid()
	w := &network{prefix: fmt.Sprintf("tr%d", pid), subnet: fmt.Sprintf("10.%d.%d", 64+pid/256%128, pid%256)}
	if !wanted {
		w.why = "disabled"
		return w
	}
	if err := w.build(n); err != nil {
		w.close(n)
		w.why = err.Error()
		return w
	}
	w.namespaces = true
	return w
}

// sweepNetworks removes the networks that killed runs have left.
func sweepNetworks() {
	listed, err := exec.Command("ip", "netns", "list").Output()
	if err != nil {
		return // without ip there is nothing to remove
	}
	for line := range strings.Lines(string(listed)) {
		var pid, place int
		if n, _ := fmt.Sscanf(line, "tr%d-%d", &pid, &place); n != 2 || running(pid) {
			continue
		}
		_ = ip(fmt.Sprintf("netns del tr%d-%d", pid, place))
		_ = ip(fmt.Sprintf("link del tr%db", pid)) // fails for all but the run's first namespace
	}
}

func (w *network) build(n int) error {
	bridge := w.prefix + "b"
	lines := []string{
		"link add " + bridge + " type bridge", "addr add " + w.bridgeAddress() + "/24 dev " + bridge, "link set " + bridge + " up",
	}
	for i := range n {
		s := w.namespace(i)
		link := fmt.Sprintf("%sv%d", w.prefix, i)
		lines = append(lines, "netns add "+s, "link add "+link+" type veth peer name eth0 netns "+s,
			"link set "+link+" master "+bridge, "link set "+link+" up",
			fmt.Sprintf("-n %s addr add %s.%d/24 dev eth0", s, w.subnet, i+1), "-n "+s+" link set eth0 up", "-n "+s+" link set lo up")
	}
	for _, line := range lines {
		if err := ip(line); err != nil {
			return err
		}
	}
	return nil
}

// close removes the network.
func (w *network) close(n int) {
	if w.why == "disabled" {
		return
	}
	for i := range n {
		// The kernel removes a namespace later, when the next run may already need the link's name.
		_ = ip(fmt.Sprintf("link del %sv%d", w.prefix, i))
		_ = ip("netns del " + w.namespace(i)) // it may not exist
	}
	_ = ip("link del " + w.prefix + "b")
}

func ip(line string) error {
	output, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %s: %w: %s", line, err, strings.TrimSpace(string(output)))
	}
	return nil
}

// bridgeAddress returns the address at which brokers in namespaces reach this process.
func (w *network) bridgeAddress() string { return w.subnet + ".254" }

func (w *network) namespace(i int) string { return fmt.Sprintf("%s-%d", w.prefix, i) }

// site returns the place of broker i.
func (w *network) site(i int) site {
	if !w.namespaces {
		return site{address: "127.0.0.1"}
	}
	return site{namespace: w.namespace(i), address: w.subnet + "." + strconv.Itoa(i+1)}
}

// within wraps a command line so that it runs in the site's namespace.
func (s site) within(line []string) []string {
	if s.namespace == "" {
		return line
	}
	return append([]string{"ip", "netns", "exec", s.namespace}, line...)
}

// addresses returns the client, peer and gossip addresses of a broker at this site. The ports
// differ after each move.
func (s site) addresses(moves int) (gateway, peer, gossip string, err error) {
	if s.namespace != "" {
		at := func(n int) string { return net.JoinHostPort(s.address, strconv.Itoa(gatewayPort+moves*basePorts+n)) }
		return at(0), at(1), at(2), nil
	}
	free := make([]string, 3)
	for i := range free {
		l, err := listenFree(s.address)
		if err != nil {
			return "", "", "", err
		}
		defer l.Close() // closed together at the end, so that the ports are distinct
		free[i] = l.Addr().String()
	}
	return free[0], free[1], free[2], nil
}

// cut starts dropping everything that one broker sends to another.
func (w *network) cut(from, to site) error {
	return ip(fmt.Sprintf("-n %s neigh replace %s lladdr %s dev eth0 nud permanent", from.namespace, to.address, unusedMAC))
}

// heal undoes a cut.
func (w *network) heal(from, to site) error {
	return ip(fmt.Sprintf("-n %s neigh del %s dev eth0", from.namespace, to.address))
}
