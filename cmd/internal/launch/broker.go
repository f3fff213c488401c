package launch

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
)

// Broker is where one broker keeps its data and listens.
type Broker struct {
	Data string
	// Kafka is the address for Kafka clients, and Advertise the one that they are given, if it differs.
	Kafka, Advertise string
	// Peer is the address for other brokers. Kafka's controller uses it.
	Peer string
	// Only Troupe uses these addresses. An empty Kafka, Native, HTTP or Registry address disables that listener.
	Native, HTTP, Gossip, Registry string
	// Rack is Troupe's --rack, or empty.
	Rack string
}

// System is a broker implementation. Its methods take all brokers of a cluster, and the index of one.
type System interface {
	// Prepare writes what a broker needs before its first start.
	Prepare(ctx context.Context, cluster []Broker, i int) error
	// Command returns the command that runs a broker.
	Command(cluster []Broker, i int) *exec.Cmd
}

// FreeAddresses returns n distinct unused loopback addresses. It takes them from firstPort upward, or
// at random if that is 0. Random ones are below the ephemeral range, where an outgoing connection
// could take the port of a broker that is not running.
func FreeAddresses(n, firstPort int) ([]string, error) {
	const maxTries = 400
	var addresses []string
	for try := 0; len(addresses) < n; try++ {
		port := 20_000 + rand.IntN(12_000)
		if firstPort != 0 {
			port = firstPort + try
		}
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			if try >= n+maxTries {
				return nil, fmt.Errorf("cannot find %d free ports: %w", n, err)
			}
			continue
		}
		defer listener.Close() // Keeping it open until the end makes the addresses distinct.
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses, nil
}
