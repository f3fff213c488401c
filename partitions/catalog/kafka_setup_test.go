package catalog

import (
	"encoding/hex"
	"strings"
	"testing"

	"troupe/partitions/id"
)

func advertised(host string) Listener { return Listener{Host: host, Port: 9092, Advertised: true} }

// upgradedCluster returns nodes 7 and 8 just after an upgrade to KafkaParity.
func upgradedCluster(t *testing.T, first, second Listener) *story {
	s := booted(t)
	s.want(Enlist{Node: 8}, nil)
	s.want(Raise{Level: Access}, nil)
	s.want(Advertise{Node: 7, Kafka: first}, nil)
	s.want(Advertise{Node: 8, Kafka: second}, nil)
	s.want(AdvertiseKafka{Advertise: Advertise{Node: 7}}, ErrLevel)
	s.want(Raise{Level: KafkaParity}, nil)
	return s
}

func (s *story) wantPerBroker(when string, want bool) {
	s.t.Helper()
	if got := s.machine.State().Kafka.PerBroker; got != want {
		s.t.Errorf("%s: PerBroker = %v, want %v", when, got, want)
	}
}

func TestAddressingOfNewAndUpgradedClusters(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: KafkaParity}, nil)
	s.wantPerBroker("new cluster", true)

	s = booted(t)
	s.want(topic("orders", 1), nil)
	s.want(Raise{Level: KafkaParity}, nil)
	s.wantPerBroker("used at the first level", false)

	upgradedCluster(t, advertised("lb"), advertised("lb")).wantPerBroker("behind a load balancer", false)

	plain := Listener{Host: "b", Port: 9092}
	s = upgradedCluster(t, advertised("a"), advertised("b"))
	s.wantPerBroker("all advertised", true)
	s.want(AdvertiseKafka{Advertise: Advertise{Node: 8, Kafka: plain}}, nil)
	s.wantPerBroker("one broker restarted without its flag", true)

	s = upgradedCluster(t, advertised("a"), plain)
	s.wantPerBroker("one not advertised", false)
	s.want(AdvertiseKafka{Advertise{8, plain}, KafkaSetup{Addressing: AddressingPerBroker}}, nil)
	s.wantPerBroker("the last one opted in", true)

	s = upgradedCluster(t, advertised("a"), plain)
	s.want(AdvertiseKafka{Advertise{8, advertised("b")}, KafkaSetup{Addressing: AddressingSingle}}, nil)
	s.wantPerBroker("one opted out", false)
	s.want(Dismiss{Node: 8}, nil)
	s.wantPerBroker("that one was dismissed", true)
	if setups := s.machine.State().Kafka.Setups; setups != nil {
		t.Errorf("setups after Dismiss: %v", setups)
	}
}

func TestAdvertiseKafkaBytes(t *testing.T) {
	command := AdvertiseKafka{Advertise{7, advertised("a")}, KafkaSetup{
		Addressing: AddressingPerBroker, Machine: "m", Named: []NamedListener{{"x", Listener{Host: "b", Port: 1}}},
	}}
	const node, setup = "0700000000000000", "01" + "016d" + "01" + "0178" + "01620100"
	if got, want := hex.EncodeToString(Encode(command)), "011a"+node+"0161844701"+setup; got != want {
		t.Errorf("command is %s, want %s", got, want)
	}
	s := booted(t)
	s.want(Raise{Level: KafkaParity}, nil)
	before := s.machine.State()
	s.want(command, nil)
	if before.Kafka.Setups != nil {
		t.Error("the command modified a state that was handed out")
	}
	snapshot := s.machine.Snapshot()
	if got, want := hex.EncodeToString(snapshot), "01"+"01"+node+setup; !strings.Contains(got, want) {
		t.Errorf("snapshot %s does not contain %s", got, want)
	}
	restored := NewStateMachine()
	if err := restored.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
	if got := restored.State().Kafka; !got.PerBroker || !got.Setups[7].Equal(command.Setup) {
		t.Errorf("restored %+v", got)
	}
}

func TestInvalidKafkaSetupsAreRefused(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: KafkaParity}, nil)
	named := func(names ...string) (setup KafkaSetup) {
		for _, name := range names {
			setup.Named = append(setup.Named, NamedListener{name, advertised("a")})
		}
		return setup
	}
	for _, setup := range []KafkaSetup{
		{Addressing: AddressingSingle + 1}, {Machine: strings.Repeat("m", maxHostBytes+1)},
		{Named: []NamedListener{{Name: "x"}}}, named(""), named("a b"), named("b", "a"), named("a", "a"),
		named(strings.Split("abcdefghi", "")...),
	} {
		s.want(AdvertiseKafka{Advertise{Node: 7}, setup}, ErrInvalidCommand)
	}
	s.want(AdvertiseKafka{Advertise: Advertise{Node: id.Node(99)}}, ErrUnknownNode)
}
