package journal

import (
	"sync/atomic"
	"time"

	"troupe/wal/internal/device"
)

const (
	// A device is saturated if groups follow each other with hardly a pause, take slowGroup on average,
	// and have the size of largeGroupRecords of the largest records. Small groups show only latency.
	slowGroup         = 10 * time.Millisecond
	largeGroupRecords = 4
	// The kernel's counters must agree, if it has any.
	busyUtilization  = 0.9
	congestedLatency = 4 * time.Millisecond
	// congestionHold outlasts several releases of a busy journal.
	congestionHold = 10 * time.Second
	// saturationHold is how long a saturation outlasts its load.
	saturationHold = 2 * time.Second
	// saturationExpiry is how long a measured capacity is trusted. Other work may have lowered it.
	saturationExpiry = 10 * time.Minute
)

// saturation detects that the device lacks the bandwidth to write small commits twice. A log then syncs
// its own files whenever it has collected as much as the largest record. The commit that reaches that size
// is written once, and the earlier ones take no further operation.
//
// That relieves the device, so its latency no longer shows when to stop. The saturation therefore lasts
// while the device is busy and small commits arrive faster than the journal could take them at its start.
type saturation struct {
	on       atomic.Bool
	bypassed atomic.Int64 // bytes of small commits that synced their own files since the last tick

	// journal.mu guards the rest. The first three count since the last tick.
	groups, bytes int64
	pauses        int64   // how often no commit waited after a group
	capacity      float64 // in bytes per second; valid while on is set
	// The last tick, the last one that found the device saturated, and the last one with a high load.
	tickedAt, slowAt, loadedAt time.Duration
	congestedUntil             time.Duration // congestionHold after the kernel's counters last showed that
}

// tick evaluates the time since the last tick.
func (s *saturation) tick(now time.Duration, load device.Load, recordBytes int) {
	elapsed := now - s.tickedAt
	if elapsed <= 0 {
		return
	}
	rate := float64(s.bytes+s.bypassed.Swap(0)) / elapsed.Seconds()
	slow := 4*s.pauses < s.groups && time.Duration(s.groups)*slowGroup <= elapsed &&
		s.bytes >= s.groups*largeGroupRecords*int64(recordBytes)
	// Groups are also slow on a broker that lacks CPU time, and further fsyncs would make that worse.
	busy := !load.Known || load.Utilization >= busyUtilization
	congested := !load.Known || busy && load.WriteLatency >= congestedLatency
	if load.Known && congested {
		s.congestedUntil = now + congestionHold
	}
	switch {
	case slow && congested:
		if !s.on.Swap(true) {
			s.capacity = rate
		}
		s.slowAt, s.loadedAt = now, now
	case rate > s.capacity && busy && now-s.slowAt < saturationExpiry:
		s.loadedAt = now
	case now-s.loadedAt >= saturationHold:
		s.on.Store(false)
	}
	s.groups, s.bytes, s.pauses, s.tickedAt = 0, 0, 0, now
}

// Saturated reports whether the device lacks the bandwidth to write small commits twice. j may be nil.
func (j *Journal) Saturated() bool { return j != nil && j.saturation.on.Load() }

// Bypassed counts a small commit that synced its log's own files because the device is saturated.
func (j *Journal) Bypassed(bytes int) { j.saturation.bypassed.Add(int64(bytes)) }
