package kafka

import (
	"errors"
	"slices"
	"testing"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/id"
)

// restarted is a cluster in which some brokers have just started.
type restarted struct {
	*numbered
	startups map[id.Node]partitions.Startup
}

func (b restarted) Brokers() partitions.ClusterView { return b.Cluster() }

func (b restarted) Cluster() partitions.ClusterView {
	v := b.numbered.Cluster()
	for i, n := range v.Nodes {
		v.Nodes[i].Startup = b.startups[n.Node]
	}
	return v
}

func TestClientsAreNotSentToDelayedBroker(t *testing.T) {
	b := restarted{threeBrokers(t), map[id.Node]partitions.Startup{}}
	own := brokerOn("b", "b", 1)
	numbers := Advertised{Here: own.Kafka, Setup: own.Setup}
	check := func(when string, want ...id.Node) {
		t.Helper()
		view := numbers.Look(b)
		got := slices.DeleteFunc([]id.Node{6, 7, 8}, func(n id.Node) bool { return !view.listed(n) })
		if !slices.Equal(got, want) {
			t.Errorf("%s: listed %v, want %v", when, got, want)
		}
		if guess, _ := view.leader(id.Partition{}, []partitions.Placed{{Node: 6}, {Node: 7}}, 0, 0); guess != view.number(7) {
			t.Errorf("%s: the guessed leader is %d", when, guess)
		}
		r := &redirector{broker: b, numbers: numbers, self: 7}
		if err := r.check(6); !errors.Is(err, exchange.ErrRedirect) {
			t.Errorf("%s: a forwarded write could be overtaken once the broker is listed: %v", when, err)
		}
	}
	b.startups[6] = partitions.Startup{Delayed: true}
	check("it has to lead", 6, 7, 8)
	b.startups[6] = partitions.Startup{Delayed: true, Unlisted: true}
	check("it leads nothing", 7, 8)
	b.startups[8] = b.startups[6]
	check("most have just started", 6, 7, 8)
}
