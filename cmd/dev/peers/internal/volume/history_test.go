package volume

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestHistory(t *testing.T) {
	whole := map[int64]uint32{1: 1, 2: 2, 3: 3}
	for _, c := range []struct {
		want            string
		now, start, end int64
		read            map[int64]uint32
	}{
		{"<nil>", 10, 1, 4, whole},
		{"<nil>", 11, 2, 5, map[int64]uint32{2: 2, 3: 3, 4: 4}},
		{"went back", 10, 0, 4, whole},
		{"at an age of 9s", 10, 2, 4, whole},
		{"less than retention.bytes", 20, 3, 4, whole},
		{"log ends at 3", 10, 1, 3, whole},
		{"offset 2 is missing", 10, 1, 4, map[int64]uint32{1: 1, 3: 3}},
		{"offset 3 is missing or changed", 10, 1, 4, map[int64]uint32{1: 1, 2: 2, 3: 9}},
	} {
		h := history{maxAge: 10 * time.Second, maxBytes: 2 * historyValueBytes, records: map[int64]ackedRecord{}}
		var err error
		for i := range int64(4) {
			err = errors.Join(err, h.acknowledge(i, ackedRecord{uint32(i), time.Unix(i, 0)}))
		}
		err = errors.Join(err, h.observeStart(1, time.Unix(10, 0)),
			h.observeStart(c.start, time.Unix(c.now, 0)), h.check(c.end, c.read))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
		if h.acknowledge(3, ackedRecord{}) == nil {
			t.Error("an offset was acknowledged twice")
		}
	}
}
