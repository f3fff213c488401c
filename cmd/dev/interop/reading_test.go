package main

import (
	"slices"
	"strings"
	"testing"
)

func TestReadingIsCompared(t *testing.T) {
	written := keyedLog{{{0, "a", "1"}, {1, "b", "2"}, {2, "a", "3"}, {3, "c", "4"}, {4, "c", null}, {5, "d", "5"}}}
	for _, tc := range []struct {
		name     string
		from     int64
		received string
		want     verdict
	}{
		{"complete", 0, "1 b 2,2 a 3,4 c -,5 d 5", pass},
		{"from a removed offset", 3, "4 c -,5 d 5,6 roll -", pass},
		{"before the start", 3, "2 a 3,4 c -,5 d 5", rewound},
		{"repeated", 0, "1 b 2,2 a 3,2 a 3,4 c -,5 d 5", rewound},
		{"no tombstone", 0, "1 b 2,2 a 3,5 d 5", skipped},
		{"no last record", 3, "4 c -,6 roll -", skipped},
		{"a removed record", 3, "3 c 4,4 c -,5 d 5", misread},
		{"another value", 3, "4 c -,5 d 6", misread},
		{"an extra record", 3, "4 c -,5 d 5,6 e 6", misread},
	} {
		r := newReading()
		for event := range strings.SplitSeq(tc.received, ",") {
			if err := r.apply("record m 0 " + event); err != nil {
				t.Fatal(err)
			}
		}
		got := pass
		if o := r.compare("m", written.latest(), []int64{tc.from}); o != nil {
			got = o.verdict
		}
		if got != tc.want {
			t.Errorf("%s: verdict %q, want %q", tc.name, got, tc.want)
		}
		if r.checkReached("m", []int64{6}) != nil || r.checkReached("m", []int64{8}) == nil {
			t.Errorf("%s: checkReached must accept offset 6 and reject offset 8", tc.name)
		}
	}
}

func TestRemovedOffsets(t *testing.T) {
	got, err := removedOffsets(keyedLog{{{offset: 1}, {offset: 4}, {offset: 5}, {offset: 8}}})
	if want := []int64{6}; err != nil || !slices.Equal(got, want) {
		t.Errorf("removedOffsets() = %v, %v; want %v", got, err, want)
	}
	if _, err := removedOffsets(keyedLog{{{offset: 0}, {offset: 1}, {offset: 2}}}); err == nil {
		t.Error("removedOffsets() returned no error for a log that is not compacted")
	}
}
