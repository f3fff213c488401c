package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// catalogFollower follows the catalog from its leader. A broker needs it if its own replica of the catalog cannot follow: it has none, or one that is
// damaged or without a quorum.
//
// Invariant: at most one question is open.
type catalogFollower struct {
	fold   *catalog.StateMachine
	wanted bool
	asked  bool
	turn   int // index of the broker to ask next while there is no leader
}

// followBytes is how much the follower asks for at once.
const followBytes = 1 << 20

// Messages to the catalog's actor while it follows from other brokers.
type (
	// news: the catalog's leader has sent new records.
	news struct {
		unlogged
		answer partitions.FetchAnswer
	}
	// catalogState: a broker has sent the whole state.
	catalogState struct {
		unlogged
		snapshot []byte
		err      error
	}
	// followAgain: the pause before the next question is over.
	followAgain struct{ unlogged }
	// overdue: a decision has waited long enough for this broker's own state to show it.
	overdue struct {
		unlogged
		decision *decision
	}
)

// follow starts to ask the catalog's leader for new records.
func (c *catalogActor) follow() {
	c.follower.wanted = true
	c.askNews()
}

// askNews asks for the records behind the newest known state. The question waits at the leader until there are some.
func (c *catalogActor) askNews() {
	t := &c.follower
	if !t.wanted || t.asked || c.halting != nil || c.broken != nil {
		return
	}
	if t.fold == nil {
		t.fold = c.newFold()
	}
	if known := c.routing.fold.Load(); known != nil && known.Version > t.fold.State().Version {
		if err := t.fold.Restore(known.Snapshot()); err != nil {
			panic(&partitions.InvariantError{Invariant: "restoring a catalog snapshot must succeed",
				Got: err, Want: nil})
		}
	}
	t.asked = true
	s, self := c.shared, c.self
	c.router.Fetch(catalog.Partition(), partitions.Fetch{
		Offset: t.fold.State().Version, MaxBytes: followBytes,
		Until: c.seams.Clock.Now().Elapsed + c.limits.CatalogWait,
	}, func(a partitions.FetchAnswer) { s.send(self, news{answer: a}) })
}

// takeNews handles the leader's answer.
func (c *catalogActor) takeNews(a partitions.FetchAnswer) {
	c.follower.asked = false
	var bounds *partitions.RangeError
	err := a.Err
	if err == nil {
		if err = c.follower.apply(a.Batches); errors.Is(err, partitions.ErrNewer) {
			c.stopAsTooOld(err)
			return
		}
	}
	c.reportSearch(err)
	switch {
	case errors.As(err, &bounds) && c.follower.fold.State().Version < bounds.LogStart:
		c.askState()
	case err != nil && !c.awake:
		c.askAnyState()
	case err != nil:
		c.later(c.limits.CatalogRetry, c.self, followAgain{})
	case len(a.Batches) == 0:
		// Leaders of the first release answer at once after their clock was set back. Without this pause they would be asked again and again.
		c.later(tickTime, c.self, followAgain{})
	default:
		c.publishFollowed()
		c.askNews()
	}
}

// stopAsTooOld ends the actor's work. The catalog has records that this program does not understand, and following it without them would be wrong.
func (c *catalogActor) stopAsTooOld(err error) {
	c.crash(fmt.Errorf("%w; upgrade this broker (its data is unchanged)", err))
}

// reportSearch shows operators that a starting broker has not found the catalog yet.
func (c *catalogActor) reportSearch(err error) {
	if err == nil || c.awake {
		return
	}
	sentence := "cannot serve clients until another broker sends the catalog; retrying: " + err.Error()
	if was := c.routing.problem.Swap(&sentence); was == nil {
		c.log.Info("fetching the catalog from other brokers", "reason", err)
	}
}

// publishFollowed publishes the follower's state.
func (c *catalogActor) publishFollowed() {
	if c.routing.noteState(c.follower.fold.State()) {
		c.advance()
	}
}

// apply folds batches. It skips those that were folded before. The first one may begin below the requested offset.
func (t *catalogFollower) apply(batches [][]byte) error {
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		at := t.fold.State().Version
		switch {
		case err != nil:
			return fmt.Errorf("catalog at offset %d: %w", at, err)
		case h.NextOffset() <= at:
			continue
		case h.BaseOffset != at:
			return &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: at, LogStart: h.BaseOffset, LogEnd: h.NextOffset()}
		}
		if err, failed := t.fold.Apply(h.BaseOffset, b).(error); failed {
			return err
		}
	}
	return nil
}

// askState asks for the whole state, because the log no longer has the records behind the known one.
func (c *catalogActor) askState() { c.router.send(catalog.Partition(), c.stateRequest()) }

func (c *catalogActor) stateRequest() *foldRequest {
	c.follower.asked = true
	s, self := c.shared, c.self
	return &foldRequest{done: func(snapshot []byte, err error) { s.send(self, catalogState{snapshot: snapshot, err: err}) }}
}

// askAnyState asks one broker after the other for its state of the catalog. A starting broker must be able to open its partitions while the catalog
// has no leader. An outdated state was true once, and the rest follows later.
func (c *catalogActor) askAnyState() {
	var others []id.Node
	for _, m := range c.router.members.View().Members() {
		if m.Alive && m.Node != c.shared.node {
			others = append(others, m.Node)
		}
	}
	if len(others) == 0 {
		c.later(c.limits.CatalogRetry, c.self, followAgain{})
		return
	}
	c.follower.turn++
	p, q := c.peers.to(others[c.follower.turn%len(others)]), c.stateRequest()
	f, err := p.prepare(catalog.Partition(), q)
	if err != nil {
		q.refuse(err)
		return
	}
	p.ask(f)
}

func (c *catalogActor) restore(m catalogState) {
	c.follower.asked = false
	fold := c.newFold()
	err := m.err
	if err == nil {
		if err = fold.Restore(m.snapshot); errors.Is(err, partitions.ErrNewer) {
			c.stopAsTooOld(err)
			return
		}
	}
	if err != nil {
		c.reportSearch(err)
		c.later(c.limits.CatalogRetry, c.self, followAgain{})
		return
	}
	if fold.State().Version > c.follower.fold.State().Version {
		c.follower.fold = fold
	}
	c.publishFollowed()
	c.askNews()
}

// await keeps a decision of the catalog until this broker's own state shows it, because a client may look at once after its answer. It returns false
// if there is nothing to wait for.
func (c *catalogActor) await(d *decision, r catalog.Result) bool {
	if known := c.routing.fold.Load(); known != nil && known.Version >= r.Version {
		return false
	}
	c.unseen = append(c.unseen, d)
	c.later(c.limits.ForwardWait, c.self, overdue{decision: d})
	return true
}

// conclude completes the decisions that this broker's state now shows.
func (c *catalogActor) conclude() {
	waiting := c.unseen
	c.unseen = nil
	for i, d := range waiting {
		if r := d.result(); c.routing.fold.Load().Version < r.Version {
			c.unseen = append(c.unseen, waiting[i])
			continue
		}
		d.begin(c)
	}
}

// overdue stops waiting for a decision. It stands, but this broker does not know its result.
func (c *catalogActor) overdue(d *decision) {
	at := slices.Index(c.unseen, d)
	if at < 0 {
		return
	}
	c.unseen = slices.Delete(c.unseen, at, at+1)
	d.proposal.conclude(c, catalog.Result{}, fmt.Errorf("the catalog processed the change, but this broker has not "+
		"received the result yet: %w",
		partitions.ErrOutcomeUnknown))
}
