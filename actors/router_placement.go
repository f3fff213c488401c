package actors

import (
	"cmp"
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// PlaceTopic returns the placements that CreateTopic would propose in a state, or why it would propose
// nothing. catalog.ErrTopicExists comes before any lack of capacity, because programs create their
// topics at every start and ignore only that error.
func (r *Router) PlaceTopic(state *catalog.State, c catalog.CreateTopic) ([][]id.Node, error) {
	if t := state.Topic(c.Name); t != nil {
		return nil, fmt.Errorf("topic %q already exists (id %v): %w", c.Name, t.ID, catalog.ErrTopicExists)
	}
	if err := r.acceptsPartitions(); err != nil || len(c.Placements) > 0 {
		return c.Placements, err
	}
	return r.PlannerInput(state).PlaceTopic(c)
}

// PlacePartitions is PlaceTopic for AddPartitions.
func (r *Router) PlacePartitions(state *catalog.State, c catalog.AddPartitions) ([][]id.Node, error) {
	t := state.Topics.At(c.Topic)
	if err := cmp.Or(state.CanAddPartitions(), r.acceptsPartitions()); err != nil || t == nil || len(c.Placements) > 0 {
		return c.Placements, err
	}
	more, err := t.Missing(c.Partitions)
	if err != nil || more == 0 {
		return nil, err
	}
	return r.PlannerInput(state).Place(t.Name, t.ID, int32(len(t.Partitions)), more, state.AddedReplicas(t))
}

func (r *Router) acceptsPartitions() error { return cmp.Or(r.shared.space.err(), r.shared.fence.err()) }

// place calls done with the result of choose. A stale catalog may lack brokers or topics, or have a
// deleted topic. So if choose fails, or the catalog has too few brokers to replicate by default, place
// refreshes it and calls choose again.
func (r *Router) place(choose func(*catalog.State) ([][]id.Node, error), done func([][]id.Node, error)) {
	state := r.Catalog()
	placements, err := choose(state)
	alone := len(r.members.View().Members()) <= 1 && r.find(catalog.Partition()).leading()
	if err == nil && (alone || state.DefaultReplicas() > 1) {
		done(placements, nil)
		return
	}
	r.Refresh(func(stale error) {
		switch {
		case stale == nil:
			done(choose(r.Catalog()))
		case errors.Is(err, partitions.ErrDiskFull): // likely the reason why the refresh failed
			done(nil, err)
		default:
			done(nil, stale)
		}
	})
}
