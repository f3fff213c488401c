package replica

import (
	"math/rand/v2"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// TestAppendMarks compares with the true append time of every record.
func TestAppendMarks(t *testing.T) {
	const span, step = partitions.RetentionGrace, 500 * time.Millisecond
	random := rand.New(rand.NewPCG(1, 2))
	var m appendMarks
	var appended []time.Duration // by offset
	for now := time.Duration(0); now < 10*span; now += step {
		if now/span%3 != 2 { // every third span is idle
			for range random.IntN(3) {
				appended = append(appended, now)
			}
		}
		old := m.advance(now, id.Offset(len(appended)), span)
		if old > 0 && now-appended[old-1] < span {
			t.Fatalf("at %v, offset %d counts as old, but was appended at %v", now, old-1, appended[old-1])
		}
		if int(old) < len(appended) && now-appended[old] > span+2*span/marksPerSpan {
			t.Fatalf("at %v, offset %d does not count as old, but was appended at %v", now, old, appended[old])
		}
		if len(m.marks) > 2*marksPerSpan+2 {
			t.Fatalf("at %v there are %d marks", now, len(m.marks))
		}
	}
}
