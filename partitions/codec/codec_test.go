package codec

import (
	"bytes"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

// sample has a field of each kind.
type sample struct {
	Small     uint8
	Large     uint64
	Signed    int32
	Yes       bool
	Name      id.Topic
	Raw       []byte
	Partition id.Partition
	Below     []sample
}

func (s *sample) code(c *Coder) {
	Uint(c, &s.Small)
	Uint(c, &s.Large)
	Int(c, &s.Signed)
	c.Bool(&s.Yes)
	Text(c, &s.Name)
	c.Bytes(&s.Raw)
	c.Partition(&s.Partition)
	List(c, &s.Below, func(below *sample) { below.code(c) })
}

func TestWhatIsWrittenIsRead(t *testing.T) {
	want := sample{
		Small: 255, Large: math.MaxUint64, Signed: math.MinInt32, Yes: true, Name: "ü", Raw: []byte{0},
		Partition: id.Partition{Topic: 7, Number: math.MaxInt32}, Below: []sample{{}, {Signed: -1}},
	}
	w := Writer(nil)
	want.code(w)
	var got sample
	r := Reader(w.Written())
	got.code(r)
	if diff := cmp.Diff(want, got); diff != "" || !r.Whole() {
		t.Errorf("whole: %v, %s", r.Whole(), diff)
	}
	for n := range w.Written() {
		r := Reader(w.Written()[:n])
		new(sample).code(r)
		if r.Whole() {
			t.Errorf("the first %d bytes were read as a whole value", n)
		}
	}
}

// FuzzReader checks that input is either rejected or the canonical encoding of its value.
func FuzzReader(f *testing.F) {
	w := Writer(nil)
	(&sample{Signed: -5, Name: "a", Below: []sample{{}}}).code(w)
	f.Add(w.Written())
	f.Fuzz(func(t *testing.T, b []byte) {
		var s sample
		r := Reader(b)
		s.code(r)
		if !r.Whole() {
			return
		}
		w := Writer(nil)
		s.code(w)
		if !bytes.Equal(w.Written(), b) {
			t.Errorf("%x was read as %+v, which is written as %x", b, s, w.Written())
		}
	})
}
