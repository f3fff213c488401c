package membership

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestAdmission(t *testing.T) {
	known := Member{Node: 2, Incarnation: 5, Nonce: 50, Cluster: 1, Gossip: "here:1", Alive: true}
	dead := known
	dead.Alive = false
	for name, test := range map[string]struct {
		known       Member
		incarnation uint64
		nonce       uint64
		gossip      string
		want        error
	}{
		"the same start":                  {known, 5, 50, "here:1", nil},
		"the same start elsewhere":        {known, 5, 50, "there:1", nil}, // memberlist keeps the address that is alive
		"restarted in place":              {known, 6, 60, "here:1", nil},
		"restarted elsewhere, still seen": {known, 6, 60, "there:1", ErrContested},
		"restarted elsewhere":             {dead, 6, 60, "there:1", nil},
		"another nonce":                   {known, 5, 51, "here:1", ErrTwin},
		"another nonce, of a dead one":    {dead, 5, 51, "there:1", ErrTwin},
		"a lower incarnation":             {known, 4, 50, "here:1", ErrTwin},
		"a lower one of a dead one":       {dead, 4, 50, "there:1", ErrTwin},
	} {
		a := admission{self: Member{Node: 1}, known: NewView(1, []Member{test.known})}
		other := Member{Node: 2, Incarnation: test.incarnation, Nonce: test.nonce, Gossip: test.gossip}
		if err := a.checkIncarnation(other); !errors.Is(err, test.want) {
			t.Errorf("%s: %v", name, err)
		}
		other.Node = 3
		if err := a.checkIncarnation(other); err != nil {
			t.Errorf("%s, but of an unknown node: %v", name, err)
		}
	}
}

func TestPastIsNoTwin(t *testing.T) {
	a := admission{self: Member{Node: 1}, known: NewView(1, []Member{{Node: 2, Incarnation: 5, Nonce: 50, Gossip: "here:1"}})}
	for _, test := range []struct {
		incarnation uint64
		gossip      string
		want        bool
	}{{4, "here:1", true}, {4, "there:1", false}, {5, "here:1", false}, {6, "here:1", false}} {
		if got := a.isEarlierStart(Member{Node: 2, Incarnation: test.incarnation, Gossip: test.gossip}); got != test.want {
			t.Errorf("incarnation %d at %s: %v", test.incarnation, test.gossip, got)
		}
	}
}

func TestAdmissionOfClusters(t *testing.T) {
	for _, test := range []struct {
		self, other id.Cluster
		want        error
	}{{1, 1, nil}, {1, 0, nil}, {0, 1, nil}, {0, 0, nil}, {1, 2, ErrForeign}} {
		a := admission{self: Member{Cluster: test.self}}
		if err := a.checkCluster(Member{Cluster: test.other}); !errors.Is(err, test.want) {
			t.Errorf("cluster %d hears of %d: %v", test.self, test.other, err)
		}
	}
}

// TestAdmissionOfEpochs: two epochs of one cluster reject each other. Their numbers decide which
// broker must stop, unless the evidence may come from a copy of a live broker.
func TestAdmissionOfEpochs(t *testing.T) {
	const one, two, other = id.Epoch(1 << 32), id.Epoch(2 << 32), id.Epoch(2<<32 | 1)
	alive := Member{Node: 2, Incarnation: 5, Nonce: 50, Cluster: 1, Gossip: "here:1", Alive: true}
	dead := alive
	dead.Alive = false
	for name, test := range map[string]struct {
		self, other id.Epoch
		known       Member
		gossip      string
		cluster     id.Cluster
		refused     bool
		stop        bool
	}{
		"the same":                           {self: two, other: two, gossip: "here:1", cluster: 1},
		"none there":                         {self: two, gossip: "here:1"},
		"a lower one":                        {self: two, other: one, gossip: "here:1", cluster: 1, refused: true},
		"the one before all":                 {self: one, gossip: "here:1", cluster: 1, refused: true},
		"a higher one":                       {self: one, other: two, gossip: "here:1", cluster: 1, refused: true, stop: true},
		"the first one":                      {other: one, gossip: "here:1", cluster: 1, refused: true, stop: true},
		"another of the same number":         {self: two, other: other, gossip: "here:1", cluster: 1, refused: true, stop: true},
		"a higher one, restarted in place":   {self: one, other: two, known: alive, gossip: "here:1", cluster: 1, refused: true, stop: true},
		"a higher one, restarted elsewhere":  {self: one, other: two, known: dead, gossip: "there:1", cluster: 1, refused: true, stop: true},
		"a higher one, of a copy that lives": {self: one, other: two, known: alive, gossip: "there:1", cluster: 1, refused: true},
	} {
		a := admission{self: Member{Node: 1, Cluster: 1, Epoch: test.self}, known: NewView(1, []Member{test.known})}
		other := Member{Node: 2, Incarnation: 6, Nonce: 60, Cluster: test.cluster, Epoch: test.other, Gossip: test.gossip}
		err := a.checkCluster(other)
		if refused := errors.Is(err, ErrEpoch); refused != test.refused || !refused && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if test.refused && a.superseded(other) != test.stop {
			t.Errorf("%s: this broker must stop: %v", name, !test.stop)
		}
		other.Node = 1
		if err := a.checkCluster(other); err != nil {
			t.Errorf("%s, but of this very broker: %v", name, err)
		}
	}
}

func TestDuplicateRule(t *testing.T) {
	self := Member{Node: 1, Incarnation: 5, Nonce: 50, Gossip: "here:1"}
	for name, test := range map[string]struct {
		incarnation, nonce uint64
		gossip             string
		peer               string
		is                 duplicateRule
		want               error
		stop               bool
	}{
		"itself":                           {5, 50, "here:1", "p:1", duplicateRule{lasting: true}, nil, false},
		"its own past":                     {4, 40, "here:1", "p:1", duplicateRule{lasting: true}, nil, false},
		"a later start, here":              {6, 60, "here:1", "", duplicateRule{serves: true}, ErrTwin, true},
		"another with its count, here":     {5, 51, "here:1", "", duplicateRule{serves: true}, ErrTwin, true},
		"an earlier start, a rumour":       {4, 40, "there:1", "p:1", duplicateRule{young: true}, ErrContested, false},
		"an earlier start that lives":      {4, 40, "there:1", "p:1", duplicateRule{lasting: true}, ErrTwin, true},
		"a later start elsewhere":          {6, 60, "there:1", "p:1", duplicateRule{lasting: true, young: true}, ErrTwin, false},
		"both wait, the lower nonce":       {5, 51, "there:1", "", duplicateRule{young: true}, ErrTwin, false},
		"both wait, the higher nonce":      {5, 49, "there:1", "", duplicateRule{young: true}, ErrTwin, true},
		"both wait, and for long":          {5, 51, "there:1", "", duplicateRule{lasting: true}, ErrTwin, false},
		"the other serves":                 {5, 51, "there:1", "p:1", duplicateRule{young: true}, ErrTwin, true},
		"this one serves":                  {5, 49, "there:1", "", duplicateRule{serves: true, young: true}, ErrTwin, false},
		"both serve, the lower nonce":      {5, 51, "there:1", "p:1", duplicateRule{serves: true, young: true}, ErrTwin, false},
		"both serve, the higher nonce":     {5, 49, "there:1", "p:1", duplicateRule{serves: true, young: true}, ErrTwin, true},
		"both serve, and the other is old": {5, 51, "there:1", "p:1", duplicateRule{serves: true, young: true, lasting: true}, ErrTwin, true},
		"both serve, and this one is old":  {5, 49, "there:1", "p:1", duplicateRule{serves: true, lasting: true}, ErrTwin, false},
	} {
		other := Member{Node: 1, Incarnation: test.incarnation, Nonce: test.nonce, Gossip: test.gossip, Peer: test.peer}
		p, found := test.is.problem(self, other)
		if found != (test.want != nil) || found && !errors.Is(p, test.want) || p.Stop != test.stop {
			t.Errorf("%s: %v, stop %v", name, p.Err, p.Stop)
		}
	}
}

func TestFlappingIsDamped(t *testing.T) {
	var f flapping
	now := time.Unix(1000, 0)
	see := func(alive, left, want bool, wait time.Duration) {
		t.Helper()
		shown, again := f.steady(Member{Node: 1, Alive: alive, Left: left}, now)
		if shown != want || !again.IsZero() != (wait != 0) || wait != 0 && again.Sub(now) != wait {
			t.Fatalf("shown %v, again at %v; want %v after %v", shown, again, want, wait)
		}
	}
	see(true, false, true, 0)
	see(false, false, false, 0)
	see(true, false, true, 0) // the first failure costs nothing
	see(false, true, false, 0)
	see(true, false, true, 0) // nor does leaving
	for hold := time.Second; hold <= 4*time.Second; hold *= 2 {
		see(false, false, false, 0)
		see(true, false, false, hold)
		now = now.Add(hold - time.Millisecond)
		see(true, false, false, time.Millisecond)
		now = now.Add(time.Millisecond)
		see(true, false, true, 0)
	}
	for range 20 {
		see(false, false, false, 0)
		see(true, false, false, min(f.of[1].recovered.Add(maxFlapHold).Sub(now), flapHold<<min(f.of[1].failures-2, 10)))
	}
	now = now.Add(flapMemory + 1)
	see(true, false, true, 0)
	see(false, false, false, 0)
	see(true, false, true, 0) // forgotten
	f.forget(func(id.Node) bool { return false })
	if len(f.of) != 0 {
		t.Fatal("it remembers who is not known")
	}
}

func TestViewAdmits(t *testing.T) {
	v := NewView(1, []Member{{Node: 1, Incarnation: 5, Nonce: 50, Alive: true}, {Node: 2, Incarnation: 5, Nonce: 50}})
	for _, test := range []struct {
		node               id.Node
		incarnation, nonce uint64
		want               error
	}{
		{1, 5, 50, nil}, {1, 5, 51, ErrTwin}, {1, 4, 50, ErrTwin}, {1, 6, 60, ErrContested},
		{2, 6, 60, nil}, {2, 5, 50, nil}, {2, 4, 40, ErrTwin}, {3, 1, 1, nil},
	} {
		if err := v.Admits(test.node, test.incarnation, test.nonce); !errors.Is(err, test.want) {
			t.Errorf("node %d, incarnation %d, nonce %d: %v", test.node, test.incarnation, test.nonce, err)
		}
	}
}
