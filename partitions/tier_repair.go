package partitions

import "troupe/partitions/id"

// TierAction is what a TierRepair may change, besides what a leader repairs by itself. The values are
// sent between brokers, and never change.
type TierAction uint8

// The actions. All of them rebuild a corrupt manifest.
const (
	TierCheck      TierAction = iota // nothing else
	TierRecordGaps                   // give up the records of missing segments
	TierClean                        // delete the orphans
	TierAdopt                        // adopt a newer manifest, unless it conflicts with the log
	TierKeepBucket                   // adopt a newer manifest, and give up the local records that conflict
	TierKeepLocal                    // like TierAdopt, but in a conflict leave the newer segments as orphans
)

// TierRepair asks a leader to compare its objects with the committed state now. That may take long, so
// the caller repeats the request until the response is Done.
type TierRepair struct {
	Request Request
	// ID is the same in the repetitions of a request.
	ID     uint64
	Action TierAction
	// Bucket, if set, only asks whether that bucket has the partition's tiered records, and the
	// tier.ProbeKey of ID.
	Bucket string
}

// TierRepairAnswer is the response to a TierRepair.
type TierRepairAnswer struct {
	Err  error
	Term id.Term
	Done bool
	// Changes describes what was changed, and Problem what is still wrong. Both may be empty.
	Changes, Problem string
}

// BucketChange makes the cluster the owner of a bucket, and uses it for tiered storage.
type BucketChange struct {
	// URL is empty for the current bucket.
	URL string
	// Takeover allows a bucket that another copy of the cluster has claimed, unless that is running.
	Takeover bool
	// AcceptLoss allows a bucket that lacks tiered records.
	AcceptLoss bool
}
