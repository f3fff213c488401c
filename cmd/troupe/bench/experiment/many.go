package experiment

import (
	"context"
	"io"
	"time"
)

// Many holds the options of `troupe bench many`.
type Many struct {
	In          string        // the directory for temporary directories
	Partitions  int32         // of the topic; 0: each part has its own default
	Topics      int           // created by the part "topics"
	Brokers     int           // the cluster size of that part
	Clients     int           // connections of the part "requests"
	Pairs       int           // rounds of each comparison
	Rate        float64       // records per second in the part "neighbours"
	RecordBytes int           // of a value
	Duration    time.Duration // of a timed measurement
	Rest        time.Duration // idle time before resource usage is measured
	Patience    time.Duration // timeout for creating, opening or deleting partitions
	// Tell receives progress messages.
	Tell func(format string, values ...any)
}

// Part is one measurement of `troupe bench many`. Each starts its own broker.
type Part struct {
	Name    string
	Measure func(context.Context, *Many) (Figures, error)
}

// Figures are the results of a part. They can be marshaled as JSON.
type Figures interface {
	// Write prints the figures as text.
	Write(w io.Writer)
}

// Parts lists all parts in the order in which they run.
var Parts = []Part{
	{"start", measureStart},
	{"neighbours", measureNeighbours},
	{"topics", measureTopics},
	{"partitions", measurePartitions},
	{"requests", measureRequests},
}

// partitionsOr returns the configured partition count, or else the part's default.
func (m *Many) partitionsOr(own int32) int32 {
	if m.Partitions > 0 {
		return m.Partitions
	}
	return own
}
