package membership

import "fmt"

// duplicateRule judges what others gossip about this very node. They may still speak of its earlier starts: admission lets that pass, because memberlist can
// refute only what it has heard.
type duplicateRule struct {
	serves  bool // this start has been let on, see AwaitUncontested
	lasting bool // gossip has spoken of the other start for longer than it would of a dead one
	young   bool // this start began shortly before gossip first spoke of the other
}

// problem returns the problem, if there is one, and in Stop whether this start must end.
//
//   - A later start at this broker's own address means that its data directory was set back to a backup: this start ends.
//   - Of two living starts at two addresses the one with the higher incarnation is the copy. It ends once the other has lasted. The earlier one goes
//     on, so that a copy cannot harm it.
//   - Where both have the same incarnation, yields decides.
func (r duplicateRule) problem(self, heard Member) (p Problem, found bool) {
	here := heard.Gossip == self.Gossip
	later, same := heard.Incarnation > self.Incarnation, heard.Incarnation == self.Incarnation
	switch {
	case same && heard.Nonce == self.Nonce, here && !later && !same:
		return Problem{}, false
	case here:
		return Problem{Member: heard, Stop: true, Err: fmt.Errorf("broker %v previously ran at this address as "+
			"incarnation %d, but has now started as incarnation %d: %w",
			heard.Node, heard.Incarnation, self.Incarnation, ErrTwin)}, true
	case same && r.yields(self, heard), !same && !later && r.lasting:
		return Problem{Member: heard, Stop: true, Err: fmt.Errorf("broker %v is running twice: at %s as "+
			"incarnation %d, and here as incarnation %d: %w",
			heard.Node, heard.Gossip, heard.Incarnation, self.Incarnation, ErrTwin)}, true
	case same:
		return Problem{Member: heard, Err: fmt.Errorf("broker %v was started twice, here and at %s, with the same "+
			"incarnation %d: %w; the process at the other address will stop automatically",
			heard.Node, heard.Gossip, heard.Incarnation, ErrTwin)}, true
	case !later:
		return Problem{Member: heard, Err: fmt.Errorf("broker %v has started here as incarnation %d, but gossip "+
			"reports that it is still running at %s as incarnation %d: %w",
			heard.Node, self.Incarnation, heard.Gossip, heard.Incarnation, ErrContested)}, true
	}
	return Problem{Member: heard, Err: fmt.Errorf("broker %v is running here as incarnation %d, and was also started "+
		"at %s as incarnation %d: %w; the other brokers reject the incarnation that started later",
		heard.Node, self.Incarnation, heard.Gossip, heard.Incarnation, ErrTwin)}, true
}

// yields tells whether this start ends in favour of another with the same incarnation. Both run over copies of one data directory, and both apply
// this rule to the same facts, so one of them goes on.
//
//   - If only one serves, it goes on, because it may have acknowledged what the other lacks. A start that serves gossips a peer address, and one that
//     waits to be let on has none.
//   - If neither serves, neither has done anything yet. The one with the higher nonce ends.
//   - Both serve only if they could not hear of each other in time. A start that is too old to be the copy goes on. If they began together, the one
//     whose counterpart lasts ends, and otherwise the one with the higher nonce.
func (r duplicateRule) yields(self, heard Member) bool {
	switch serves := heard.Peer != ""; {
	case r.serves != serves:
		return serves
	case r.serves && !r.young:
		return false
	case r.serves && r.lasting:
		return true
	}
	return self.Nonce > heard.Nonce
}
