package tier

import (
	"fmt"
	"strings"
	"testing"
)

func TestRebuild(t *testing.T) {
	m := sampleManifest()
	_, state := m.Encode()
	a, b, c := m.Segments[0], m.Segments[1], m.Segments[2]
	expired, abandoned, later := listed(Name{1, 1}, 0, 5), listed(Name{2, 2}, 10, 15), listed(Name{4, 1}, 20, 30)
	for _, test := range []struct {
		footers []Segment
		want    string
	}{
		{[]Segment{expired, a, abandoned, b, c, later}, spans(m) + " <nil>"},
		{[]Segment{a, b, listed(Name{3, 1}, 30, 50)}, "5..40: [0,10) [10,20) " + ErrIncomplete.Error()},
		{[]Segment{a, abandoned, b}, "(10 to 19) disagree"},
		{[]Segment{a, abandoned, c}, "not the committed ones"},
	} {
		rebuilt, err := testLocation.Rebuild(state, test.footers)
		got := fmt.Sprint(err)
		if rebuilt != nil {
			got = spans(rebuilt) + " " + got
		}
		if !strings.HasSuffix(got, test.want) {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}
