package protocol

// TakeOverBucketRequest makes the cluster the owner of a bucket for tiered storage.
type TakeOverBucketRequest struct {
	URL        string // empty for the current bucket
	AcceptLoss bool   // the bucket may lack tiered records
}

// TakeOverBucketResponse is sent when the claim is committed.
type TakeOverBucketResponse struct {
	URL    string
	Topics []string // those that use the bucket
}

// API returns APITakeOverBucket.
func (*TakeOverBucketRequest) API() API { return APITakeOverBucket }

func (m *TakeOverBucketRequest) layout() []field {
	return []field{textField("url", &m.URL), boolField("accept_loss", &m.AcceptLoss)}
}

func (m *TakeOverBucketRequest) encode(w *writer) { w.put(m.layout()) }
func (m *TakeOverBucketRequest) decode(r *reader) { readStruct(r, m) }

// API returns APITakeOverBucket.
func (*TakeOverBucketResponse) API() API { return APITakeOverBucket }

func (m *TakeOverBucketResponse) layout() []field {
	return []field{textField("url", &m.URL), textsField("topics", &m.Topics, maxResponseItems)}
}

func (m *TakeOverBucketResponse) encode(w *writer) { w.put(m.layout()) }
func (m *TakeOverBucketResponse) decode(r *reader) { readStruct(r, m) }

// TierAction is what a RepairTierRequest may change. All actions rebuild a lost or corrupt manifest.
type TierAction uint8

// The actions.
const (
	TierCheck      TierAction = iota // nothing else
	TierRecordGaps                   // give up the records of missing segments
	TierClean                        // delete the orphans
	TierAdopt                        // adopt a newer manifest, unless it conflicts with the log
	TierKeepBucket                   // adopt a newer manifest, and give up the local records that conflict
	TierKeepLocal                    // like TierAdopt, but in a conflict leave the newer segments as orphans
)

var tierActionNames = []string{"check", "record_gaps", "clean", "adopt", "keep_bucket", "keep_local"}

// RepairTierRequest has a partition's leader compare its objects with the committed state. The client
// repeats it with the same ID until the response is Done.
type RepairTierRequest struct {
	Topic     string
	Partition int32
	ID        int64
	Action    TierAction
}

// RepairTierResponse reports on a repair.
type RepairTierResponse struct {
	Done bool
	// Changes describes what was changed, and Problem what is still wrong. Both may be empty.
	Changes, Problem string
}

// API returns APIRepairTier.
func (*RepairTierRequest) API() API { return APIRepairTier }

func (m *RepairTierRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		intField("partition", &m.Partition, 0),
		intField("id", &m.ID, 0),
		wordField("action", &m.Action, tierActionNames),
	}
}

func (m *RepairTierRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RepairTierRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIRepairTier.
func (*RepairTierResponse) API() API { return APIRepairTier }

func (m *RepairTierResponse) layout() []field {
	return []field{boolField("done", &m.Done), textField("changes", &m.Changes), textField("problem", &m.Problem)}
}

func (m *RepairTierResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RepairTierResponse) decode(r *reader) { readStruct(r, m) }

// AbandonPurgesRequest stops the removal of deleted topics' objects from the bucket.
type AbandonPurgesRequest struct{}

// AbandonPurgesResponse has the URLs of the prefixes that may still have objects.
type AbandonPurgesResponse struct{ Prefixes []string }

// API returns APIAbandonPurges.
func (*AbandonPurgesRequest) API() API { return APIAbandonPurges }

func (*AbandonPurgesRequest) layout() []field    { return nil }
func (m *AbandonPurgesRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AbandonPurgesRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIAbandonPurges.
func (*AbandonPurgesResponse) API() API { return APIAbandonPurges }

func (m *AbandonPurgesResponse) layout() []field {
	return []field{textsField("prefixes", &m.Prefixes, maxResponseItems)}
}

func (m *AbandonPurgesResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AbandonPurgesResponse) decode(r *reader) { readStruct(r, m) }
