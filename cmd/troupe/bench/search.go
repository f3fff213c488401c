package bench

import (
	"context"
	"time"
)

// Search bisects for the highest rate that passes a test. It never tries a rate above one that
// failed.
type Search struct {
	passed, failed float64
	left           int
}

// searchClose is the relative gap at which the search ends. Most machines are noisier than that.
const searchClose = 0.04

// NewSearch returns a search below a rate that is assumed to fail, with at most the given number of
// tries.
func NewSearch(fails float64, tries int) *Search { return &Search{failed: fails, left: tries} }

// Next returns the rate to try, or false when the search is over.
func (s *Search) Next() (rate float64, ok bool) {
	if s.left == 0 || s.failed-s.passed <= searchClose*s.failed {
		return 0, false
	}
	return (s.passed + s.failed) / 2, true
}

// Tell records the result for a rate that Next returned.
func (s *Search) Tell(rate float64, passed bool) {
	s.left--
	if passed {
		s.passed = rate
	} else {
		s.failed = rate
	}
}

// searchTries keeps a search short enough to wait for, at a few seconds per try.
const searchTries = 8

// FindRate searches for the highest rate that is sustained without errors and with a p99 produce
// latency within the bound. It first measures the max throughput, and tries rates below that. It
// passes every run to onResult, and returns the best run, or nil if no rate passed.
func FindRate(ctx context.Context, l Load, p99 time.Duration, onResult func(*Result)) (*Result, error) {
	l.Rate = 0
	peak, err := Produce(ctx, l)
	if err != nil {
		return nil, err
	}
	peak.Note = "as fast as possible"
	onResult(peak)
	var best *Result
	search := NewSearch(peak.Achieved, searchTries)
	for {
		rate, ok := search.Next()
		if !ok {
			return best, nil
		}
		l.Rate = rate
		r, err := Produce(ctx, l)
		if err != nil {
			return nil, err
		}
		passed := r.keepsUp(p99)
		r.Note = "too slow"
		if passed {
			best, r.Note = r, "fast enough"
		}
		onResult(r)
		search.Tell(rate, passed)
	}
}

// keptUp is the share of the offered rate that must be achieved. It tolerates the last records of a
// short run, but not a broker that falls behind steadily.
const keptUp = 0.98

func (r *Result) keepsUp(p99 time.Duration) bool {
	return r.Errors == 0 && r.Achieved >= keptUp*r.Offered && r.Produce.P99 <= float64(p99)/float64(time.Millisecond)
}
