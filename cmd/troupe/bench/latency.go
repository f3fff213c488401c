package bench

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Histograms cover one microsecond to ten minutes, with three significant digits.
const (
	shortest = 1
	longest  = int64(10 * time.Minute / time.Microsecond)
	digits   = 3
)

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(shortest, longest, digits) }

// Thousands of three-digit histograms would take gigabytes, so above manyPartitions they have two.
const (
	manyPartitions = 100
	fewerDigits    = 2
)

// newPartitionHistogram returns the histogram for one of the given number of partitions.
func newPartitionHistogram(partitions int) *hdrhistogram.Histogram {
	if partitions > manyPartitions {
		return hdrhistogram.New(shortest, longest, fewerDigits)
	}
	return newHistogram()
}

// record adds a latency, clamped to the histogram's range.
func record(h *hdrhistogram.Histogram, d time.Duration) {
	_ = h.RecordValue(min(max(int64(d/time.Microsecond), shortest), longest)) // cannot fail in range
}

// Latency summarizes a histogram. All fields except Count and Histogram are in milliseconds.
type Latency struct {
	Count int64   `json:"count"`
	Mean  float64 `json:"mean_ms"`
	P50   float64 `json:"p50_ms"`
	P90   float64 `json:"p90_ms"`
	P95   float64 `json:"p95_ms"`
	P99   float64 `json:"p99_ms"`
	P999  float64 `json:"p99_9_ms"`
	P9999 float64 `json:"p99_99_ms"`
	Max   float64 `json:"max_ms"`
	// Histogram is the full distribution in microseconds, in HdrHistogram's compressed V2 encoding
	// and base64. Any HdrHistogram library can read it.
	Histogram string `json:"hdr_histogram_us"`
}

// Summarize summarizes a histogram of microseconds.
func Summarize(h *hdrhistogram.Histogram) Latency {
	l := Latency{Count: h.TotalCount(), Mean: h.Mean() / 1000, Max: float64(h.Max()) / 1000}
	for _, q := range []struct {
		at   float64
		into *float64
	}{{50, &l.P50}, {90, &l.P90}, {95, &l.P95}, {99, &l.P99}, {99.9, &l.P999}, {99.99, &l.P9999}} {
		*q.into = float64(h.ValueAtPercentile(q.at)) / 1000
	}
	if encoded, err := h.Encode(hdrhistogram.V2CompressedEncodingCookieBase); err == nil {
		l.Histogram = string(encoded)
	}
	return l
}
