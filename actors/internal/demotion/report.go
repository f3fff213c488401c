package demotion

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Report is what one broker observes. It is immutable.
type Report struct {
	Node   id.Node
	Uptime time.Duration
	Write  time.Duration // how long its writes take to become durable; 0 if unknown
	// Cause is why the broker considers itself demoted, apart from its disk.
	Cause partitions.DemotionCause
	// LinkSince and DiskSince are when a broken link and its disk demoted it, or 0.
	LinkSince, DiskSince id.Timestamp
	Peers                []Peer // ordered by node
	Startup              partitions.Startup
}

// Peer is what a broker observes of another.
type Peer struct {
	Node      id.Node
	RoundTrip time.Duration // 0 if unknown
	Heard     bool          // there is a connection, and frames arrive
	Reached   bool          // Heard, and the peer does not deny that it hears this broker
	Behind    bool          // it is catching up on a partition that this broker leads
	Starting  bool          // it has just started, and may not have connected to all brokers yet
	Via       id.Node       // if the link to the peer is broken, a broker that reaches both
}

// Peer returns what the report says about a broker, or the zero value.
func (r *Report) Peer(n id.Node) Peer {
	i, found := slices.BinarySearchFunc(r.Peers, n, func(p Peer, n id.Node) int { return cmp.Compare(p.Node, n) })
	if !found {
		return Peer{}
	}
	return r.Peers[i]
}

// Witness returns the first broker that reports that it reaches both a and b, or 0. starting is set
// if one of them is.
func Witness(reports []*Report, a, b id.Node) (via id.Node, starting bool) {
	for _, r := range reports {
		if r.Peer(a).Reached && r.Peer(b).Reached {
			return r.Node, r.Peer(a).Starting || r.Peer(b).Starting
		}
	}
	return 0, false
}

// Link returns the broken link between two brokers, given in any order.
func Link(a, b, via id.Node) partitions.BrokenLink {
	return partitions.BrokenLink{A: min(a, b), B: max(a, b), Via: via}
}

// BrokenLinks returns the links that either end reports as broken, each once.
func BrokenLinks(reports []*Report) []partitions.BrokenLink {
	var all []partitions.BrokenLink
	for _, r := range reports {
		for _, p := range r.Peers {
			link := Link(r.Node, p.Node, p.Via)
			same := func(l partitions.BrokenLink) bool { return l.A == link.A && l.B == link.B }
			if p.Via != 0 && !slices.ContainsFunc(all, same) {
				all = append(all, link)
			}
		}
	}
	return all
}
