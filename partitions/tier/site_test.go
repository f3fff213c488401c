package tier

import (
	"slices"
	"testing"
)

const sampleSiteKey = "000000000000000c/owner/f000000000000007-af63dc4c8601ec8c-af63df4c8601f1a5.site"

func TestSiteKey(t *testing.T) {
	site := NewSite(0xf000000000000007, "a", "b")
	listed := []Object{{Key: sampleSiteKey}, {Key: sampleSiteKey + ".bak"}, {Key: Claim{1, 1, 1}.Key(0xc)}}
	if got := (Ownership{}).Compare(0xc, listed); !slices.Equal(got.Sites, []Site{site}) || len(got.Obsolete) > 0 {
		t.Errorf("got %+v, want the site %s", got, site.Key(0xc))
	}
}

func FuzzOwnerKey(f *testing.F) {
	f.Add(sampleSiteKey)
	f.Add(Claim{1, 1, 1}.Key(0xc))
	f.Fuzz(func(t *testing.T, key string) {
		listed := []Object{{Key: key}}
		if claims, requests := parseClaims(0xc, listed); len(claims)+len(requests)+len(parseSites(0xc, listed)) > 1 {
			t.Errorf("%q has several meanings", key)
		}
	})
}
