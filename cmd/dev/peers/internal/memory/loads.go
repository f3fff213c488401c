package memory

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/client"
)

// A load is a crowd of clients that repeat one kind of request.
type load struct {
	name        string
	clients     int
	data        dataset
	connect     connector
	minDuration time.Duration // if it needs longer than -duration
}

var loads = []load{
	{name: "native-write-small", clients: 32, data: smallWrites, connect: nativeWriter(smallWrites, 10_000, shortValue, client.CodecNone)},
	{name: "native-write-large", clients: 16, data: largeWrites, connect: nativeWriter(largeWrites, 1, randomValue, client.CodecNone)},
	{name: "native-write-gzip", clients: 16, data: largeWrites, connect: nativeWriter(largeWrites, 1, packableValue, client.CodecGzip)},
	{name: "kafka-write-small", clients: 200, data: smallWrites, connect: kafkaWriter(smallWrites, 90_000, shortValue, client.CodecNone)},
	{name: "kafka-write-large", clients: 30, data: largeWrites, connect: kafkaWriter(largeWrites, 1, randomValue, client.CodecNone)},
	{name: "kafka-write-gzip", clients: 200, data: largeWrites, connect: kafkaWriter(largeWrites, 1, packableValue, client.CodecGzip)},
	{name: "http-write-small", clients: 32, data: smallWrites, connect: httpWriter(smallWrites, "lines", "identity", shortLines)},
	{name: "http-write-large", clients: 100, data: largeWrites, connect: httpWriter(largeWrites, "raw", "identity", largeBody)},
	{name: "http-write-gzip", clients: 1000, data: smallWrites, connect: httpWriter(smallWrites, "lines", "gzip", packedLines)},

	{name: "native-read-same", clients: 30, data: oneLarge, connect: nativeReader(oneLarge)},
	{name: "native-read-different", clients: 30, data: manyLarge, connect: nativeReader(manyLarge)},
	{name: "kafka-read-same", clients: 30, data: oneLarge, connect: kafkaReader(oneLarge)},
	{name: "kafka-read-different", clients: 30, data: manyLarge, connect: kafkaReader(manyLarge)},
	{name: "http-read-same", clients: 100, data: oneLarge, connect: pageReader(oneLarge)},
	{name: "http-read-different", clients: 100, data: manyLarge, connect: pageReader(manyLarge)},
	{name: "http-read-zeros", clients: 4, data: zeros, connect: pageReader(zeros)},
	{name: "events-same", clients: 100, data: oneLarge, connect: eventReader(oneLarge)},
	{name: "events-different", clients: 100, data: manyLarge, connect: eventReader(manyLarge)},

	{name: "registry", clients: 64, connect: registryClient},
	{name: "console", clients: 30, data: oneLarge, connect: consoleReader(oneLarge)},

	{name: "native-acquire", clients: 32, data: nativeJobs, connect: nativeWorker(nativeJobs)},
	{name: "http-acquire", clients: 100, data: httpJobs, connect: httpWorker(httpJobs)},
	// This is last so that, among other loads too, its jobs become due while the clients run.
	{name: "scheduled", clients: 100, data: scheduledJobs, connect: httpWorker(scheduledJobs), minDuration: 12 * time.Second},
}

// A mix is the loads that run at once in a case.
type mix struct {
	name  string
	loads []load
}

func loadNames() string {
	var names []string
	for _, l := range loads {
		names = append(names, l.name)
	}
	return strings.Join(names, ", ")
}

// chooseMixes parses -rows.
func chooseMixes(rows string) (mixes []mix, err error) {
	together := mix{"together", loads}
	for row := range strings.SplitSeq(rows, ",") {
		switch row {
		case "all":
			for _, l := range loads {
				mixes = append(mixes, mix{l.name, []load{l}})
			}
			mixes = append(mixes, together)
		case together.name:
			mixes = append(mixes, together)
		default:
			m := mix{name: row}
			for name := range strings.SplitSeq(row, "+") {
				i := slices.IndexFunc(loads, func(l load) bool { return l.name == name })
				if i < 0 {
					return nil, fmt.Errorf("-rows accepts all, together, or some of %s, but not %q", loadNames(), name)
				}
				m.loads = append(m.loads, loads[i])
			}
			mixes = append(mixes, m)
		}
	}
	return mixes, nil
}
