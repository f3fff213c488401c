package bench

import (
	"context"
	"fmt"
	"time"
)

// longestBeside bounds what records can be written beside.
const longestBeside = time.Hour

// Beside writes records at the load's rate for as long as something else happens: what those feel who have no part in it. The load's own end
// does not count. A record that was due meanwhile is in the result however late its acknowledgement came.
func Beside(ctx context.Context, l Load, happens func(context.Context) error) (*Result, error) {
	l.Records, l.Duration = 0, longestBeside
	if err := l.Check(); err != nil {
		return nil, err
	}
	if l.Rate <= 0 {
		return nil, fmt.Errorf("the rate of the background load must be above 0: %w", ErrLoad)
	}
	s, err := set(ctx, &l)
	if err != nil {
		return nil, err
	}
	generators, over, ended := s.generators(time.Time{}), make(chan struct{}), make(chan error, 1)
	for _, g := range generators {
		g.over = over
	}
	happening, cancel := context.WithCancel(ctx)
	began := false
	o, err := s.produce(ctx, generators, func() {
		began = true
		go func() {
			defer close(over)
			ended <- happens(happening)
		}()
	})
	cancel()
	if began {
		if failed := <-ended; failed != nil {
			err = failed // it ended the writing
		}
	}
	if struck := s.strike(ctx); err == nil {
		err = struck
	}
	if err != nil {
		return nil, err
	}
	return resultOf(produce, s, o), nil
}
