package bucket

import (
	"fmt"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// The subjects of a keeper's problems. A rolling restart continues in spite of the first.
const (
	subjectStore    = "tiered storage"
	subjectTakeover = "tiered storage needs a takeover"
)

// peerClaimWaits is how many times Limits.TierClaimWait a restarted peer may take to make a claim.
const peerClaimWaits = 3

// peerWait is the wait of a broker that cannot make a claim itself: see tier.Site.
type peerWait struct {
	last  tier.Claim    // in the catalog; the wait restarts if that changes
	until time.Duration // monotonic; 0 before the first wait
}

// mayResume reports whether this broker may make a claim if the owner does not respond.
func (t *Access) mayResume(s tier.Standing) bool {
	return t.site == tier.Site{} || len(s.Sites) == 0 || slices.ContainsFunc(s.Sites, t.site.Continues)
}

// hasStayed is mayResume for a broker that has kept its address too.
func (t *Access) hasStayed(s tier.Standing) bool {
	return t.site == tier.Site{} || len(s.Sites) == 0 || slices.Contains(s.Sites, t.site)
}

// hasMoved reports whether the bucket knows this broker, but with another directory.
func (t *Access) hasMoved(s tier.Standing) bool {
	return !t.mayResume(s) && slices.ContainsFunc(s.Sites, func(old tier.Site) bool { return old.Node == t.site.Node })
}

// recordsSite reports whether the bucket must have this broker's site.
func (k *keeper) recordsSite() bool { return k.c.access.site != tier.Site{} }

// obsoleteSites returns the keys of this broker's earlier sites, and of those of removed brokers.
func (k *keeper) obsoleteSites(s tier.Standing) (keys []string) {
	own := k.c.access.site
	for _, site := range s.Sites {
		n := k.c.host.State().Nodes[site.Node]
		if k.recordsSite() && site != own && (site.Node == own.Node || n == nil || n.State == catalog.Gone) {
			keys = append(keys, site.Key(k.c.cluster))
		}
	}
	return keys
}

// awaitPeer is await for a broker that has moved or is new. It asks only its own cluster for a claim, and
// writes nothing to the bucket.
func (k *keeper) awaitPeer(s tier.Standing) {
	o, wait := k.c.host.State().Ownership, k.c.access.limits.TierClaimWait
	if k.peers.until == 0 || k.peers.last != o.Last() {
		k.peers = peerWait{o.Last(), k.now() + peerClaimWaits*wait}
	}
	switch unanswered := o.Last() == *k.first; {
	case unanswered && !o.Requested:
		o.Requested = true
		k.change(o)
	case unanswered && k.c.access.behind.Load() && !o.Outdated:
		o.Outdated = true
		k.change(o)
	case unanswered && k.c.access.hasMoved(s) || k.now() >= k.peers.until:
		k.denyAs(subjectTakeover, fmt.Sprintf("this broker has a new data directory, so the cluster "+
			"may be a copy, unless a broker that has kept its directory confirms the claim to %s; if the original will "+
			"never run again, run `troupe tier takeover`; in a drill, give that command a copy of the bucket", k.url))
	default:
		k.wait(wait / ClaimPolls)
	}
}
