package scrub

import "time"

const (
	// MinAutoBytes is the default for the lowest automatic rate: 16 reads per second.
	MinAutoBytes = 4 << 20
	// minScrubPause applies even after a log with nothing to read. Visiting thousands of them without a
	// pause would keep all CPUs busy.
	minScrubPause = time.Millisecond
	// congestedScrubYield is the ratio of pausing to reading on a congested disk. Otherwise it is 1.
	congestedScrubYield = 19
	// maxScrubYield keeps one stalled read from stopping the scrub for long.
	maxScrubYield = time.Minute
)

// scrubPause returns the pause after a read. Besides keeping to the rate, it grows with the time that
// the read took, so the scrub slows down when clients keep the disk or the pool busy.
func scrubPause(bytes, rate int64, took time.Duration, congested bool) time.Duration {
	yielded := took
	if congested {
		yielded *= congestedScrubYield
	}
	return max(time.Duration(bytes)*time.Second/time.Duration(rate)-took, min(yielded, maxScrubYield), minScrubPause)
}

// scrubRate returns the bytes per second that finish a pass within 80 % of its period. A pass that has
// lost time reads at most twice as fast as one that has not.
func scrubRate(total, left int64, elapsed, period time.Duration) int64 {
	target := 0.8 * period.Seconds()
	even := float64(total) / target
	if elapsed.Seconds() >= target {
		return int64(2 * even)
	}
	return int64(min(max(float64(left)/(target-elapsed.Seconds()), even), 2*even))
}

// measure asks the partitions for the sizes that adjustRate needs.
func (s *scrubber[R]) measure(now time.Duration) {
	if s.limits.Auto {
		s.measuredAt = now
		for _, a := range s.replicas() {
			s.broker.Send(a.Actor(), Measure{})
		}
	}
}

// adjustRate derives the rate from the stored bytes, unless it is fixed.
func (s *scrubber[R]) adjustRate(now time.Duration) {
	if !s.limits.Auto {
		return
	}
	done, left := s.split(s.progress.Partition)
	doneBytes, leftBytes := sumLogBytes(done), sumLogBytes(left)
	rate := scrubRate(doneBytes+leftBytes, leftBytes-s.progress.Position.Bytes, s.progress.Elapsed, s.limits.Every)
	s.rate = max(rate, s.limits.Bytes)
	if now-s.measuredAt >= scrubMeasureEvery {
		s.measure(now)
	}
}

func sumLogBytes[R Replica](all []R) (bytes int64) {
	for _, a := range all {
		bytes += a.LogBytes()
	}
	return bytes
}
