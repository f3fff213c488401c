package groups

import (
	"fmt"
	"slices"

	"troupe/partitions"
)

// propose queues a command for the log. then is called once: with nil when the command is applied,
// or with the error if it was rejected or not written. The commands of one Outbox are batched.
func (c *Coordinator) propose(k command, then func(err error)) {
	c.gathered = append(c.gathered, proposed{encodeCommand(k), then, countsOf(k), k.kind() == kindEnd})
}

// change proposes a command that changes a group's members or assignment. When it concludes, it
// calls then, and resumes whatever was waiting for it.
func (c *Coordinator) change(g *activeGroup, k command, then func(err error)) {
	if g.changing {
		panic(&partitions.InvariantError{Invariant: fmt.Sprintf("group %q must have only one change in progress", g.name), Got: k, Want: nil})
	}
	g.changing = true
	c.propose(k, func(err error) {
		g.changing = false
		then(err)
		waiting := g.after
		g.after = nil
		for _, f := range waiting {
			f()
		}
		c.proceed(g)
	})
}

// retryAfterChange handles a request again after the group's change in flight.
func (c *Coordinator) retryAfterChange(g *activeGroup, req *pendingRequest) {
	req.giveUp = func() Answer { return req.request.Refuse(ErrRebalancing) }
	g.after = append(g.after, func() {
		if c.open[req.number] == req {
			req.giveUp = nil
			c.handle(req)
		}
	})
}

// Concluded passes the outcome of a proposal, once it is applied or has failed.
func (c *Coordinator) Concluded(proposal uint64, a partitions.ProduceAnswer, now partitions.Moment) {
	if !c.proposed.Has(proposal) {
		return // from an earlier term; Resign has responded
	}
	c.advanceClock(now) // before Take: the coordinator was not idle while the proposal was in flight
	all, _ := c.proposed.Take(proposal)
	results, applied := a.Result.([]error)
	if a.Err == nil && (!applied || len(results) != len(all)) {
		panic(&partitions.InvariantError{Invariant: "each group command must have a result", Got: a.Result, Want: len(all)})
	}
	for i, p := range all {
		if a.Err != nil {
			p.then(a.Err)
			continue
		}
		if results[i] == nil {
			c.counts.Rebalances += p.counts.Rebalances
			c.counts.Commits += p.counts.Commits
		}
		p.then(results[i])
	}
}

// Outbox returns and clears the work that has accumulated.
func (c *Coordinator) Outbox() Outbox {
	var out Outbox
	out.Expiring, c.sweep.expiring = c.sweep.expiring, nil
	out.Purges, c.sweep.purges = c.sweep.purges, nil
	out.Probes = c.sweep.idle.takeProbes()
	for len(c.gathered) > 0 {
		// A proposal holds only commands that agree on whether they may use the reserve.
		run, reserve := c.gathered, c.gathered[0].reserve
		if i := slices.IndexFunc(run, func(p proposed) bool { return p.reserve != reserve }); i >= 0 {
			run = run[:i]
		}
		p, n := c.proposed.Propose(run, reserve, MaxBatchBytes, c.now)
		out.Proposals = append(out.Proposals, Proposal(p))
		c.gathered = c.gathered[n:]
	}
	c.gathered = nil
	out.Enlists, c.enlisting.outbox = c.enlisting.outbox, nil
	out.Releases, c.releases = c.releases, nil
	out.Answers, c.answers = c.answers, nil
	return out
}
