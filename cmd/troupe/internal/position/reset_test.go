package position

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestOnlyOffsetsLikeTimesAreRefused(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for offset, refused := range map[id.Offset]bool{
		1_799e6: true, 1_799e9: true, 1_799e12: true, 1_799e15: true,
		101: false, 1e9: false, 1e12: false, 1<<31 - 1: false, 9_999_999_999_999: false, 1<<63 - 1: false,
	} {
		p := Position{Kind: Offset, Offset: offset}
		if err := p.CheckClamped(100, now); (err != nil) != refused {
			t.Errorf("%d beyond the end: %v", offset, err)
		}
		if err := p.CheckClamped(offset, now); err != nil {
			t.Errorf("%d within the log: %v", offset, err)
		}
	}
}
