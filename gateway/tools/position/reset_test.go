package position

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestOffsetsThatWereNotMeantAreRefused(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for offset, likeTime := range map[id.Offset]bool{
		1_799e6: true, 1_799e9: true, 1_799e12: true, 1_799e15: true,
		101: false, 20270104: false, 1e9: false, 1e12: false, 1<<31 - 1: false, 9_999_999_999_999: false, 1<<63 - 1: false,
	} {
		p := Position{Kind: Offset, Offset: offset}
		if p.CheckClamped([]id.Offset{100, 7}, now) == nil {
			t.Errorf("%d beyond every end is accepted", offset)
		}
		if err := p.CheckClamped([]id.Offset{100, offset}, now); (err != nil) != likeTime {
			t.Errorf("%d beyond one end: %v", offset, err)
		}
		if err := p.CheckClamped([]id.Offset{offset}, now); err != nil {
			t.Errorf("%d within the log: %v", offset, err)
		}
	}
}

func TestMistypedRelativeTimesAreRefused(t *testing.T) {
	for _, text := range []string{"--1h", "-+1h", "--7d", "−-1h", "-NaNd", "-Infd", "-1e9d", "-6M", "-"} {
		if got, err := Parse(text, time.Unix(1_800_000_000, 0)); err == nil {
			t.Errorf("Parse(%q) = %+v", text, got)
		}
	}
}
