package replica

import (
	"testing"
	"time"

	"troupe/partitions"
)

func TestStreamTableIsBounded(t *testing.T) {
	var table streamTable
	link := func(stream, after uint64) partitions.Link {
		return partitions.Link{Stream: partitions.StreamID{Number: stream}, Number: after + 1, After: after}
	}
	for stream := uint64(1); stream <= 3*maxStreams; stream++ {
		table.accept(link(stream, 0), 0)
	}
	if n := len(table.current) + len(table.previous); n > 2*maxStreams {
		t.Errorf("the table holds %d streams", n)
	}
	if table.follows(link(1, 1)) || !table.follows(link(2*maxStreams, 1)) {
		t.Error("the oldest stream must be forgotten, and the last maxStreams kept")
	}
	for i := range time.Duration(2) {
		table.accept(link(1, 0), (i+1)*streamGeneration)
	}
	if len(table.current) != 1 || len(table.previous) != 1 {
		t.Errorf("idle streams were kept: %d and %d", len(table.current), len(table.previous))
	}
}
