package bench

import (
	"context"
	"time"
)

// The kinds of results.
const (
	produce  = "produce"
	consume  = "consume"
	endToEnd = "end-to-end"
)

// Produce produces at the load's rate and measures acknowledgement latency. Failed records are
// counted in the result. It returns an error if the load is invalid (ErrLoad), the broker or topic
// is unavailable, or ctx ends.
func Produce(ctx context.Context, l Load) (*Result, error) {
	if err := l.Check(); err != nil {
		return nil, err
	}
	s, err := setUp(ctx, &l)
	if err != nil {
		return nil, err
	}
	o, err := s.produce(ctx, s.generators(time.Time{}), func() {})
	if tearDownErr := s.tearDown(ctx); err == nil {
		err = tearDownErr
	}
	if err != nil {
		return nil, err
	}
	return resultOf(produce, s, o), nil
}

// produce runs the warm-up, calls begin, and runs the measured load.
func (s *fixture) produce(ctx context.Context, generators []*generator, begin func()) (outcome, error) {
	if s.load.Warmup > 0 {
		_, err := runAll(ctx, generators, func(i int) Schedule { part := s.load.share(i); return part.warmup() })
		if err != nil {
			return outcome{}, err
		}
		for _, g := range generators {
			g.reset()
		}
	}
	begin()
	seen := Watch()
	o, err := runAll(ctx, generators, func(i int) Schedule { part := s.load.share(i); return part.measured() })
	o.machine = seen()
	return o, err
}

// Sweep runs Produce once for each partition count, with a new topic each time.
func Sweep(ctx context.Context, l Load, partitions []int32, onResult func(*Result)) error {
	for _, n := range partitions {
		l.Topic, l.Partitions = "", n
		r, err := Produce(ctx, l)
		if err != nil {
			return err
		}
		onResult(r)
	}
	return nil
}
