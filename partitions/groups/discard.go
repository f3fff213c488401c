package groups

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A group is vacant if it has no members, no committed offsets and no pending offsets. The coordinator
// discards vacant groups after vacantFor, or at once if a new group would exceed the limit. One whose
// offsets were purged or deleted still has its horizon and subscriptions, so below that limit it expires
// like any idle group. A queue loses nothing with its share group: its settings are in the catalog,
// and its delivery state is in its topics' partitions.

// vacantFor is how long a vacant group remains visible to tools.
const vacantFor = 5 * time.Minute

// discard deletes a group if it is vacant. Unlike expire, it cannot delete an offset that was
// committed after the command was proposed.
type discard struct{ Group string }

func (k *discard) apply(f *StateMachine, _ id.Timestamp) error {
	if g := f.groups[k.Group]; g != nil && f.vacant(g) {
		f.deleteGroup(g)
	}
	return nil
}

func (f *StateMachine) vacant(g *Group) bool {
	return len(g.Members) == 0 && len(g.Commits) == 0 && f.pending.offsets[g.Name] == nil
}

// isUnused reports whether no client is joining a group, and its removal is not in flight.
func (c *Coordinator) isUnused(g *Group) bool {
	_, removing := c.removing[g.Name]
	return !removing && c.groups[g.Name] == nil
}

// discardable reports whether a discard command may be proposed for a group.
func (c *Coordinator) discardable(g *Group) bool {
	return c.machine.vacant(g) && c.isUnused(g)
}

// discardOldest discards up to n groups, those first that have been vacant for longest.
func (c *Coordinator) discardOldest(n int) {
	var vacant []*Group
	for _, g := range c.machine.groups { // any order: sorted below
		if c.discardable(g) {
			vacant = append(vacant, g)
		}
	}
	slices.SortFunc(vacant, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(a.Emptied, b.Emptied), cmp.Compare(a.Name, b.Name))
	})
	for _, g := range vacant[:min(n, len(vacant))] {
		c.proposeRemoval(g.Name, &discard{Group: g.Name})
	}
}

// proposeRemoval proposes a command that may delete a group, and then resumes the joins that
// awaitRemoval has held.
func (c *Coordinator) proposeRemoval(group string, k command) {
	c.removing[group] = nil
	c.propose(k, func(error) {
		held := c.removing[group]
		delete(c.removing, group)
		for _, req := range held {
			if c.open[req.number] == req {
				req.giveUp = nil
				c.handle(req)
			}
		}
	})
}

// awaitRemoval holds a request that may add a member to a group whose removal is in flight, and
// reports whether it did. Otherwise the join would build on the deleted group's epoch, and fail with
// an error that Kafka's consumers do not retry.
func (c *Coordinator) awaitRemoval(req *pendingRequest) bool {
	var group string
	switch q := req.request.(type) {
	case *ClassicJoin:
		group = q.Group
	case *Beat:
		group = q.Group
	case *ShareBeat:
		group = q.Group
	case *StreamsBeat:
		group = q.Group
	default:
		return false
	}
	held, removing := c.removing[group]
	if removing {
		c.removing[group] = append(held, req)
		req.giveUp = func() Answer {
			return req.request.Refuse(fmt.Errorf("the unused group %q is being removed: %w", group, partitions.ErrNotReady))
		}
	}
	return removing
}
