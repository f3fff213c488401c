package broker

import (
	"errors"
	"slices"
	"testing"
	"time"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

func TestProbation(t *testing.T) {
	since := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	const text = "10.0.0.5:9644 2030-01-02T03:04:05Z"
	if got := (probation{gossip: "10.0.0.5:9644", since: since}).String(); got != text {
		t.Errorf("the marker is %q, want %q", got, text)
	}
	for name, test := range map[string]struct {
		marker, gossip string
		brokers        int
		age            time.Duration
		want           bool
	}{
		"a new cluster":        {text, "10.0.0.5:9644", 1, time.Hour, true},
		"an old cluster":       {text, "10.0.0.5:9644", 1, probationTime, false},
		"a second broker":      {text, "10.0.0.5:9644", 2, time.Hour, false},
		"moved to the address": {text, "10.0.0.6:9644", 1, time.Hour, false},
		"no marker":            {"", "10.0.0.5:9644", 1, time.Hour, false},
		"an invalid marker":    {"10.0.0.5:9644 x", "10.0.0.5:9644", 1, time.Hour, false},
	} {
		if got := parseProbation(test.marker).applies(test.gossip, test.brokers, since.Add(test.age)); got != test.want {
			t.Errorf("%s: applies = %v, want %v", name, got, test.want)
		}
	}
}

func threeNodes(third catalog.NodeState) map[id.Node]*catalog.Node {
	return map[id.Node]*catalog.Node{1: {State: catalog.Active}, 2: {State: catalog.Active}, 3: {State: third}}
}

var threeMembers = []membership.Member{
	{Node: 1, Gossip: "a:1", Alive: true}, {Node: 2, Gossip: "b:1", Alive: true}, {Node: 3, Gossip: "c:1", Alive: true},
}

func TestFindMissing(t *testing.T) {
	for name, test := range map[string]struct {
		third     catalog.NodeState
		inGossip  int
		connected id.Node // all up to this one
		want      []missingBroker
	}{
		"all connected":           {catalog.Active, 3, 3, nil},
		"before gossip notices":   {catalog.Active, 3, 2, []missingBroker{{3, "c:1"}}},
		"down since before start": {catalog.Active, 2, 2, []missingBroker{{0, "old:1"}}},
		"decommissioned":          {catalog.Gone, 3, 2, nil},
		"a leftover broker":       {catalog.Active, 3, 1, nil},
		"one of two":              {catalog.Gone, 3, 1, []missingBroker{{2, "b:1"}}},
	} {
		got := findMissing(threeNodes(test.third), membership.NewView(1, threeMembers[:test.inGossip]),
			func(n id.Node) bool { return n <= test.connected }, []string{"old:1"})
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestKnownMembers(t *testing.T) {
	k := newKnownMembers([]string{"b:1", "old:1"})
	for _, step := range []struct {
		name     string
		third    catalog.NodeState
		inGossip int
		want     []string
	}{
		{"down since before start", catalog.Active, 2, []string{"b:1", "old:1"}},
		{"back at another address", catalog.Active, 3, []string{"b:1", "c:1"}},
		{"forgotten by gossip", catalog.Active, 2, []string{"b:1", "c:1"}},
		{"decommissioned", catalog.Gone, 2, []string{"b:1"}},
	} {
		view := membership.NewView(1, threeMembers[:step.inGossip])
		if got := k.update(1, view, &catalog.State{Nodes: threeNodes(step.third)}); !slices.Equal(got, step.want) {
			t.Errorf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}

func TestPeerReservations(t *testing.T) {
	p := newPeerReservations(nil)
	p.record(membership.Reservation{Node: 2, Reserved: 2001, Nonce: 50})
	p.record(membership.Reservation{Node: 2, Reserved: 1001, Nonce: 50}) // a late packet
	if p.save(func([]directory.PeerStart) error { return errors.New("disk full") }) == nil {
		t.Error("save dropped the error")
	}
	var stored []directory.PeerStart
	if err := p.save(func(all []directory.PeerStart) error { stored = all; return nil }); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		start directory.PeerStart
		stale bool
	}{
		"the running start": {directory.PeerStart{Node: 2, Incarnation: 1, Nonce: 50}, false},
		"its restart":       {directory.PeerStart{Node: 2, Incarnation: 2002, Nonce: 51}, false},
		"an earlier copy":   {directory.PeerStart{Node: 2, Incarnation: 2001, Nonce: 51}, true},
		"another broker":    {directory.PeerStart{Node: 3, Incarnation: 1, Nonce: 51}, false},
	} {
		err := newPeerReservations(stored).check(test.start.Node, test.start.Incarnation, test.start.Nonce)
		if (err != nil) != test.stale {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A copy may link to a peer that has been down since the copy was made, before another peer rejects
// it.
func TestRefusedStartStopsReserving(t *testing.T) {
	b := &service{stop: func(err error) { t.Errorf("a linked broker stopped: %v", err) }}
	b.linked.Store(true)
	if !b.mayReserve() {
		t.Error("an accepted start may not reserve")
	}
	b.onNewerIncarnation(errors.New("outdated"))
	if b.mayReserve() {
		t.Error("a refused start may reserve")
	}
}
