package experiment

import "time"

// countdown spaces the looks at a number of partitions that falls to zero. Counting thousands takes a processor for milliseconds: done many times a
// second, it would be the 99th percentile of whatever is measured meanwhile.
type countdown struct {
	at   time.Time // of the last look; zero before the first
	left int64     // at that look
}

const (
	shortestPause = 20 * time.Millisecond
	longestPause  = 2 * time.Second
)

// next takes what is left now, and returns the pause until the next look: a third of the time that the rest takes at the latest rate. So looks are few,
// and the end is still seen at once.
func (c *countdown) next(now time.Time, left int64) time.Duration {
	passed, done := now.Sub(c.at), c.left-left
	c.at, c.left = now, left
	if done <= 0 {
		return shortestPause
	}
	rest := passed * time.Duration(left) / time.Duration(done)
	return max(shortestPause, min(rest/3, 2*passed, longestPause)) // a rate of a short time says little about a long one
}
