package actors

import (
	"testing"

	"troupe/partitions"
)

func TestFetchFrameCarriesCachedOnly(t *testing.T) {
	for _, isolation := range []partitions.Isolation{partitions.ReadCommitted, partitions.ReadUncommitted} {
		for _, cachedOnly := range []bool{false, true} {
			want := partitions.Fetch{Offset: 2, MaxBytes: 2, Isolation: isolation, CachedOnly: cachedOnly}
			q := &fetchRequest{Fetch: want}
			r := frameReader{rest: q.appendTo(nil, 0)}
			if len(r.rest) > q.size() {
				t.Errorf("%+v takes %d bytes, more than its size", want, len(r.rest))
			}
			if got, err := r.fetch(0); got != want || err != nil {
				t.Errorf("got %+v, %v; want %+v", got, err, want)
			}
		}
	}
}
