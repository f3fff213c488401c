package catalog

import (
	"strings"
	"testing"

	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// A broker's number is never reused.
func TestNumbersAreGivenOnce(t *testing.T) {
	s := booted(t) // node 7
	numbers := func(want map[id.Node]int32) {
		t.Helper()
		have := map[id.Node]int32{}
		for n, node := range s.machine.State().Nodes {
			have[n] = node.Number
		}
		if d := cmp.Diff(want, have); d != "" {
			t.Fatalf("(-want +got):\n%s", d)
		}
	}
	s.want(Enlist{Node: 3}, nil)
	s.want(Advertise{Node: 7}, ErrLevel)
	numbers(map[id.Node]int32{3: 0, 7: 0})
	s.want(Raise{Level: NodeLevels}, nil)
	numbers(map[id.Node]int32{3: 0, 7: 1}) // by their ids: every broker finds the same
	enlist := func(n id.Node) { s.want(Enlist{Node: n, Level: NodeLevels}, nil) }
	enlist(5)
	s.want(Dismiss{Node: 5}, nil)
	enlist(1)
	enlist(3) // started again
	numbers(map[id.Node]int32{1: 3, 3: 0, 5: 2, 7: 1})
	s.want(Succeed{Epoch: 1 << 32, Survivor: 1, At: 5}, nil)
	enlist(2) // the lost majority may have enlisted others meanwhile
	numbers(map[id.Node]int32{1: 3, 2: 4 + maxNodes, 3: 0, 5: 2, 7: 1})

	s.machine.state.NextNumber = MostNumber
	enlist(8)
	s.want(Enlist{Node: 9, Level: NodeLevels}, ErrTooMany)
}

func TestAdvertise(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: NodeLevels}, nil)
	at := Listener{Host: "kafka.example", Port: 9092, Advertised: true}
	s.want(Advertise{Node: 7, Kafka: at}, nil)
	s.want(Enlist{Node: 7, Rack: "r", Level: NodeLevels}, nil)
	s.want(Drain{Node: 7, On: true}, nil)
	if d := cmp.Diff(&Node{State: Draining, Rack: "r", Level: NodeLevels, Kafka: at}, s.machine.State().Nodes[7]); d != "" {
		t.Fatalf("(-want +got):\n%s", d)
	}
	for _, wrong := range []Listener{{Host: "h"}, {Port: 1}, {Advertised: true}, {Host: strings.Repeat("h", maxHostBytes+1), Port: 1}} {
		s.want(Advertise{Node: 7, Kafka: wrong}, ErrInvalidCommand)
	}
	s.want(Advertise{Node: 8, Kafka: at}, ErrUnknownNode)
	s.want(Enlist{Node: 8, Level: NodeLevels}, nil)
	s.want(Advertise{Node: 8, Kafka: at}, nil)
	s.want(Dismiss{Node: 8}, nil)
	if d := cmp.Diff(&Node{State: Gone, Level: NodeLevels, Number: 1}, s.machine.State().Nodes[8]); d != "" {
		t.Fatalf("(-want +got):\n%s", d)
	}
}
