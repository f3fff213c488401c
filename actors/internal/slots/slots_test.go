package slots

import (
	"slices"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions/id"
)

// TestPlacesGoToTheMostUrgent checks that a prioritized partition goes first, and that each slot is
// released once.
func TestPlacesGoToTheMostUrgent(t *testing.T) {
	var given []string
	p := New(1, nil, func(to *actor.PID, _ any) { given = append(given, to.Id) })
	names := []string{"0", "first", "second", "peers ask", "client asks", "leaves"}
	for r := 1; r < len(names); r++ {
		p.Request(id.Replica(r), actor.NewPID("", names[r]), UrgentNone)
	}
	p.Prioritize(3, UrgentPeers)
	p.Prioritize(4, UrgentPeers)
	p.Prioritize(4, UrgentClients)
	p.Prioritize(4, UrgentNone)
	p.Release(5)
	for _, r := range []id.Replica{1, 1, 4, 3, 2} {
		p.Release(r)
		p.Release(r)
	}
	if want := []string{"first", "client asks", "peers ask", "second"}; !slices.Equal(given, want) {
		t.Errorf("places went to %q, want %q", given, want)
	}
	if p.free != 1 || len(p.known) != 0 || p.Exhausted() {
		t.Errorf("at the end %d places are free, and %d partitions known", p.free, len(p.known))
	}
}

// TestFewerPlaces checks that shrinking revokes no slot, and that none is granted until enough are
// released.
func TestFewerPlaces(t *testing.T) {
	given := 0
	p := New(3, nil, func(*actor.PID, any) { given++ })
	for r := range id.Replica(8) {
		p.Request(r, actor.NewPID("", "one"), UrgentNone)
	}
	p.Resize(1)
	for r, want := range []int{3, 3, 4, 5} {
		p.Release(id.Replica(r))
		if given != want {
			t.Errorf("%d had places after %d gave theirs back, want %d", given, r+1, want)
		}
	}
	p.Resize(2)
	if given != 6 || p.free != 0 || !p.Exhausted() {
		t.Errorf("%d had places and %d are free when there is one more, want 6 and 0", given, p.free)
	}
}
