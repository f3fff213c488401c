package tier

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// If these keys change, a cluster no longer finds the claims and uploads of earlier versions.
func TestOwnerKeys(t *testing.T) {
	c := Claim{Generation: 12, Owner: 2, Token: 0xab}
	got := []string{c.Key(0xc), c.RequestKey(0xc), Location{Cluster: 0xc}.SegmentKey(NewName(c.Owner, 3, 4))}
	want := []string{
		"000000000000000c/owner/0000000012-2-00000000000000ab.claim", "000000000000000c/owner/0000000012.request",
		"000000000000000c/t0/0/0000000003-2000000004.segment",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCompareClaims(t *testing.T) {
	old, seen, pending, rival := Claim{1, 1, 9}, Claim{2, 1, 5}, Claim{3, 1, 5}, Claim{3, 1, 4}
	o := Ownership{Claims: []Claim{seen, pending}}
	for _, test := range []struct {
		keys []string
		want Standing
	}{
		{nil, Standing{Missing: true}},
		{[]string{old.Key(1), pending.Key(1) + ".bak", pending.Key(2)}, Standing{Newest: old, Missing: true}},
		{[]string{seen.Key(1), seen.RequestKey(1)}, Standing{Newest: seen, Own: seen, Requested: true}},
		{
			[]string{old.RequestKey(1), rival.Key(1), pending.Key(1)},
			Standing{Newest: pending, Own: pending, Foreign: rival, Obsolete: []string{rival.Key(1), old.RequestKey(1)}},
		},
	} {
		var objects []Object
		for _, key := range test.keys {
			objects = append(objects, Object{Key: key})
		}
		if diff := cmp.Diff(test.want, o.Compare(1, objects)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", test.keys, diff)
		}
	}
	for range 2 * MaxClaims {
		o = o.Claim(seen, false, 7)
	}
	if len(o.Claims) != MaxClaims || o.Claims[0] != seen || o.Last() != (Claim{3 + 2*MaxClaims, 1, 7}) {
		t.Errorf("after claims that were never written: %v", o.Claims)
	}
}
