package protocol

import "troupe/partitions/id"

// CopyOffsetsRequest stores the offsets that a group has in the source of mirrored topics. It keeps
// those that the group has committed in this cluster. It is safe to retry.
type CopyOffsetsRequest struct {
	Group   string
	Offsets []OffsetCommit
	Force   bool // replace the group's own offsets too
	DryRun  bool // only compare
}

// CopyOffsetsResponse has the results in the order of the request.
type CopyOffsetsResponse struct{ Offsets []CopiedOffset }

// CopiedOffset is a group's position in a partition after a CopyOffsetsRequest.
type CopiedOffset struct {
	Offset id.Offset // NoOffset if there is none
	// Own reports that the position belongs to this cluster, so it may differ from the source's.
	Own bool
	Err *Error // why the source's offset cannot be stored
}

func (m *CopyOffsetsRequest) layout() []field {
	return []field{
		textField("group", &m.Group).required(), listField("offsets", &m.Offsets, MaxPartitions).required(),
		boolField("force", &m.Force), boolField("dry_run", &m.DryRun),
	}
}

func (m *CopyOffsetsResponse) layout() []field {
	return []field{listField("offsets", &m.Offsets, maxResponseItems)}
}

func (o *CopiedOffset) layout() []field {
	return []field{intField("offset", &o.Offset, -1), boolField("own", &o.Own), errorField(&o.Err)}
}

// API returns APICopyOffsets.
func (*CopyOffsetsRequest) API() API { return APICopyOffsets }

func (m *CopyOffsetsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *CopyOffsetsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APICopyOffsets.
func (*CopyOffsetsResponse) API() API { return APICopyOffsets }

func (m *CopyOffsetsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *CopyOffsetsResponse) decode(r *reader) { readStruct(r, m) }
