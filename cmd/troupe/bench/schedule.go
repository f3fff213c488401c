package bench

import (
	"math"
	"time"
)

// Schedule fixes when each record is due: record i at i/Rate after the start of the run. Nothing
// that happens during the run changes it.
type Schedule struct {
	Rate     float64       // records per second; 0: every record is due from the beginning
	Records  int64         // ends the schedule; 0: Duration does
	Duration time.Duration // ends the schedule if Records is 0
}

// At returns when record i is due.
func (s Schedule) At(i int64) time.Duration {
	if s.Rate <= 0 {
		return 0
	}
	return time.Duration(math.Ceil(float64(i) / s.Rate * float64(time.Second)))
}

// Due returns how many records are due after the elapsed time, up to the schedule's total.
func (s Schedule) Due(elapsed time.Duration) int64 {
	if s.Rate <= 0 {
		return s.total()
	}
	return min(s.total(), s.before(elapsed+1))
}

// Ended reports whether the schedule is complete.
func (s Schedule) Ended(sent int64, elapsed time.Duration) bool {
	return sent >= s.total() || s.Records == 0 && s.Rate <= 0 && elapsed >= s.Duration
}

// total returns the schedule's record count, or MaxInt64 if only time ends it.
func (s Schedule) total() int64 {
	switch {
	case s.Records > 0:
		return s.Records
	case s.Rate > 0:
		return s.before(s.Duration)
	}
	return math.MaxInt64
}

// before counts the records due before t. It corrects the rounded product with At.
func (s Schedule) before(t time.Duration) int64 {
	n := max(0, int64(t.Seconds()*s.Rate))
	for n > 0 && s.At(n-1) >= t {
		n--
	}
	for s.At(n) < t {
		n++
	}
	return n
}
