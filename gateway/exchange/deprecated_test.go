package exchange

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func TestDeprecatedCheckTimes(t *testing.T) {
	builder := batch.NewBuilder(batch.None)
	builder.Append(5000, nil, []byte("a"), nil)
	b, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	limits := Limits{}.WithDefaults()
	for ahead, rejected := range map[int64]bool{0: false, 3999: true, 4000: false} {
		err := NewDecompressors(1).CheckTimes(b, 5000, 1000, partitions.Settings{MostAhead: ahead}, limits.Batches(1<<20))
		if times := (*TimesError)(nil); errors.As(err, &times) != rejected {
			t.Errorf("MostAhead %d: got %v", ahead, err)
		}
	}
}

// basicBroker has neither Watcher nor QueueBroker, like a wrapper that embeds Broker.
type basicBroker struct{ Broker }

func (basicBroker) After(_ time.Duration, f func()) { f() }

func TestBrokerWithoutOptionalRoles(t *testing.T) {
	audited := Audited(basicBroker{}, nil)
	if !usesFallbackWatcher(audited) {
		t.Error("Audited hides that the broker has no Watcher")
	}
	var err error
	QueueBrokerOf(audited).Queue(id.Partition{}, queues.Request{}, func(a queues.Answer) { err = a.Err })
	if !errors.Is(err, catalog.ErrLevel) {
		t.Errorf("Queue: got %v, want ErrLevel", err)
	}
	fired := false
	withAllRoles(audited).Timer(time.Second, func() { fired = true })
	if !fired {
		t.Error("Timer does not use After")
	}
}
