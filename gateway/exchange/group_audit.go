package exchange

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"troupe/gateway/access"
	"troupe/partitions/groups"
)

// groupAudit logs one connection's changes to groups, with the offsets that they replace. It reads
// those before it sends a change, so it has them even if the change's response is lost.
type groupAudit struct {
	broker Broker
	by     *access.Identity
	// inspects is set if the client has described a group since it last acted as a member.
	inspects atomic.Bool

	mu      sync.Mutex
	history commitHistory
	// waiting has a key for each group with an audited change in progress. Later changes to its
	// offsets wait there in order, because they would otherwise overtake it during the read.
	waiting map[string][]*offsetChange
}

func (a *audited) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	if !a.by.Audited() {
		return a.Broker.Coordinate(q, done)
	}
	return a.groups.coordinate(q, done)
}

func (g *groupAudit) coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	switch q := q.(type) {
	case *groups.CommitOffsets:
		return g.submit(q.Group, q, done)
	case *groups.CommitInTransaction:
		return g.submit(q.Group, q, done)
	case *groups.CopyOffsets:
		return g.submit(q.Group, q, done)
	case *groups.DeleteOffsets:
		return g.submit(q.Group, q, done)
	case *groups.Delete:
		return g.submit(q.Group, q, done)
	case *groups.Describe:
		g.inspects.Store(true)
		g.expectReset(q.Group)
	case *groups.FetchOffsets:
		if q.All {
			g.expectReset(q.Group)
		}
	case *groups.Beat, *groups.StreamsBeat, *groups.ClassicBeat, *groups.ClassicSync:
		g.inspects.Store(false)
	case *groups.Leave:
		done = g.logRemovals(q, done)
	}
	return g.broker.Coordinate(q, done)
}

// expectReset makes the next commit count as a reset, after a request that only tools send.
func (g *groupAudit) expectReset(group string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.history.forget(group)
}

// submit sends a request that changes a group's offsets, after the earlier ones.
func (g *groupAudit) submit(group string, q groups.Request, done func(groups.Answer)) (giveUp func()) {
	g.mu.Lock()
	queue, busy := g.waiting[group]
	if !busy && g.ordinary(q) {
		g.mu.Unlock()
		return g.broker.Coordinate(q, done)
	}
	if g.waiting == nil {
		g.waiting = map[string][]*offsetChange{}
	}
	g.waiting[group] = append(queue, &offsetChange{group: group, request: q, done: done})
	g.mu.Unlock()
	if !busy {
		g.resume(group)
	}
	return func() {} // these requests do not wait for other clients
}

// ordinary reports whether a request only records a consumer's progress. The caller holds mu.
func (g *groupAudit) ordinary(q groups.Request) bool {
	switch q := q.(type) {
	case *groups.CommitOffsets:
		return q.Epoch >= 0 || g.history.advance(q, g.broker.Now().Elapsed)
	case *groups.CopyOffsets:
		return !q.Force || q.DryRun
	case *groups.CommitInTransaction:
		return true
	}
	return false
}

// resume sends a group's waiting requests, up to the first that must be audited.
func (g *groupAudit) resume(group string) {
	for {
		g.mu.Lock()
		queue := g.waiting[group]
		if len(queue) == 0 {
			delete(g.waiting, group)
			g.mu.Unlock()
			return
		}
		c, ordinary := queue[0], g.ordinary(queue[0].request)
		g.waiting[group] = queue[1:]
		g.mu.Unlock()
		if !ordinary {
			g.audit(c)
			return
		}
		g.broker.Coordinate(c.request, c.done)
	}
}

// audit reads the old offsets, sends a change, and logs it.
func (g *groupAudit) audit(c *offsetChange) {
	q := c.read()
	g.broker.Coordinate(q, func(old groups.Answer) {
		PreviewUncommitted(g.broker, q, old.(*groups.Fetched), func(old *groups.Fetched) {
			// For an invalid name, the change fails with an error of its own.
			if old.Err != nil && !errors.Is(old.Err, groups.ErrInvalidGroup) {
				g.refuse(c, old.Err)
				return
			}
			g.broker.Coordinate(c.request, func(resp groups.Answer) {
				moves := c.moves(old.Offsets, resp)
				if !g.remember(c, moves, resp.Refused()) {
					c.log(g.by, g.broker.Catalog(), moves, resp.Refused())
				}
				c.done(resp)
				g.resume(c.group)
			})
		})
	})
}

// refuse fails a change whose read has failed. It also fails those behind it, which would otherwise
// time out one after another.
func (g *groupAudit) refuse(c *offsetChange, err error) {
	g.mu.Lock()
	queue := g.waiting[c.group]
	delete(g.waiting, c.group)
	g.mu.Unlock()
	for _, c := range slices.Insert(queue, 0, c) {
		c.done(c.request.Refuse(err))
	}
}

// remember updates the history after a change, and reports whether it was a consumer's progress.
func (g *groupAudit) remember(c *offsetChange, moves []offsetMove, err error) (progress bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, commit := c.request.(*groups.CommitOffsets); !commit {
		g.history.forget(c.group)
		return false
	}
	progress = g.history.continues(c.group, moves)
	if err == nil {
		g.history.add(c.group, moves, g.broker.Now().Elapsed)
	}
	return progress
}

// logRemovals wraps done so that members are logged if a tool removes them. A tool either names only
// their instance IDs, or has to describe the group to learn their member IDs.
func (g *groupAudit) logRemovals(q *groups.Leave, done func(groups.Answer)) func(groups.Answer) {
	inspects := g.inspects.Load()
	return func(resp groups.Answer) {
		for i, m := range q.Members {
			if (inspects || m.Member == "") && !partFailed(resp, i) {
				AuditChange(g.by, resp.Refused(), "group member removed",
					"group", q.Group, "member", cmp.Or(m.Instance, m.Member))
			}
		}
		done(resp)
	}
}
