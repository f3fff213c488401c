package actors

import (
	"fmt"

	"troupe/partitions"
)

// Plan tells what moves in the cluster, what will, and what is held back, as this broker sees it. It changes nothing: the broker that leads
// the catalog carries out what is next, a few at a time. Errors: partitions.ErrNotReady while the catalog is not known here.
func (r *Router) Plan(done func(partitions.MovePlan, error)) { r.askCatalog(&planRequest{done: done}) }

// planRequest asks for the plan.
type planRequest struct {
	done resultCompletion[partitions.MovePlan]
}

func (q *planRequest) begin(c *catalogActor) {
	if c.state == nil {
		q.refuse(fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady))
		return
	}
	q.complete(c.moves.planner.Preview(c.plannerInput()), nil)
}

func (q *planRequest) complete(p partitions.MovePlan, err error) {
	q.done.call(p, err)
}

func (q *planRequest) refuse(err error) { q.complete(partitions.MovePlan{}, err) }
