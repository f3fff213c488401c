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

func TestParseListing(t *testing.T) {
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
	want := Listing{
		Manifests: []Listed{{Name: Name{3, 1}}, {Name: Name{3, 2}}, {Name: Name{4, 1}}, {Name: Name{5, 1}}},
		Segments:  []Listed{{Name: Name{1, 1}}, {Name: Name{2, 1}}, {Name: Name{2, 2}}, {Name: Name{3, 1}}, {Name: Name{5, 1}}},
	}
	got := l.ParseListing(objects)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	surplus := []Listed{{Name: Name{1, 1}}, {Name: Name{2, 2}}, {Name: Name{5, 1}}}
	if diff := cmp.Diff(surplus, got.Surplus(m)); diff != "" {
		t.Errorf("surplus (-want +got):\n%s", diff)
	}
}
