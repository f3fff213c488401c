package membership

import (
	"errors"
	"fmt"

	"github.com/hashicorp/serf/serf"
)

// mergeDelegate tells serf which members to accept. Serf asks about all members of another broker's state at once when the two first exchange it, and
// about one member whenever it hears of that. Memberlist's locks are held meanwhile, so nothing here may call serf.
type mergeDelegate struct{ c *Cluster }

// NotifyMerge returns an error to refuse. One foreigner makes it refuse a whole state, so that the gossip of two clusters never mixes. Other reasons
// for a refusal are found when serf asks about each member.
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

// admit judges one member. alone says that serf asks about this one only. The caller holds mu.
func (c *Cluster) admit(s serf.Member, alone bool) error {
	heard, err := memberOf(s)
	a := admission{self: c.self, known: c.known.Load()}
	a.self.Cluster, a.self.Epoch = c.met, c.metEpoch
	if err == nil {
		err = a.cluster(heard)
	}
	if err != nil {
		c.note(Problem{Member: heard, Err: err, Stop: errors.Is(err, ErrEpoch) && a.superseded(heard)})
		return err
	}
	if heard.Node == c.self.Node {
		c.noteOwnNode(a.self, heard)
		return nil // memberlist itself refutes what is wrong about this node
	}
	if alone {
		if err := c.checkStart(a.known, heard); err != nil {
			return err
		}
	}
	if err := a.start(heard); err != nil && alone && !c.succeeded(heard) {
		switch {
		case errors.Is(err, ErrContested):
			c.contest(heard, err)
		case !a.past(heard):
			c.doubt(heard, err)
		}
		return err
	}
	if alone {
		c.replace(heard)
	}
	c.describe(heard)
	if c.met == 0 && heard.Cluster != 0 {
		if c.bootstrapping {
			return errors.New("this broker is bootstrapping a cluster")
		}
		c.met, c.metEpoch = heard.Cluster, heard.Epoch
		signal(c.look)
	}
	return nil
}

// checkStart refuses a new start of a node that Options.CheckStart rejects, so that a stale copy never
// displaces the original in gossip. The caller holds mu.
func (c *Cluster) checkStart(known *View, heard Member) error {
	current, found := known.Member(heard.Node)
	if c.options.CheckStart == nil || found && heard.Incarnation <= current.Incarnation {
		return nil
	}
	err := c.options.CheckStart(heard.Node, heard.Incarnation, heard.Nonce)
	if err != nil && found { // otherwise it may be a rumor of a start that has ended
		c.doubt(heard, fmt.Errorf("rejected the broker at %s: %w: %w", heard.Gossip, err, ErrTwin))
	}
	return err
}
