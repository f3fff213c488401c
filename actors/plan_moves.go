package actors

import (
	"fmt"

	"troupe/partitions"
)

// Plan reports the cluster's running, upcoming and blocked moves, as this broker sees them. It
// changes nothing: the catalog's leader carries out the moves, a few at a time.
//
// Errors: partitions.ErrNotReady while the catalog is not loaded.
func (r *Router) Plan(done func(partitions.MovePlan, error)) {
	r.submitToCatalog(&planRequest{done: done})
}

// planRequest asks for the plan.
type planRequest struct {
	done resultCompletion[partitions.MovePlan]
}

func (q *planRequest) begin(c *catalogActor) {
	if c.state == nil {
		q.reject(fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady))
		return
	}
	q.complete(c.moves.planner.Preview(c.plannerInput()), nil)
}

func (q *planRequest) complete(p partitions.MovePlan, err error) {
	q.done.call(p, err)
}

func (q *planRequest) reject(err error) { q.complete(partitions.MovePlan{}, err) }
