package tier

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func spans(m *Manifest) string {
	s := fmt.Sprintf("%d..%d:", m.Start, m.End)
	for _, segment := range m.Segments {
		s += fmt.Sprintf(" [%d,%d)", segment.First, segment.Next)
	}
	return s
}

func TestDerivedManifests(t *testing.T) {
	m, name := sampleManifest(), Name{4, 1}
	added := listed(name, 40, 50)
	for _, c := range []struct {
		got  *Manifest
		want string
	}{
		{m.Next(name, 0, &added), "5..50: [0,10) [10,20) [30,40) [40,50)"},
		{m.Next(name, 9, nil), "9..40: [0,10) [10,20) [30,40)"},
		{m.Next(name, 10, nil), "10..40: [10,20) [30,40)"},
		{m.Next(name, 45, &added), "45..50: [40,50)"},
		{m.Next(name, 60, &added), "50..50:"},
		{m.Through(20), "5..20: [0,10) [10,20)"},
		{m.Through(3), "3..3:"},
		{m, "5..40: [0,10) [10,20) [30,40)"},
	} {
		data, state := c.got.Encode()
		_, _, manifestErr := ParseManifest(data)
		_, stateErr := ParseState(state.AppendTo(nil))
		if got := spans(c.got); got != c.want || manifestErr != nil || stateErr != nil {
			t.Errorf("got %s (%v, %v), want %s", got, manifestErr, stateErr, c.want)
		}
	}
}

func TestGarbage(t *testing.T) {
	l, m := testLocation, sampleManifest()
	other := l
	other.Partition.Number = 20
	var objects []Object
	for _, key := range []string{
		l.SegmentKey(Name{1, 1}), // expired
		l.SegmentKey(Name{2, 1}),
		l.SegmentKey(Name{2, 2}), // abandoned
		l.ManifestKey(Name{3, 1}), l.SegmentKey(Name{3, 1}),
		l.ManifestKey(Name{3, 2}),
		l.ManifestKey(Name{4, 1}),                           // abandoned in this term
		l.ManifestKey(Name{5, 1}), l.SegmentKey(Name{5, 1}), // of a later leader
		l.Prefix() + "notes.txt", l.Prefix() + "1-1.segment", l.SegmentKey(Name{1, 1}) + ".bak",
		other.SegmentKey(Name{1, 1}),
	} {
		objects = append(objects, Object{Key: key})
	}
	want := []string{
		l.ManifestKey(Name{3, 1}), l.ManifestKey(Name{4, 1}), l.SegmentKey(Name{1, 1}), l.SegmentKey(Name{2, 2}),
	}
	if diff := cmp.Diff(want, l.Garbage(objects, m, 4)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if o, _ := l.Successor(objects, Name{2, 3}, 4); o.Key != l.ManifestKey(Name{4, 1}) {
		t.Errorf("got the successor %q", o.Key)
	}
	if o, found := l.Successor(objects, Name{4, 1}, 4); found {
		t.Errorf("got the successor %q of the term's last manifest", o.Key)
	}
}
