package membership

import "fmt"

// duplicateRule evaluates gossip about this broker's own node. Other brokers may still mention its
// earlier starts. admission accepts those messages, because memberlist can refute only what it
// receives.
type duplicateRule struct {
	serves  bool // this start was allowed to serve: see AwaitUncontested
	lasting bool // gossip has mentioned the other start for longer than it would a dead one
	young   bool // this start began shortly before gossip first mentioned the other
}

// problem returns the problem with another start of this node, if any. Its Stop field says whether
// this start must end.
//   - A later start at this broker's own address means that its data directory was restored from a
//     backup. This start ends.
//   - Of two live starts at different addresses, the one with the higher incarnation is the copy.
//     It ends once the other has proved lasting. The earlier one continues, so that a copy cannot
//     harm it.
//   - If both have the same incarnation, yields decides.
func (r duplicateRule) problem(self, other Member) (p Problem, found bool) {
	here := other.Gossip == self.Gossip
	later, same := other.Incarnation > self.Incarnation, other.Incarnation == self.Incarnation
	switch {
	case same && other.Nonce == self.Nonce, here && !later && !same:
		return Problem{}, false
	case here:
		return Problem{Member: other, Stop: true, Err: fmt.Errorf("broker %v previously ran at this address as "+
			"incarnation %d, but has now started as incarnation %d: %w",
			other.Node, other.Incarnation, self.Incarnation, ErrTwin)}, true
	case same && r.yields(self, other), !same && !later && r.lasting:
		return Problem{Member: other, Stop: true, Err: fmt.Errorf("broker %v is running twice: at %s as "+
			"incarnation %d, and here as incarnation %d: %w",
			other.Node, other.Gossip, other.Incarnation, self.Incarnation, ErrTwin)}, true
	case same:
		return Problem{Member: other, Err: fmt.Errorf("broker %v was started twice, here and at %s, with the same "+
			"incarnation %d: %w; the process at the other address will stop automatically",
			other.Node, other.Gossip, other.Incarnation, ErrTwin)}, true
	case !later:
		return Problem{Member: other, Err: fmt.Errorf("broker %v has started here as incarnation %d, but gossip "+
			"reports that it is still running at %s as incarnation %d: %w",
			other.Node, self.Incarnation, other.Gossip, other.Incarnation, ErrContested)}, true
	}
	return Problem{Member: other, Err: fmt.Errorf("broker %v is running here as incarnation %d, and was also started "+
		"at %s as incarnation %d: %w; the other brokers reject the incarnation that started later",
		other.Node, self.Incarnation, other.Gossip, other.Incarnation, ErrTwin)}, true
}

// yields reports whether this start must end in favor of another with the same incarnation. They
// run on copies of one data directory, and both apply this rule to the same facts, so one of them
// continues.
//   - If only one is serving, it continues, because it may have acknowledged writes that the other
//     lacks. A serving start gossips a peer address, and a waiting one has none.
//   - If neither is serving, neither has done anything yet. The one with the higher nonce ends.
//   - Both are serving only if they did not learn of each other in time. A start that is too old to
//     be the copy continues. If they began together, a start ends if the other is lasting, or else
//     if it has the higher nonce.
func (r duplicateRule) yields(self, other Member) bool {
	switch serves := other.Peer != ""; {
	case r.serves != serves:
		return serves
	case r.serves && !r.young:
		return false
	case r.serves && r.lasting:
		return true
	}
	return self.Nonce > other.Nonce
}
