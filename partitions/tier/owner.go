package tier

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// A copy of a cluster's data directories has the same ID and the same keys as the original. Claims
// decide which of them may change the bucket, from feature level 16 on:
//
//	CLUSTER/owner/GENERATION-OWNER-TOKEN.claim   the cluster whose catalog has this claim is the owner
//	CLUSTER/owner/GENERATION.request             asks the holder of that claim to make a new one
//
// Only the keys matter. A claim is committed to the catalog before it is written, so a claim that the
// catalog lacks is another cluster's. A copy may have the current claim, though. So a broker trusts only
// a claim that was made after its own start, and asks for one. A running owner responds, and a copy's
// catalog never gets that claim. If there is no response, the cluster has restarted, and claims again,
// unless all its brokers have moved: see Site.
const (
	ownerFolder   = "/owner/"
	claimFormat   = "%010d-%d-%016x.claim"
	requestFormat = "%010d.request"
)

// MaxClaims limits Ownership.Claims.
const MaxClaims = 16

// Claim is one link in the chain of a bucket's ownership. The zero value stands for a bucket without one.
type Claim struct {
	Generation uint64 // rises with every claim
	Owner      uint64 // from 1; rises with every takeover: see Name.Owner
	Token      uint64 // differs between a cluster and its copies
}

func (c Claim) compare(other Claim) int {
	return cmp.Or(cmp.Compare(c.Generation, other.Generation), cmp.Compare(c.Owner, other.Owner),
		cmp.Compare(c.Token, other.Token))
}

// OwnerPrefix returns the prefix of the keys of a cluster's claims and requests.
func OwnerPrefix(c id.Cluster) string { return c.String() + ownerFolder }

// IsOwnerKey reports whether a key or prefix is below an OwnerPrefix.
func IsOwnerKey(key string) bool { return strings.Contains(key, ownerFolder) }

// ProbeKey returns the key of an object with which a broker tests a new bucket, and then deletes.
func ProbeKey(c id.Cluster, token uint64) string {
	return fmt.Sprintf("%s%016x.probe", OwnerPrefix(c), token)
}

// Key returns the key of the claim.
func (c Claim) Key(cluster id.Cluster) string {
	return OwnerPrefix(cluster) + fmt.Sprintf(claimFormat, c.Generation, c.Owner, c.Token)
}

// RequestKey returns the key that asks the claim's holder for a new one.
func (c Claim) RequestKey(cluster id.Cluster) string {
	return OwnerPrefix(cluster) + fmt.Sprintf(requestFormat, c.Generation)
}

// Ownership is what the catalog knows about its claims. It is immutable.
type Ownership struct {
	// Revision counts the changes.
	Revision uint64
	// Claims ascend. The first was seen in the bucket, and the others may have been written since. None
	// means one zero Claim.
	Claims []Claim
	// Requested is set while a broker of this cluster waits for a new claim.
	Requested bool
	// Outdated is set if a partition was found to be behind its objects during that wait. Only a broker
	// that was running before, or the operator, can then make a claim.
	Outdated bool
	// Frozen identifies a change of the bucket that is in progress, or is 0. No manifest is committed
	// meanwhile.
	Frozen uint64
}

// Last returns the newest claim.
func (o Ownership) Last() Claim {
	if len(o.Claims) == 0 {
		return Claim{}
	}
	return o.Claims[len(o.Claims)-1]
}

// Claim returns the ownership with a new claim, which follows one that is in the bucket.
func (o Ownership) Claim(seen Claim, takeover bool, token uint64) Ownership {
	last := o.Last()
	next := Claim{Generation: max(last.Generation, seen.Generation) + 1, Owner: max(last.Owner, 1), Token: token}
	if takeover {
		next.Owner = max(next.Owner, seen.Owner) + 1
	}
	pending := slices.DeleteFunc(slices.Clone(o.Claims), func(c Claim) bool { return c.compare(seen) <= 0 })
	pending = append(pending, next)
	o.Claims = append([]Claim{seen}, pending[max(0, len(pending)+1-MaxClaims):]...)
	o.Requested, o.Outdated = false, false
	return o
}

// Standing is the result of comparing a listing of the OwnerPrefix with an Ownership.
type Standing struct {
	// Newest is the newest listed claim, and Own the newest that the catalog has too.
	Newest, Own Claim
	// Foreign is the newest claim that another cluster has made since this one's, or zero.
	Foreign Claim
	// Missing is set if the bucket has none of the claims, although one was written.
	Missing bool
	// Requested is set if the bucket has a request for Own.
	Requested bool
	// Obsolete has the keys of the claims before Own, followed by those of their requests and of earlier
	// deferrals. They must be deleted in this order, so that an earlier owner notices either the request or
	// the loss of its claim.
	Obsolete []string
	// Sites says where the owner's brokers last ran.
	Sites []Site
	// Deferral is the last one of the catalog's owner, or zero.
	Deferral Deferral
}

// Compare compares a listing with the ownership, which must not have changed since the listing began.
func (o Ownership) Compare(cluster id.Cluster, listed []Object) (s Standing) {
	var first Claim
	if len(o.Claims) > 0 {
		first = o.Claims[0]
	}
	s.Sites = parseSites(cluster, listed)
	claims, requests := parseClaims(cluster, listed)
	for _, c := range claims {
		if s.Newest = c; slices.Contains(o.Claims, c) {
			s.Own = c
		} else if c.compare(first) > 0 {
			s.Foreign = c
		}
	}
	s.Missing = s.Own == Claim{} && first != Claim{}
	for _, c := range claims {
		if c.compare(s.Own) < 0 {
			s.Obsolete = append(s.Obsolete, c.Key(cluster))
		}
	}
	for _, c := range requests {
		s.Requested = s.Requested || c.Generation == s.Own.Generation
		if c.Generation < s.Own.Generation {
			s.Obsolete = append(s.Obsolete, c.RequestKey(cluster))
		}
	}
	var ended []string
	s.Deferral, ended = parseDeferrals(cluster, o.Last().Owner, listed)
	s.Obsolete = append(s.Obsolete, ended...)
	return s
}

// parseClaims returns the listed claims in order, and the generations of the requests.
func parseClaims(cluster id.Cluster, listed []Object) (claims, requests []Claim) {
	for _, o := range listed {
		var c Claim
		// A request has only the first field. Encoding the result again rejects all other keys.
		_, _ = fmt.Sscanf(strings.TrimPrefix(o.Key, OwnerPrefix(cluster)), "%d-%d-%x", &c.Generation, &c.Owner, &c.Token)
		switch o.Key {
		case c.Key(cluster):
			claims = append(claims, c)
		case c.RequestKey(cluster):
			requests = append(requests, c)
		}
	}
	slices.SortFunc(claims, Claim.compare)
	return claims, requests
}
