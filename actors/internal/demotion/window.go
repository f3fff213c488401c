package demotion

import (
	"slices"
	"time"
)

const (
	// SampleEvery is the interval of a busy broker's measurements.
	SampleEvery = 150 * time.Millisecond
	// WindowTime is how long a sample counts.
	WindowTime = windowSamples * SampleEvery

	windowSamples = 14
)

// Window holds the most recent samples of a latency. The zero value is empty.
type Window struct {
	samples [windowSamples]struct{ value, at time.Duration } // a ring; unused ones have the value 0
	next    int
}

// Add adds a sample that was taken at a monotonic time.
func (w *Window) Add(value, at time.Duration) {
	s := &w.samples[w.next]
	s.value, s.at = max(value, time.Microsecond), at
	w.next = (w.next + 1) % windowSamples
}

// AddLasting is like Add for a wait that kept other samples from being taken. It stands for those too.
func (w *Window) AddLasting(value, at time.Duration) {
	for range min(1+value/SampleEvery, windowSamples) {
		w.Add(value, at)
	}
}

// High returns the upper quartile of the samples within WindowTime before now, or 0 if there are none.
// The median would miss a broker that stalls for a third of the time.
func (w *Window) High(now time.Duration) time.Duration {
	values := make([]time.Duration, 0, windowSamples)
	for _, s := range w.samples {
		if s.value > 0 && now-s.at <= WindowTime {
			values = append(values, s.value)
		}
	}
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(3*len(values)-1)/4]
}
