package oracle

import (
	"testing"

	"troupe/partitions/id"
)

func TestALostTailExcusesOnlyItself(t *testing.T) {
	kept, lost, later := acked(1, 2, 0, 1), acked(3, 4, 1, 2), acked(11, 12, 1, 3)
	first, second := Seen{Offset: 0, Value: 1}, Seen{Offset: 1, Value: 3}
	for _, c := range []struct {
		name  string
		sends []*Send
		polls []*Poll
		want  string
	}{
		{"its offsets are reused", []*Send{kept, lost, later}, []*Poll{poll(13, 14, 0, 2, first, second)}, ""},
		{"an earlier record is lost", []*Send{kept, lost}, []*Poll{poll(13, 14, 1, 1)}, "lost-write"},
		{"a later record is lost", []*Send{kept, lost, later}, []*Poll{poll(13, 14, 0, 2, first)}, "unseen"},
		{"a later offset is reused", []*Send{later, acked(13, 14, 1, 4)}, nil, "inconsistent-offsets"},
		{"the end falls later", nil, []*Poll{poll(11, 12, 0, 2), poll(13, 14, 0, 1)}, "watermark-fell"},
	} {
		o := New(&History{Sends: c.sends, Polls: c.polls}, nil)
		o.Harmed = map[id.Partition]*Harm{somewhere: {Lossy: true, From: 1, At: 10}}
		got := ""
		if v := o.Judge(true); v != nil {
			got = v.Invariant
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
