package kafka

import (
	"fmt"
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// brokerOn configures a broker on a machine. A host that ends in "!" is advertised; "" is no listener.
func brokerOn(machine, host string, port uint16, named ...catalog.NamedListener) catalog.AdvertiseKafka {
	host, explicit := strings.CutSuffix(host, "!")
	return catalog.AdvertiseKafka{
		Advertise: catalog.Advertise{Kafka: catalog.Listener{Host: host, Port: port, Advertised: explicit}},
		Setup:     catalog.KafkaSetup{Machine: machine, Named: named},
	}
}

func withMode(mode catalog.Addressing, b catalog.AdvertiseKafka) catalog.AdvertiseKafka {
	b.Setup.Addressing = mode
	return b
}

// Nodes 6, 7 and 8 have the numbers 0, 1 and 2. Node 7 is this broker.
func TestBrokersThatClientsAreGiven(t *testing.T) {
	type brokers = [3]catalog.AdvertiseKafka
	const lo = "127.0.0.1"
	a, b, c := brokerOn("a", "a", 1), brokerOn("b", "b", 1), brokerOn("c", "c", 1)
	out := func(port uint16) catalog.NamedListener {
		return catalog.NamedListener{Name: "out", Listener: catalog.Listener{Host: "localhost", Port: port, Advertised: true}}
	}
	compose := brokers{brokerOn("a", "a", 1, out(11)), brokerOn("b", "b", 1, out(12)), c}
	local := brokers{brokerOn("m", lo, 1), brokerOn("m", lo, 2), brokerOn(lo, "localhost!", 3)}
	perBroker, single := catalog.AddressingPerBroker, catalog.AddressingSingle
	for name, test := range map[string]struct {
		brokers  brokers
		upgraded bool
		listener string
		down     id.Node
		want     string
	}{
		"listener hosts":            {brokers: brokers{a, b, c}, want: "0=a:1 1=b:1 2=c:1"},
		"one down":                  {brokers: brokers{a, b, c}, down: 6, want: "1=b:1 2=c:1"},
		"loopback on one machine":   {brokers: local, want: "0=127.0.0.1:1 1=127.0.0.1:2 2=localhost:3"},
		"loopback, three machines":  {brokers: brokers{brokerOn("a", lo, 1), brokerOn("b", lo, 2), brokerOn("c", lo, 2)}, want: "single 0=127.0.0.1:2"},
		"another on loopback":       {brokers: brokers{brokerOn("a", lo, 1), b, c}, want: "1=b:1 2=c:1"},
		"this one on loopback":      {brokers: brokers{a, brokerOn("b", lo, 1), c}, want: "single 0=127.0.0.1:1"},
		"another without listener":  {brokers: brokers{a, b, brokerOn("c", "", 0)}, want: "0=a:1 1=b:1"},
		"another in single mode":    {brokers: brokers{withMode(single, a), b, c}, want: "1=b:1 2=c:1"},
		"this one in single mode":   {brokers: brokers{a, withMode(single, b), c}, want: "single 0=b:1"},
		"two others at one address": {brokers: brokers{a, b, brokerOn("c", "a!", 1)}, want: "0=a:1 1=b:1"},
		"another at this address":   {brokers: brokers{brokerOn("a", "b!", 1), b, c}, want: "1=b:1 2=c:1"},
		"last peer is down":         {brokers: brokers{a, b, brokerOn("c", "", 0)}, down: 6, want: "1=b:1"},
		"load balancer":             {brokers: brokers{brokerOn("a", "lb!", 1), brokerOn("b", "lb!", 1), brokerOn("c", "lb!", 1)}, want: "single 0=lb:1"},
		"default listener of two":   {brokers: compose, want: "0=a:1 1=b:1 2=c:1"},
		"named listener":            {brokers: compose, listener: "out", want: "0=localhost:11 1=localhost:12"},
		"upgraded":                  {brokers: brokers{a, b, c}, upgraded: true, want: "single 0=b:1"},
		"upgraded, named listener":  {brokers: compose, upgraded: true, listener: "out", want: "0=localhost:11 1=localhost:12"},
		"upgraded, two switched":    {brokers: brokers{withMode(perBroker, a), withMode(perBroker, b), c}, upgraded: true, want: "0=a:1 1=b:1"},
	} {
		cluster := &numbered{machine: catalog.NewStateMachine(), down: test.down}
		cluster.apply(t, catalog.Bootstrap{Cluster: 1, Node: 6})
		if test.upgraded {
			cluster.apply(t, catalog.Raise{Level: catalog.Access})
		}
		cluster.apply(t, catalog.Raise{Level: catalog.MinLevel})
		for n := range id.Node(3) {
			cluster.apply(t, catalog.Enlist{Node: 6 + n, Level: catalog.MinLevel})
		}
		for i, command := range test.brokers {
			command.Node = id.Node(6 + i)
			cluster.apply(t, command)
		}
		own := test.brokers[1]
		view := Advertised{Here: own.Kafka, Setup: own.Setup, Listener: test.listener}.Look(cluster)
		var got []string
		if view.numbers == nil {
			got = append(got, "single")
		}
		for _, b := range view.Brokers {
			got = append(got, fmt.Sprintf("%d=%s:%d", b.Number, b.Host, b.Port))
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: got %v, want [%s]", name, got, test.want)
		}
	}
}
