package partitions

import (
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
	"troupe/partitions/tier"
)

// ErrObjectStore means that tiered records cannot be read now, because the object store is slow or
// down, or returns wrong bytes. It unwraps to ErrNotReady. It never implies damage to a replica.
var ErrObjectStore error = objectStoreError{}

type objectStoreError struct{}

func (objectStoreError) Error() string { return "partitions: tiered storage is unavailable" }
func (objectStoreError) Unwrap() error { return ErrNotReady }

// TierSettings are a topic's settings for tiered storage. They need feature level 15. Whatever they
// are, records that were uploaded stay readable until they are below the log start.
type TierSettings struct {
	// Used is set if the topic is or ever was tiered, so that the bucket may hold its objects.
	Used bool
	// Upload is set if records are uploaded once they leave Local retention.
	Upload bool
	Local  Retention
	// Discard is set if the tiered records are to be deleted (remote.log.delete.on.disable).
	Discard bool
	// Records are uploaded once SegmentBytes of them have left local retention (segment.bytes), or
	// the first of them has waited for SegmentMillis (segment.ms).
	SegmentBytes, SegmentMillis int64
}

// TierStatus describes the tiered records of a partition. It is zero if there never were any, and
// none are waiting.
type TierStatus struct {
	// End is the tier end: records below it are read from the bucket.
	End id.Offset
	// Bytes and Segments describe the uploaded segments.
	Bytes, Segments int64
	// Manifest names the manifest that lists them.
	Manifest tier.Name
	// Backlog estimates the bytes that have left local retention and are not uploaded yet. Only a
	// leader knows it.
	Backlog int64
	// Problem says why the leader cannot use the store. The replica's owner fills it in.
	Problem string
	// Orphans counts the objects that the manifest does not need, and that only the operator may delete.
	// The owner fills it in too.
	Orphans int64
}

// TierState returns the newest state of tiered storage in the log's checkpoints.
func (f *Recovered) TierState() (s tier.State) {
	for _, c := range [...]*Checkpoint{f.Base, f.Newest} {
		if c != nil {
			s = s.Newer(c.Tier)
		}
	}
	return s
}

// The checkpoint section of tiered storage is an encoded tier.State.
func encodeTier(c *Checkpoint, dst []byte) []byte {
	if c.Tier.IsZero() {
		return dst
	}
	return c.Tier.AppendTo(dst)
}

func decodeTier(c *Checkpoint, d *fixed.Decoder) {
	var err error
	c.Tier, err = tier.ParseState(d.Take(len(d.Rest)))
	d.Short = d.Short || err != nil
}
