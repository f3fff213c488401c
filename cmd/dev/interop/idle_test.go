package main

import (
	"fmt"
	"testing"
)

func TestIdleVerdicts(t *testing.T) {
	a, b, aborted := entry{0, "a", "1"}, entry{9, "b", "2"}, entry{2, abortedKey, "3"}
	for _, tc := range []struct {
		name     string
		client   client
		received []entry
		fetches  int
		want     verdict
	}{
		{"each record once", client{}, []entry{a, b}, 1, pass},
		{"starts again", client{}, []entry{a, b, a, b}, 1, rewound},
		{"misses a record", client{}, []entry{b}, 1, skipped},
		{"aborted record", client{}, []entry{a, aborted, b}, 1, misread},
		{"aborted record without transactions", client{noTransactions: true}, []entry{a, aborted, b}, 1, pass},
		{"aborted record twice", client{noTransactions: true}, []entry{a, aborted, aborted, b}, 1, rewound},
		{"repeats its fetch", client{}, []entry{a, b}, 10_000, spins},
	} {
		r := idleReader{newSession(tc.client), newReading(), &fetchMonitor{}}
		for _, e := range tc.received {
			if err := r.apply(fmt.Sprint("record ", groupMember, " 0 ", e.offset, " ", e.key, " ", e.digest)); err != nil {
				t.Fatal(err)
			}
		}
		for range tc.fetches {
			r.fetches.observe(fetchFrame(r.name, 11, 10)[4:])
		}
		if got := r.judge([]entry{a, b}, ""); got.verdict != tc.want {
			t.Errorf("%s: judge() = %v, want %q", tc.name, got, tc.want)
		}
	}
}

func TestIdleCommits(t *testing.T) {
	const afterRecords, end = 10, 15
	for _, tc := range []struct {
		commitsRecords bool
		committed      int64
		ok             bool
	}{
		{false, end, true}, {false, end - 1, false}, {false, end + 1, false},
		{true, end, true}, {true, afterRecords, true}, {true, afterRecords - 1, false},
	} {
		r := idleReader{session: newSession(client{commitsRecords: tc.commitsRecords})}
		if err := r.checkCommit(tc.committed, afterRecords, end); (err == nil) != tc.ok {
			t.Errorf("%+v: checkCommit() = %v", tc, err)
		}
	}
}
