package catalog

import (
	"strings"

	"troupe/partitions/id"
)

// KafkaEndpoint is one broker's listener of some name.
type KafkaEndpoint struct {
	Node id.Node
	Listener
	Machine string // see KafkaSetup
	// PerBroker is the listener's addressing mode, with AddressingAuto resolved.
	PerBroker bool
}

// KafkaEndpoints returns the listeners with a name, one for each broker that is not gone, ascending
// by node. Port is 0 for a broker that has no such listener.
func (s *State) KafkaEndpoints(name string) []KafkaEndpoint {
	var all []KafkaEndpoint
	auto := s.autoPerBroker(name)
	for _, n := range s.NodeIDs() {
		if node := s.Nodes[n]; node.State != Gone {
			all = append(all, AdvertiseKafka{Advertise{n, node.Kafka}, s.Kafka.Setups[n]}.endpoint(name, auto))
		}
	}
	return all
}

// KafkaEndpoint returns a broker's listener with a name according to its own configuration, which
// may be newer than the catalog's copy.
func (s *State) KafkaEndpoint(name string, own AdvertiseKafka) KafkaEndpoint {
	return own.endpoint(name, s.autoPerBroker(name))
}

// autoPerBroker resolves AddressingAuto. Named listeners did not exist before KafkaParity, so they
// have no older mode to keep.
func (s *State) autoPerBroker(name string) bool {
	return name != "" || s.Kafka.PerBroker || s.Level < KafkaParity && s.allOptedIn()
}

func (c AdvertiseKafka) endpoint(name string, auto bool) KafkaEndpoint {
	mode := c.Setup.Addressing
	e := KafkaEndpoint{Node: c.Node, Machine: c.Setup.Machine}
	e.PerBroker = mode == AddressingPerBroker || mode == AddressingAuto && auto
	if name == "" {
		e.Listener = c.Kafka
	}
	for _, l := range c.Setup.Named {
		if l.Name == name {
			e.Listener = l.Listener
		}
	}
	return e
}

// Lists reports whether a client of e may be sent to other. The relation is symmetric.
//
// Addresses that the operator advertised are trusted. Otherwise a loopback address is given only to
// clients that came in over loopback on the same machine. A broker in single-address mode is never
// listed, because a client that asked it for metadata would forget all other brokers.
func (e KafkaEndpoint) Lists(other KafkaEndpoint) bool {
	switch {
	case !e.PerBroker || !other.PerBroker || e.Port == 0 || other.Port == 0 || e.SameAddress(other):
		return false
	case e.Advertised && other.Advertised, !e.Loopback() && !other.Loopback():
		return true
	}
	return e.Loopback() && other.Loopback() && sameMachine(e.Machine, other.Machine)
}

// SameAddress reports whether two endpoints have the same host and port.
func (e KafkaEndpoint) SameAddress(other KafkaEndpoint) bool {
	return e.Host == other.Host && e.Port == other.Port
}

// Loopback reports whether the address means the client's own machine.
func (e KafkaEndpoint) Loopback() bool { return loopbackHost(e.Host) }

// sameMachine compares gossip hosts. A broker that gossips on loopback has only local peers.
func sameMachine(a, b string) bool {
	return a != "" && b != "" && (a == b || loopbackHost(a) || loopbackHost(b))
}

// loopbackHost expects IP addresses in canonical form.
func loopbackHost(host string) bool {
	return host == "localhost" || host == "::1" || strings.HasPrefix(host, "127.") && strings.Trim(host, "0123456789.") == ""
}
