package console

import (
	"math"
	"sync"
	"time"
)

// Bounds of a history. A series takes 3 KiB, so a full history takes 3 MiB.
const (
	maxSamples = 360 // per series: one hour
	maxSeries  = 1000
)

// seriesKey identifies a series. The group is "" in a series of throughput.
type seriesKey struct{ group, topic string }

// notStarted is the value of a series before it began. A value that could not be measured is NaN.
const notStarted = -1

// history keeps the most recent samples of a metric in memory. It is safe for concurrent use.
type history struct {
	mu sync.Mutex
	// times and every series are rings: sample n is at index n % maxSamples.
	samples int
	times   [maxSamples]time.Time
	series  map[seriesKey]*[maxSamples]float64
	// overLimit is set while the cluster is too large to sample. There are no series then, because
	// the sum of only some of them would mislead.
	overLimit bool
}

// add records one sample, and reports whether it is within maxSeries. If the sample is complete,
// series that it does not list are dropped; otherwise their value is unknown.
func (h *history) add(now time.Time, values map[seriesKey]float64, complete bool) bool {
	if len(values) > maxSeries {
		h.overflow()
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.series == nil {
		h.series = map[seriesKey]*[maxSamples]float64{}
	}
	at := h.samples % maxSamples
	h.samples++
	h.times[at], h.overLimit = now, false
	kept := len(values)
	for key, ring := range h.series {
		if _, listed := values[key]; listed {
			continue
		}
		ring[at] = math.NaN()
		if complete || kept == maxSeries {
			delete(h.series, key)
		} else {
			kept++
		}
	}
	for key, value := range values {
		if h.series[key] == nil {
			ring := new([maxSamples]float64)
			for i := range ring {
				ring[i] = notStarted
			}
			h.series[key] = ring
		}
		h.series[key][at] = value
	}
	return true
}

// overflow discards all series until the next add.
func (h *history) overflow() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.series, h.samples, h.overLimit = nil, 0, true
}

// point is one sample. Its value is NaN if it is unknown.
type point struct {
	time  time.Time
	value float64
}

// sum adds up the series that match, oldest sample first. A sum is unknown if any of its terms is.
func (h *history) sum(match func(seriesKey) bool) (points []point, overLimit bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := max(0, h.samples-maxSamples)
	points = make([]point, h.samples-first)
	for i := range points {
		points[i] = point{h.times[(first+i)%maxSamples], notStarted}
	}
	for key, ring := range h.series {
		if !match(key) {
			continue
		}
		for i := range points {
			if value := ring[(first+i)%maxSamples]; value != notStarted {
				points[i].value = max(0, points[i].value) + value
			}
		}
	}
	for len(points) > 0 && points[0].value == notStarted {
		points = points[1:]
	}
	return points, h.overLimit
}

// latest returns the newest sample of a series, or -1 if it is unknown.
func (h *history) latest(key seriesKey) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	ring := h.series[key]
	if ring == nil || math.IsNaN(ring[(h.samples-1)%maxSamples]) {
		return -1
	}
	return int64(math.Round(ring[(h.samples-1)%maxSamples]))
}
