package catalog

import (
	"encoding/binary"
	"fmt"
	"maps"

	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// ClaimBucket is the command that replaces State.Ownership. It is rejected with ErrAssignmentChanged
// unless Ownership.Revision is the current one.
type ClaimBucket struct {
	Ownership tier.Ownership
	// URL replaces RemoteStorageURL, unless it is empty. The proposer has checked that no topic loses
	// records by that, or the operator has accepted it.
	URL string
}

func (c ClaimBucket) apply(next *State) (Result, error) {
	was := next.Ownership
	if c.Ownership.Revision != was.Revision {
		return Result{}, fmt.Errorf("the ownership of the bucket has changed meanwhile: %w", ErrAssignmentChanged)
	}
	if c.URL != "" {
		if err := checkBucketURL(c.URL); err != nil {
			return Result{}, fmt.Errorf("%s: %v: %w", RemoteStorageURL, err, ErrInvalidSetting)
		}
		next.ClusterSettings = next.settingsWithBucket(c.URL)
	}
	next.Ownership = c.Ownership
	next.Ownership.Revision++
	if before, now := max(was.Last().Owner, 1), c.Ownership.Last().Owner; now > before {
		next.NextTopic += id.TopicID(now-before) * takeoverTopics
	}
	return Result{}, nil
}

// takeoverTopics is how many topic IDs a takeover skips for each earlier owner. The bucket may hold the
// objects of topics that this catalog does not know.
const takeoverTopics = 1_000_000_000

func (s *State) settingsWithBucket(url string) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, s.ClusterSettings)
	settings[RemoteStorageURL] = url
	return settings
}

func (ClaimBucket) kind() commandKind { return kindClaimBucket }

func (c ClaimBucket) encode(b []byte) []byte {
	return appendString(appendOwnership(b, c.Ownership), c.URL)
}

func appendOwnership(b []byte, o tier.Ownership) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, o.Revision), uint64(len(o.Claims)))
	for _, c := range o.Claims {
		b = binary.AppendUvarint(binary.AppendUvarint(b, c.Generation), c.Owner)
		b = binary.LittleEndian.AppendUint64(b, c.Token)
	}
	return binary.AppendUvarint(appendBool(appendBool(b, o.Requested), o.Outdated), o.Frozen)
}

func (r *reader) ownership() tier.Ownership {
	claim := func() tier.Claim { return tier.Claim{Generation: r.uvarint(), Owner: r.uvarint(), Token: r.fixed()} }
	o := tier.Ownership{
		Revision: r.uvarint(), Claims: list(r, 10, claim), Requested: r.bool(), Outdated: r.bool(), Frozen: r.uvarint(),
	}
	r.within(int64(len(o.Claims)), tier.MaxClaims)
	return o
}
