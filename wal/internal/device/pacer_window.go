package device

import "time"

const (
	// maxDoublings lets the window reach 8 MiB.
	maxDoublings = 5
	// fastLatency is a write latency that is always acceptable.
	fastLatency = 1500 * time.Microsecond
	// overlapLatency is acceptable for the first doubling, without which the device is idle between two
	// requests. It is just too short for two requests to a small cloud volume, which one keeps busy.
	overlapLatency = 4 * time.Millisecond
	// On a slower device, trying a larger window delays commits for a tick, so only long work does it:
	// first after probeTicks, and then stepTicks after a success or retryTicks after a failure.
	// Any device waits stepTicks after a failure: a volume at its bandwidth limit is fast just below it.
	probeTicks = 60
	stepTicks  = 10
	retryTicks = 240
)

// pacerWindow chooses how many bytes the pacer allows in flight: BulkBytes, doubled for as long as that
// makes the device's writes less than a quarter slower. A device with much bandwidth or a high latency
// needs a large window, or background work would fall behind the producers for ever. Without the kernel's
// counters, the window grows as far as it is used.
type pacerWindow struct {
	doublings int
	reference time.Duration // the moving average of the write latency with the smallest window
	holdTicks int           // until it may grow if twice the latency would not be acceptable
}

func acceptableLatency(doublings int) time.Duration {
	if doublings == 1 {
		return overlapLatency
	}
	return fastLatency
}

// tick takes the mean write latency since the last tick, and whether paced I/O has used the window.
func (w *pacerWindow) tick(latency time.Duration, used bool) {
	if w.doublings == 0 {
		w.reference += (latency - w.reference) / 8
	}
	switch {
	case !used:
		w.doublings, w.holdTicks = max(w.doublings-1, 0), probeTicks
	case w.doublings > 0 && latency > max(acceptableLatency(w.doublings), w.reference+w.reference/4):
		w.doublings, w.holdTicks = w.doublings-1, retryTicks
	case w.holdTicks > retryTicks-stepTicks, w.holdTicks > 0 && 2*latency > acceptableLatency(w.doublings+1):
		w.holdTicks--
	case w.doublings == 0: // the overlap is no probe, so it does not bring the next one forward
		w.doublings, w.holdTicks = 1, max(w.holdTicks, stepTicks)
	default:
		w.doublings, w.holdTicks = min(w.doublings+1, maxDoublings), stepTicks
	}
}
