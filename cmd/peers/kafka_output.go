package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// performance is what ProducerPerformance says.
type performance struct {
	records  int64
	rate     float64 // records per second, of the whole run
	warm     float64 // the same without the first of its intervals of five seconds, if there are more
	p50, p99 float64 // ms
}

var (
	// producerInterval is a line it prints every five seconds: "226924 records sent, 45294.2 records/sec (4.32 MB/sec), 137.0 ms
	// avg latency, 1893.0 ms max latency."
	producerInterval = regexp.MustCompile(`(?m)^(\d+) records sent, ([\d.]+) records/sec .* max latency\.$`)
	// producerLine is its last line: "5000000 records sent, 139264.1 records/sec (13.28 MB/sec), 2958.05 ms avg latency, 6363.00
	// ms max latency, 3494 ms 50th, 5689 ms 95th, 6015 ms 99th, 6275 ms 99.9th."
	producerLine = regexp.MustCompile(`(?m)^(\d+) records sent, ([\d.]+) records/sec .* (\d+) ms 50th, \d+ ms 95th, (\d+) ms 99th`)
)

// parseProducer reads the output of ProducerPerformance. Latencies count from the call of send, in whole milliseconds.
func parseProducer(text string) (performance, error) {
	m := producerLine.FindStringSubmatch(text)
	if m == nil {
		return performance{}, fmt.Errorf("ProducerPerformance printed no summary: %s", lastLine(text))
	}
	var p performance
	var err error
	if p.records, err = strconv.ParseInt(m[1], 10, 64); err != nil {
		return performance{}, err
	}
	for i, into := range []*float64{&p.rate, &p.p50, &p.p99} {
		if *into, err = strconv.ParseFloat(m[i+2], 64); err != nil {
			return performance{}, err
		}
	}
	p.warm = p.rate
	intervals := producerInterval.FindAllStringSubmatch(text, -1)
	if len(intervals) < 2 {
		return p, nil
	}
	var records, seconds float64
	for _, m := range intervals[1:] {
		n, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return performance{}, err
		}
		rate, err := strconv.ParseFloat(m[2], 64)
		if err != nil {
			return performance{}, err
		}
		records, seconds = records+n, seconds+n/max(rate, 1)
	}
	p.warm = records / max(seconds, 1e-9)
	return p, nil
}

// checkConsumed reads the output of ConsoleConsumer, which says how much it has read, and ends without an error where that is too little.
func checkConsumed(text string, records int) error {
	if !strings.Contains(text, fmt.Sprintf("Processed a total of %d messages", records)) {
		return fmt.Errorf("ConsoleConsumer did not read %d records: %s", records, lastLine(text))
	}
	return nil
}
