package simulation

import (
	"testing"
	"time"

	"troupe/actors"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

func TestPoolStartsInOrderAndBoundsWidth(t *testing.T) {
	overtaken := false
	for seed := range uint64(20) {
		s, instance := engine.NewScheduler(engine.NewStreams(seed).Named("scheduler"), engine.NewTrace(nil)), &engine.Life{}
		p := &Pool{scheduler: s, instance: instance, random: engine.NewStreams(seed).Named("pool"), queue: actors.NewJobQueue(3), slowest: time.Second, plan: new(fault.Plan), slow: &slowness{}}
		var ended []int
		for i := range 20 {
			p.Run(actors.WorkRead, func() {
				if i >= len(ended)+3 {
					t.Errorf("seed %d: job %d ended when only %d had: more than 3 at once", seed, i, len(ended))
				}
				overtaken = overtaken || len(ended) > 0 && ended[len(ended)-1] > i
				ended = append(ended, i)
			})
		}
		s.Run(time.Hour, never)
		if len(ended) != 20 {
			t.Errorf("seed %d: %d of 20 jobs ended", seed, len(ended))
		}
	}
	if !overtaken {
		t.Error("no job ever overtook another")
	}
}

func never() bool { return false }
