package id

import "slices"

// Gap is a range of offsets without records, from First to below Next.
type Gap struct{ First, Next Offset }

func (g Gap) size() Offset { return g.Next - g.First }

// Gaps lists the offsets that a partition skipped in repairs, recoveries and restores. The gaps are
// in order and neither empty nor adjacent. A list is immutable, so it can be shared.
type Gaps []Gap

const (
	// MaxGaps is the max length of Gaps. A restore can leave a gap for every transaction marker.
	MaxGaps = 16
	// MaxRecords is more records than a partition can hold. A longer range of offsets has a gap.
	MaxRecords = RecoveryGap / 2
)

// With returns a list that also covers the offsets of gap. Above MaxGaps, it omits the smallest gap.
func (g Gaps) With(gap Gap) Gaps {
	if gap.size() <= 0 {
		return g
	}
	lo := len(g) - len(g.From(gap.First-1))
	hi := lo
	for ; hi < len(g) && g[hi].First <= gap.Next; hi++ {
		gap = Gap{min(gap.First, g[hi].First), max(gap.Next, g[hi].Next)}
	}
	all := slices.Concat(g[:lo], Gaps{gap}, g[hi:])
	if len(all) <= MaxGaps {
		return all
	}
	smallest := 0
	for i := range all {
		if all[i].size() < all[smallest].size() {
			smallest = i
		}
	}
	return slices.Delete(all, smallest, smallest+1)
}

// From returns the gaps that end after start, or nil.
func (g Gaps) From(start Offset) Gaps {
	for i := range g {
		if g[i].Next > start {
			return g[i:]
		}
	}
	return nil
}

// Skipped returns how many offsets from start to below end are in gaps.
func (g Gaps) Skipped(start, end Offset) (n int64) {
	for _, gap := range g {
		n += int64(max(0, min(gap.Next, end)-max(gap.First, start)))
	}
	return n
}

// Count returns how many offsets from start to below end are outside gaps. It also omits the gaps
// of recoveries that the list lacks, because it may come from a broker that reports no gaps.
func (g Gaps) Count(start, end Offset) int64 {
	return max(0, int64(end-start)-g.Skipped(start, end)) % RecoveryGap
}

// Valid reports whether the list satisfies the invariants of Gaps.
func (g Gaps) Valid() bool {
	previous := Offset(-1)
	for _, gap := range g {
		if gap.First <= previous || gap.Next <= gap.First {
			return false
		}
		previous = gap.Next
	}
	return len(g) <= MaxGaps
}
