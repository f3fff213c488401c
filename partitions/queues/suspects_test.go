package queues

import (
	"testing"
	"time"
)

func TestSuspectsAreDeliveredAlone(t *testing.T) {
	for name, c := range map[string]struct {
		limit, failures                 int
		released, elect, oldLevel, want bool
	}{
		"last but one": {limit: 5, failures: 3, want: true},
		"last":         {limit: 2, failures: 1, want: true},
		"new leader":   {limit: 5, failures: 3, elect: true, want: true},
		"early":        {limit: 5, failures: 2},
		"one crash":    {limit: 3, failures: 1},
		"released":     {limit: 5, failures: 4, released: true, elect: true},
		"old level":    {limit: 5, failures: 4, oldLevel: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(config *Config) { config.DeliveryLimit, config.IsolateSuspects = c.limit, !c.oldLevel })
			r.produceN(3)
			take := Request{Op: OpAcquire, MaxRecords: 8}
			for range c.failures {
				if a := r.do(take); c.released {
					r.mustAck(a.Lock, 0, 2, AckRelease)
				}
				r.pass(time.Minute)
			}
			if c.elect {
				r.elect()
			}
			if a := r.do(take); a.Suspect != c.want || len(a.Acquired) != 1 || (a.Acquired[0].Len() == 1) != c.want {
				t.Errorf("got %s, suspect: %v", spans(a), a.Suspect)
			}
		})
	}
}
