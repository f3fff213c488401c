package groups

import (
	"fmt"
	"slices"

	"troupe/partitions"
)

// propose hands a command to the log. Then is called once: with nil when the command is applied, with the reason when it was refused there or did
// not get there. Commands of one Outbox travel together.
func (c *Coordinator) propose(k command, then func(err error)) {
	c.gathered = append(c.gathered, proposed{encodeCommand(k), then, countsOf(k), k.kind() == kindEnd})
}

// change proposes another state of a group: a change or an assign. After then, whatever waited for it is done.
func (c *Coordinator) change(g *attended, k command, then func(err error)) {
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

// hold has a request handled anew after the group's change under way.
func (c *Coordinator) hold(g *attended, x *asked) {
	x.giveUp = func() Answer { return x.request.Refuse(ErrRebalancing) }
	g.after = append(g.after, func() {
		if c.open[x.number] == x {
			x.giveUp = nil
			c.handle(x)
		}
	})
}

// Concluded tells what became of a proposal, once it is applied or cannot be.
func (c *Coordinator) Concluded(proposal uint64, a partitions.ProduceAnswer, now partitions.Moment) {
	all, known := c.proposed.Take(proposal)
	if !known {
		return // of an earlier term: Resign has answered
	}
	c.pass(now)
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

// Outbox returns what the calls since the last one want done.
func (c *Coordinator) Outbox() Outbox {
	var out Outbox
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
