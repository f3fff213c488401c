package fault

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSelectionIsReadAndWritten(t *testing.T) {
	for _, c := range []struct{ text, written string }{
		{"all", "all"},
		{"none", "none"},
		{"crash:1", "crash:1"},
		{"lost-frame:3-5,crash:2", "crash:2,lost-frame:3-5"},
		{"crash:4,crash:1,crash:2-3,crash:9", "crash:1-4,crash:9"},
		{"crash:1-9,crash:2,crash:12-13,crash:5-10", "crash:1-10,crash:12-13"},
	} {
		s, err := ParseSelection(c.text)
		if err != nil {
			t.Fatal(err)
		}
		if s.String() != c.written {
			t.Errorf("%q is written as %q, want %q", c.text, s, c.written)
		}
	}
}

func TestSelectionIsRefused(t *testing.T) {
	for _, text := range []string{"", "crash", "crash:", ":1", "crash:0", "crash:2-1", "crash:1-", "crash:-1", "crash:1,", "crash:1;stop:1", "crash:99999999999999999999"} {
		if s, err := ParseSelection(text); !errors.Is(err, ErrSelection) {
			t.Errorf("%q is read as %v, with error %v", text, s, err)
		}
	}
	if _, err := ParseStrikes("crush:1"); !errors.Is(err, ErrUnknownFault) || !strings.Contains(err.Error(), "closest match: crash") {
		t.Errorf("a fault that is not known is told as %v", err)
	}
}

func TestSelectionHasWhatWasAdded(t *testing.T) {
	s := Selection{}
	want := []int{1, 2, 3, 7, 9, 10}
	for _, n := range want {
		Part{"crash", n}.AddTo(s)
	}
	var got []int
	for n := range 12 {
		if (Part{"crash", n}).In(s) {
			got = append(got, n)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || s.Len() != len(want) || (Part{"stop", 1}).In(s) {
		t.Errorf("%v (-want +got):\n%s", s, diff)
	}
	if !(Part{"crash", 3}).In(Selection(nil)) {
		t.Error("everything has no third crash")
	}
}

// FuzzSelection checks that every parsed selection survives a round trip through String.
func FuzzSelection(f *testing.F) {
	for _, text := range []string{"all", "none", "crash:1", "a:1-3,b:7,a:4", "a:1,,b:2", "x:0-1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseSelection(text)
		if err != nil {
			return
		}
		again, err := ParseSelection(s.String())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(s, again); diff != "" {
			t.Fatalf("%q is written as %q, which is another (-first +second):\n%s", text, s, diff)
		}
	})
}

func TestFaultSetIsReadAndWritten(t *testing.T) {
	for _, text := range []string{"all", "none", "crash", "crash,pause,cut-leader"} {
		set, err := ParseFaults(text)
		if err != nil {
			t.Fatal(err)
		}
		if set.String() != text {
			t.Errorf("%q is written as %q", text, set)
		}
	}
	if set, err := ParseFaults("no-room"); err != nil || !set.Has(DiskFull) {
		t.Errorf("a write that finds no room comes by a full disk, which %v lacks (%v)", set, err)
	}
	if _, err := ParseFaults("crash,cut-leadr"); !errors.Is(err, ErrUnknownFault) || !strings.Contains(err.Error(), "closest match: cut-leader") {
		t.Errorf("a kind that is not known is told as %v", err)
	}
}
