package catalog

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// Addressing is how a broker presents the cluster to Kafka clients. It is stored: never change a value.
type Addressing uint8

// The addressing modes.
const (
	AddressingAuto      Addressing = 0 // follow the cluster: see KafkaState.PerBroker
	AddressingPerBroker Addressing = 1 // list every broker at its own address
	AddressingSingle    Addressing = 2 // list one broker, this one, which forwards every request
)

// Limits on the named Kafka listeners of one broker.
const (
	MaxNamedListeners    = 8
	MaxListenerNameBytes = 32
)

// NamedListener is a Kafka listener other than the default one, whose name is "". A client that
// connects to it is given the addresses of the other brokers' listeners with the same name.
type NamedListener struct {
	Name string
	Listener
}

// KafkaSetup is a broker's Kafka configuration, apart from the default listener in Node.Kafka.
type KafkaSetup struct {
	Addressing Addressing
	// Machine is the broker's gossip host, or "" if that is unknown. It shows whether two loopback
	// listeners are on the same machine.
	Machine string
	Named   []NamedListener // ascending by name
}

// Equal reports whether two setups are the same.
func (k KafkaSetup) Equal(other KafkaSetup) bool {
	return k.Addressing == other.Addressing && k.Machine == other.Machine && slices.Equal(k.Named, other.Named)
}

// KafkaState is what the catalog stores about Kafka listeners from KafkaParity on.
type KafkaState struct {
	// PerBroker is what AddressingAuto means. It is true in a cluster created at KafkaParity or later.
	// In an older one it becomes true once every broker has opted in. It never becomes false again,
	// so one misconfigured broker cannot switch the others.
	PerBroker bool
	// Setups has no entry for a node that is gone or has not reported one, and is nil when empty.
	// States share the map: it is replaced, never modified.
	Setups map[id.Node]KafkaSetup
}

// AdvertiseKafka is a command that replaces all that is known about a broker's Kafka listeners.
// From KafkaParity on, each broker proposes it for itself instead of Advertise.
type AdvertiseKafka struct {
	Advertise
	Setup KafkaSetup
}

func (c AdvertiseKafka) apply(next *State) (Result, error) {
	if _, err := c.Advertise.apply(next); err != nil {
		return Result{}, err
	}
	if !c.Setup.valid() {
		return Result{}, fmt.Errorf("invalid Kafka listeners for broker %v: %w", c.Node, ErrInvalidCommand)
	}
	setups := map[id.Node]KafkaSetup{}
	maps.Copy(setups, next.Kafka.Setups)
	setups[c.Node] = c.Setup
	next.Kafka.Setups = setups
	next.latchPerBroker()
	return Result{}, nil
}

func (k KafkaSetup) valid() bool {
	previous := ""
	for _, l := range k.Named {
		if l.Name <= previous || !ValidListenerName(l.Name) || l.Host == "" || len(l.Host) > maxHostBytes || l.Port == 0 {
			return false
		}
		previous = l.Name
	}
	return k.Addressing <= AddressingSingle && len(k.Machine) <= maxHostBytes && len(k.Named) <= MaxNamedListeners
}

// ValidListenerName reports whether name is 1 to MaxListenerNameBytes of a-z, 0-9, '_' and '-'.
func ValidListenerName(name string) bool {
	return name != "" && len(name) <= MaxListenerNameBytes &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") == ""
}

// forgetKafkaSetup removes the setup of a node that was dismissed.
func (s *State) forgetKafkaSetup(n id.Node) {
	s.Kafka.Setups = maps.Clone(s.Kafka.Setups)
	delete(s.Kafka.Setups, n)
	if len(s.Kafka.Setups) == 0 {
		s.Kafka.Setups = nil
	}
	s.latchPerBroker()
}

// raiseKafka sets the addressing mode after a Raise from a level. A cluster is new if it skips the
// older levels before its first topic: its founder proposes Bootstrap and Raise in one batch.
func (s *State) raiseKafka(from id.Level) {
	if from == FirstLevel && s.Level >= KafkaParity && s.NextTopic == FirstUserTopic {
		s.Kafka.PerBroker = true
	}
	s.latchPerBroker()
}

// latchPerBroker makes per-broker addressing permanent once every broker has opted in.
func (s *State) latchPerBroker() {
	if s.Level >= KafkaParity && s.allOptedIn() {
		s.Kafka.PerBroker = true
	}
}

// allOptedIn reports whether every broker asks for per-broker addressing, explicitly or by
// advertising an address. Brokers that all advertise one address, a load balancer's, have not.
func (s *State) allOptedIn() bool {
	brokers, explicit, addresses := 0, false, map[Listener]bool{}
	for n, node := range s.Nodes { // any order: the result does not depend on it
		mode := s.Kafka.Setups[n].Addressing
		switch {
		case node.State == Gone:
			continue
		case mode == AddressingSingle, mode == AddressingAuto && !node.Kafka.Advertised:
			return false
		}
		brokers++
		explicit, addresses[node.Kafka] = explicit || mode == AddressingPerBroker, true
	}
	return explicit || brokers == 1 || len(addresses) > 1
}

// The byte formats are drawn in codec.go and snapshot.go.

func (AdvertiseKafka) kind() commandKind { return kindAdvertiseKafka }

func (c AdvertiseKafka) encode(b []byte) []byte { return c.Setup.encode(c.Advertise.encode(b)) }

func decodeAdvertiseKafka(r *reader) AdvertiseKafka {
	return AdvertiseKafka{Advertise{Node: id.Node(r.fixed()), Kafka: r.listener()}, decodeKafkaSetup(r)}
}

func (k KafkaSetup) encode(b []byte) []byte {
	b = appendString(append(b, byte(k.Addressing)), k.Machine)
	b = binary.AppendUvarint(b, uint64(len(k.Named)))
	for _, l := range k.Named {
		b = l.encode(appendString(b, l.Name))
	}
	return b
}

func decodeKafkaSetup(r *reader) KafkaSetup {
	k := KafkaSetup{Addressing: Addressing(r.byte()), Machine: r.string()}
	k.Named = list(r, 4, func() NamedListener { return NamedListener{r.string(), r.listener()} })
	return k
}

func (k KafkaState) encode(b []byte) []byte {
	b = binary.AppendUvarint(appendBool(b, k.PerBroker), uint64(len(k.Setups)))
	for _, n := range slices.Sorted(maps.Keys(k.Setups)) {
		b = k.Setups[n].encode(binary.LittleEndian.AppendUint64(b, uint64(n)))
	}
	return b
}

func decodeKafkaState(r *reader, nodes map[id.Node]*Node) KafkaState {
	k := KafkaState{PerBroker: r.bool()}
	var previous id.Node
	for range r.count(11) {
		n, setup := id.Node(r.fixed()), decodeKafkaSetup(r)
		if n <= previous || nodes[n] == nil || nodes[n].State == Gone || !setup.valid() {
			r.fail()
		}
		if k.Setups == nil {
			k.Setups = map[id.Node]KafkaSetup{}
		}
		previous, k.Setups[n] = n, setup
	}
	return k
}
