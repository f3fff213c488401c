package console

import (
	"math"
	"syscall"
	"time"
)

// loadMeter estimates how busy the broker is apart from searches, over about the last second.
type loadMeter struct {
	written func() uint64        // counts the broker's log writes; if nil, there is no load
	cpuTime func() time.Duration // of the process
	cores   int

	// The last sample.
	at     time.Time
	count  uint64
	others time.Duration // CPU time without that of searches

	// Sums over the samples, in which older ones fade.
	seconds, writes, cpuSeconds float64
}

const (
	loadInterval = 10 * time.Millisecond // min time between two samples
	loadWindow   = time.Second

	// fullWrites is the log writes per second and core that count as full load. At that rate an
	// unthrottled search raises the producers' p99 latency, although the cores are mostly idle.
	fullWrites = 500
	// The load rises from none to full between these shares of the cores. The lower one allows for
	// collecting the garbage of the searches themselves.
	idleCPU, fullCPU = 0.3, 0.8
)

// measure returns the load, from 0 to 1. searched is the total time that searches have worked.
func (m *loadMeter) measure(now time.Time, searched time.Duration) float64 {
	if m.written != nil && now.Sub(m.at) >= loadInterval {
		m.sample(now, searched)
	}
	if m.seconds == 0 {
		return 0
	}
	capacity := m.seconds * float64(m.cores)
	return min(1, max(m.writes/capacity/fullWrites, (m.cpuSeconds/capacity-idleCPU)/(fullCPU-idleCPU)))
}

func (m *loadMeter) sample(now time.Time, searched time.Duration) {
	last := *m
	m.at, m.count, m.others = now, m.written(), m.cpuTime()-searched
	elapsed := now.Sub(last.at)
	if elapsed > loadWindow { // no search has run, and the work since then may be long over
		m.seconds, m.writes, m.cpuSeconds = 0, 0, 0
		return
	}
	kept := math.Exp(-elapsed.Seconds() / loadWindow.Seconds())
	m.seconds = kept*m.seconds + elapsed.Seconds()
	m.writes = kept*m.writes + float64(m.count-last.count)
	m.cpuSeconds = kept*m.cpuSeconds + (m.others - last.others).Seconds()
}

// cpuTime returns the CPU time that this process has used.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
