package bench

import (
	"context"
	"fmt"
	"time"
)

// maxBesideDuration bounds the background load of Beside.
const maxBesideDuration = time.Hour

// Beside produces at the load's rate while event runs, to measure the event's effect on unrelated
// producers. It ignores the load's record count and duration. The result includes every record that
// was due during the event, however late it was acknowledged.
func Beside(ctx context.Context, l Load, event func(context.Context) error) (*Result, error) {
	l.Records, l.Duration = 0, maxBesideDuration
	if err := l.Check(); err != nil {
		return nil, err
	}
	if l.Rate <= 0 {
		return nil, fmt.Errorf("the rate of the background load must be above 0: %w", ErrLoad)
	}
	s, err := setUp(ctx, &l)
	if err != nil {
		return nil, err
	}
	generators, over, ended := s.generators(time.Time{}), make(chan struct{}), make(chan error, 1)
	for _, g := range generators {
		g.over = over
	}
	eventCtx, cancel := context.WithCancel(ctx)
	began := false
	o, err := s.produce(ctx, generators, func() {
		began = true
		go func() {
			defer close(over)
			ended <- event(eventCtx)
		}()
	})
	cancel()
	if began {
		if failed := <-ended; failed != nil {
			err = failed // the event's failure ended the load
		}
	}
	if tearDownErr := s.tearDown(ctx); err == nil {
		err = tearDownErr
	}
	if err != nil {
		return nil, err
	}
	return resultOf(produce, s, o), nil
}
