package actors

import (
	"math"
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestProducersExpireEarlyOnlyBeyondTheLimit(t *testing.T) {
	const now = id.Timestamp(1_800_000_000_000)
	replica := func(producers int64, idle time.Duration, leads bool) *address {
		a := new(address)
		a.producers.Store(producers)
		a.oldestProducer.Store(int64(now) - idle.Milliseconds())
		if leads {
			a.leads.Store(1)
		}
		return a
	}
	for want, all := range map[time.Duration][]*address{
		math.MaxInt64:       {replica(60, 20*time.Hour, true), replica(40, time.Hour, true)},
		3 * time.Hour:       {replica(60, 20*time.Hour, false), replica(41, 4*time.Hour, true)},
		minProducerIdleTime: {replica(1000, time.Minute, true)},
	} {
		if got := affordableIdleTime(all, 100, now); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
