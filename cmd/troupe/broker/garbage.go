package broker

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// The range of GOGC that limitGarbage uses. The maximum is Go's default.
	minGCPercent = 20
	maxGCPercent = 100
	// gcPercentStep keeps GOGC from changing after every collection: a change stops the world.
	gcPercentStep = 5
)

// gcPercent returns the GOGC that lets garbage grow to headroomBytes plus the scannable part of a
// live heap. Go's default lets it grow to the whole live heap. But most of a busy broker's heap is
// batches and buffers, which have no pointers and add almost nothing to the cost of a collection.
func gcPercent(live, scannable uint64) int {
	percent := min(100*(headroomBytes+scannable)/max(live, 1), maxGCPercent)
	return max(int(percent)/gcPercentStep*gcPercentStep, minGCPercent)
}

// limitGarbage applies gcPercent after every collection, until ctx is done. GOGC in the environment
// takes precedence, and so does a memory limit, which bounds garbage by itself.
func limitGarbage(ctx context.Context) {
	if _, limited := memoryLimited(); limited || os.Getenv("GOGC") != "" {
		return
	}
	defer debug.SetGCPercent(maxGCPercent)
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	for current := maxGCPercent; ; {
		select {
		case <-ctx.Done():
			return
		case <-nextCollection():
		}
		metrics.Read(samples)
		if percent := gcPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64()); percent != current {
			current = percent
			debug.SetGCPercent(percent)
		}
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	collected := make(chan struct{})
	// The object has a pointer, so that the runtime does not pack it with others that stay alive.
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, collected)
	return collected
}
