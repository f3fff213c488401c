package membership

import (
	"errors"
	"fmt"

	"github.com/hashicorp/serf/serf"
)

// mergeDelegate decides which members serf accepts. Serf passes all members of another broker's
// state when the two first exchange it, and a single member whenever it receives news of one.
// Memberlist's locks are held meanwhile, so nothing here may call serf.
type mergeDelegate struct{ c *Cluster }

// NotifyMerge returns an error to reject the members. One member of another cluster rejects the
// whole state, so that the gossip of two clusters never mixes. Other reasons apply only when serf
// passes a single member.
func (d mergeDelegate) NotifyMerge(members []*serf.Member) error {
	d.c.mu.Lock()
	defer d.c.mu.Unlock()
	for _, s := range members {
		if err := d.c.admit(*s, len(members) == 1); err != nil {
			return err
		}
	}
	return nil
}

// admit checks one member. alone is set if serf passed only this one. The caller holds mu.
func (c *Cluster) admit(s serf.Member, alone bool) error {
	other, err := memberOf(s)
	a := admission{self: c.self, known: c.known.Load()}
	a.self.Cluster, a.self.Epoch = c.adopted, c.adoptedEpoch
	if err == nil {
		err = a.checkCluster(other)
	}
	if err != nil {
		c.note(Problem{Member: other, Err: err, Stop: errors.Is(err, ErrEpoch) && a.superseded(other)})
		return err
	}
	if other.Node == c.self.Node {
		c.noteOwnNode(a.self, other)
		return nil // memberlist itself refutes what is wrong about this node
	}
	if alone {
		if err := c.checkStart(a.known, other); err != nil {
			return err
		}
	}
	if err := a.checkIncarnation(other); err != nil && alone && !c.isReplaced(other) {
		switch {
		case errors.Is(err, ErrContested):
			c.contest(other, err)
		case !a.isEarlierStart(other):
			c.noteIfReachable(other, err)
		}
		return err
	}
	if alone {
		c.replace(other)
	}
	c.updateLater(other)
	if c.adopted == 0 && other.Cluster != 0 {
		if c.bootstrapping {
			return errors.New("this broker is bootstrapping a cluster")
		}
		c.adopted, c.adoptedEpoch = other.Cluster, other.Epoch
		signal(c.dirty)
	}
	return nil
}

// checkStart rejects a new start of a node if Options.CheckStart does, so that a stale copy never
// displaces the original in gossip. The caller holds mu.
func (c *Cluster) checkStart(known *View, other Member) error {
	current, found := known.Member(other.Node)
	if c.options.CheckStart == nil || found && other.Incarnation <= current.Incarnation {
		return nil
	}
	err := c.options.CheckStart(other.Node, other.Incarnation, other.Nonce)
	if err != nil && found { // otherwise it may be a rumor of a start that has ended
		c.noteIfReachable(other, fmt.Errorf("rejected the broker at %s: %w: %w", other.Gossip, err, ErrTwin))
	}
	return err
}
