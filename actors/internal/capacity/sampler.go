package capacity

import (
	"slices"
	"time"

	"troupe/partitions/id"
)

const (
	// A write rate is the median of the last rateWindows windows, so that a burst does not count,
	// however large it is.
	rateWindow  = time.Minute
	rateWindows = 5
	// copySamples is about how many samples the copy rate averages.
	copySamples = 8
)

// Sample is a measurement of a local replica.
type Sample struct {
	ID        id.Replica
	Partition id.Partition
	Bytes     int64
	Written   int64 // a running total of the bytes appended, as a leader or as a follower
	Incoming  bool
}

// Sampler derives rates from one broker's samples. The zero value is ready to use.
type Sampler struct {
	replicas          map[id.Replica]*history // exactly those of the last call
	last, windowStart time.Duration
	// copied and copyTime are decaying sums, which are 0 while no replica is incoming.
	copied   int64
	copyTime time.Duration
}

type history struct {
	Sample                           // the last one
	windowWritten int64              // Written at the start of the window
	rates         [rateWindows]int64 // oldest first
	rate          int64              // their median
}

// Report takes samples of all local replicas at a monotonic time, and returns a report without the
// disk's measurement.
func (s *Sampler) Report(now time.Duration, samples []Sample) *Report {
	if s.replicas == nil {
		s.last, s.windowStart = now, now
	}
	report := &Report{Replicas: make([]Replica, len(samples))}
	kept := make(map[id.Replica]*history, len(samples))
	window, copying, copied := now-s.windowStart, false, int64(0)
	for i, sample := range samples {
		h := s.replicas[sample.ID]
		if h == nil {
			h = &history{Sample: sample, windowWritten: sample.Written}
		}
		if h.Incoming {
			copying, copied = true, copied+max(0, sample.Bytes-h.Bytes)
			h.windowWritten = sample.Written // a copy is not traffic
		}
		h.Sample, kept[sample.ID] = sample, h
		if window >= rateWindow {
			h.closeWindow(window)
		}
		report.Replicas[i] = Replica{
			ID: sample.ID, Partition: sample.Partition, Bytes: sample.Bytes, WriteRate: h.rate, Incoming: sample.Incoming,
		}
	}
	if copying {
		s.copied += copied - s.copied/copySamples
		s.copyTime += now - s.last - s.copyTime/copySamples
	} else {
		s.copied, s.copyTime = 0, 0
	}
	if window >= rateWindow {
		s.windowStart = now
	}
	s.replicas, s.last, report.CopyRate = kept, now, perSecond(s.copied, s.copyTime)
	return report
}

func (h *history) closeWindow(length time.Duration) {
	copy(h.rates[:], h.rates[1:])
	h.rates[rateWindows-1] = perSecond(h.Written-h.windowWritten, length)
	rates := h.rates
	h.windowWritten, h.rate = h.Written, median(rates[:])
}

func perSecond(bytes int64, d time.Duration) int64 { return bytes * 1000 / max(1, d.Milliseconds()) }

// median sorts values, and returns their lower median, or 0 if there are none.
func median(values []int64) int64 {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}
