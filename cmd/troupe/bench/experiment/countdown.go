package experiment

import "time"

// countdown spaces out the polls of a partition count that falls to zero. Counting thousands of
// partitions takes milliseconds of CPU time, so frequent polls would dominate the measured p99.
type countdown struct {
	at   time.Time // of the last poll; zero before the first
	left int64     // at that poll
}

const (
	shortestPause = 20 * time.Millisecond
	longestPause  = 2 * time.Second
)

// next takes the current count and returns the pause before the next poll: a third of the estimated
// remaining time. This needs few polls and still detects the end promptly.
func (c *countdown) next(now time.Time, left int64) time.Duration {
	passed, done := now.Sub(c.at), c.left-left
	c.at, c.left = now, left
	if done <= 0 {
		return shortestPause
	}
	rest := passed * time.Duration(left) / time.Duration(done)
	return max(shortestPause, min(rest/3, 2*passed, longestPause)) // a short sample predicts little
}
