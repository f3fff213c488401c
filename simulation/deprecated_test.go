package simulation

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestReleasedSchedulerStillRuns(t *testing.T) {
	trace, paused := NewTrace(nil), &Life{}
	s, empty := NewScheduler(rand.New(rand.NewPCG(1, 1)), trace), trace.Hash()
	var ran []string
	s.Pause(paused)
	s.Ready(paused, func() { ran = append(ran, "held") })
	s.At(&Life{}, time.Second, func() {
		ran = append(ran, "timer")
		s.Resume(paused)
	})
	s.Run(time.Minute, never)
	if !slices.Equal(ran, []string{"timer", "held"}) || s.Now() != time.Minute || trace.Hash() == empty {
		t.Errorf("ran %q until %v, with hash %x", ran, s.Now(), trace.Hash())
	}
}

func TestReleasedVolumeStillLosesPower(t *testing.T) {
	v, plan := NewVolume(), &Plan{}
	v.Create("d/f")
	v.SyncDirectory("d")
	must(t, v.Append("d/f", []byte("unsynced")))
	v.PowerLoss(rand.New(rand.NewPCG(1, 1)), plan, "broker-a")
	if !v.Exists("d/f") || plan.Faults == (Faults{}) {
		t.Errorf("the file exists: %t; faults: %v", v.Exists("d/f"), plan.Faults)
	}
}
