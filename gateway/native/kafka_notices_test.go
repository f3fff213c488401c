package native

import (
	"strings"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestKafkaNotices(t *testing.T) {
	const lo, auto, single = "127.0.0.1", catalog.AddressingAuto, catalog.AddressingSingle
	for name, test := range map[string]struct {
		hosts    [3]string
		mode     catalog.Addressing
		upgraded bool
		named    int    // how many brokers have a named listener
		want     string // in the only notice; "" for none
	}{
		"every broker listed": {hosts: [3]string{"a", "b", "c"}, named: 3},
		"no Kafka listeners":  {},
		"upgraded":            {hosts: [3]string{"a", "b", "c"}, upgraded: true, want: "`--kafka-addressing per-broker`"},
		"chosen":              {hosts: [3]string{"a", "b", "c"}, upgraded: true, mode: single},
		"all on loopback":     {hosts: [3]string{lo, lo, lo}, mode: auto, want: "different machines but listen only on loopback"},
		"one on loopback":     {hosts: [3]string{"a", lo, "c"}, want: "broker 00000000000000b2 because it advertises 127.0.0.1:9092"},
		"one without": {hosts: [3]string{"a", "b", ""}, want: "broker 00000000000000b3 because it does not " +
			"have this listener; other brokers forward these clients' requests"},
		"one address twice": {hosts: [3]string{"a", "b", "b"}, want: "broker 00000000000000b2 has the same address, b:9092"},
		"named one missing": {hosts: [3]string{"a", "b", "c"}, named: 2, want: "listener out cannot connect directly to broker 00000000000000b3"},
	} {
		fold, nodes := catalog.NewStateMachine(), []id.Node{0xb1, 0xb2, 0xb3}
		commands := []catalog.Command{catalog.Bootstrap{Cluster: 1, Node: nodes[0]}}
		if test.upgraded {
			commands = append(commands, catalog.Raise{Level: catalog.Access})
		}
		commands = append(commands, catalog.Raise{Level: catalog.MinLevel})
		for i, n := range nodes {
			own := catalog.AdvertiseKafka{Setup: catalog.KafkaSetup{Addressing: test.mode, Machine: n.String()}}
			own.Node = n
			if test.hosts[i] != "" {
				own.Kafka = catalog.Listener{Host: test.hosts[i], Port: 9092}
			}
			if i < test.named {
				own.Setup.Named = []catalog.NamedListener{{Name: "out", Listener: catalog.Listener{Host: test.hosts[i], Port: 1}}}
			}
			commands = append(commands, catalog.Enlist{Node: n, Level: catalog.MinLevel}, own)
		}
		for i, c := range commands {
			if r := fold.Apply(id.Offset(i), catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		got := kafkaNotices(fold.State())
		if test.want == "" && len(got) != 0 || test.want != "" && (len(got) != 1 || !strings.Contains(got[0], test.want)) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestDescribeClusterHasNotices(t *testing.T) {
	b := newUnraisedBroker(t)
	b.apply(catalog.Raise{Level: catalog.Access})
	b.apply(catalog.Raise{Level: catalog.MinLevel})
	b.apply(catalog.Enlist{Node: 0xb2, Level: catalog.MinLevel})
	for _, n := range []id.Node{testNode, 0xb2} {
		b.apply(catalog.AdvertiseKafka{Advertise: catalog.Advertise{Node: n, Kafka: catalog.Listener{Host: n.String(), Port: 1}}})
	}
	resp := as[*protocol.DescribeClusterResponse](t, newSessionClient(t, b, exchange.Limits{}).roundTrip(&protocol.DescribeClusterRequest{}))
	if !strings.Contains(strings.Join(resp.Notices, "\n"), "single-address mode") {
		t.Errorf("notices: %q", resp.Notices)
	}
}
