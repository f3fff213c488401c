package simulation

import (
	"math/rand/v2"
	"time"

	"troupe/simulation/internal/engine"
)

var idleEntry = &Workload{
	name: "idle", subject: "idle spells", oneIn: 3, stream: "idle spells",
	enable: func(w *World, _ Config) {
		w.options.IdleEvery = time.Duration(engine.Between(w.streams.Named("idle options"), 1000, 6000)) * time.Millisecond
	},
	attach: func(w *World, h *hooks) {
		w.sleep = newSleepChecker(w, h)
		if w.options.IdleEvery > 0 {
			w.idle = &idleSpells{world: w, random: w.streams.Named("idle times")}
		}
	},
}

// maxIdleSpell is long enough for a partition to fall asleep, suffer a fault and recover from it.
const maxIdleSpell = 8 * time.Second

// idleSpells makes the producers and the trimmer of the shared topics pause together, so that their
// partitions sleep. Consumers and faults go on.
type idleSpells struct {
	world      *World
	random     *rand.Rand
	from, till time.Duration // of the current or next spell
}

// left returns how long the current spell lasts, or 0. x is nil in a run without spells.
func (x *idleSpells) left() time.Duration {
	if x == nil {
		return 0
	}
	now := x.world.scheduler.Now()
	if now >= x.till {
		x.from = now + time.Duration(x.random.Int64N(int64(2*x.world.options.IdleEvery)))
		x.till = x.from + time.Duration(x.random.Int64N(int64(maxIdleSpell)))
		x.world.trace.Event("run", "idle spell", "in %v, for %v", (x.from - now).Round(time.Millisecond),
			(x.till - x.from).Round(time.Millisecond))
	}
	if now < x.from {
		return 0
	}
	return x.till - now
}
