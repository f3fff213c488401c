package tier

import (
	"slices"
	"testing"
)

func TestDeferralKeys(t *testing.T) {
	const prefix = "000000000000000c/owner/"
	claim := Claim{Generation: 5, Owner: 2, Token: 1}
	listed := []Object{{Key: claim.Key(0xc)}}
	for _, name := range []string{"1-1900000000000", "2-1700000000000", "2-1800000000000", "3-1900000000000", "2-x"} {
		listed = append(listed, Object{Key: prefix + name + ".deferral"})
	}
	got := Ownership{Claims: []Claim{claim}}.Compare(0xc, listed)
	obsolete := []string{prefix + "1-1900000000000.deferral", prefix + "2-1700000000000.deferral"}
	if want := (Deferral{Owner: 2, Until: 1_800_000_000_000}); got.Deferral != want || !slices.Equal(got.Obsolete, obsolete) {
		t.Errorf("got %+v, want %+v and the obsolete keys %q", got, want, obsolete)
	}
}
