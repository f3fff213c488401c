package actors

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/actors/planner"
	"troupe/partitions/catalog"
)

// ErrHeldLevel means that a broker cannot start, because it holds a feature level below catalog.MinLevel.
var ErrHeldLevel = errors.New("the feature level is held")

// heldWait is how long a broker that holds the level waits before its start fails. Its copy of the
// catalog may only be behind the cluster's.
const heldWait = 5 * time.Second

// levelGate keeps a broker from using a catalog below catalog.MinLevel, and has the catalog's leader
// raise it to that level. Until the broker has applied the raise, it runs only the catalog's partition: it
// publishes no state, opens no other partition and does not complete its start. All other code may
// therefore assume that level.
//
// What runs before the gate must store nothing that the catalog's level lacks, so that the release
// which wrote the directory can still open it.
type levelGate struct {
	timed     bool          // checkLevelGate is scheduled
	proposing bool          // a raise is in flight
	waited    time.Duration // counted in checks
	logged    string        // the last reason for waiting
}

// checkLevelGate signals that the gate is to be checked again, because gossip and leadership change
// without a new state.
type checkLevelGate struct{ unlogged }

// AwaitsMajority reports whether the start waits for the raise to catalog.MinLevel, and only more brokers
// are needed for it.
func (n *Node) AwaitsMajority() bool {
	state := n.routing.latest.Load()
	return state != nil && state.Level < catalog.MinLevel && len(planner.MinLevelBlockers(n.options.Members.View())) == 0
}

// admits reports whether the broker may use a state. If not, it works towards one that it may use.
func (g *levelGate) admits(c *catalogActor, state *catalog.State) bool {
	if state.Level >= catalog.MinLevel {
		return true
	}
	view := c.router.members.View()
	if self, _ := view.Member(c.shared.node); self.HoldsLevel && g.waited >= heldWait {
		err := fmt.Errorf("%w at %d, but this version needs level %d; to keep a rollback possible, run the previous "+
			"version, which can still open this directory; to upgrade for good, start all brokers without "+
			"cluster.hold_feature_level", ErrHeldLevel, state.Level, catalog.MinLevel)
		c.completeStart(err)
		c.stopWork(err)
		return false
	}
	next := "this happens automatically once a majority of the brokers runs this version"
	if blockers := planner.MinLevelBlockers(view); len(blockers) > 0 {
		next = "stop all brokers, and start them with this version; waiting for " + strings.Join(blockers, "; ")
	} else if !g.proposing && c.halting == nil && c.own.leading() {
		g.proposing = true
		c.proposeAt(state.Version, g, catalog.Raise{Level: catalog.MinLevel})
	}
	problem := fmt.Sprintf("the cluster is at feature level %d, and serves no clients with this version until that "+
		"is raised to %d: %s", state.Level, catalog.MinLevel, next)
	c.routing.problem.Store(&problem)
	if g.logged != next {
		g.logged = next
		c.log.Info("waiting to raise the feature level", "level", state.Level, "needed", catalog.MinLevel, "next", next)
	}
	if !g.timed {
		g.timed = true
		c.sendAfter(tickTime, c.self, checkLevelGate{})
	}
	return false
}

// check handles checkLevelGate.
func (g *levelGate) check(c *catalogActor) {
	g.timed, g.waited = false, g.waited+tickTime
	if c.state == nil && c.halting == nil {
		c.advance()
	}
}

// conclude ends the proposal. After a failure, the next check repeats it.
func (g *levelGate) conclude(c *catalogActor, _ catalog.Result, err error) {
	g.proposing = false
	if err == nil {
		c.log.Info("raised the feature level; earlier versions that lack it cannot be used any more", "level", catalog.MinLevel)
	}
}
