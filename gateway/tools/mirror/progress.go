package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// ProgressGroup is the consumer group whose commits hold each partition's Progress.
	ProgressGroup = catalog.MirrorGroup
	// CutoverGroup is the consumer group whose commits hold each partition's end offset at cut-over.
	CutoverGroup = ProgressGroup + "-cutover"

	// ReportInterval is the max time between two commits of a partition's Progress, even if it is idle.
	ReportInterval = 5 * time.Second
	// StaleAfter is the age at which a Progress no longer describes the source.
	StaleAfter = 6 * ReportInterval

	// These limits keep the metadata of a commit within the brokers' limit.
	maxGaps          = 16
	maxErrorBytes    = 400
	maxMetadataBytes = 4096
)

// Progress is the state of one partition's copy. Copied is stored as the committed offset, and the
// other fields as JSON in the commit's metadata.
type Progress struct {
	Copied    id.Offset `json:"-"`          // the next offset to copy
	SourceEnd id.Offset `json:"source_end"` // the source's high watermark
	// Oldest is the timestamp of the oldest record that is not copied yet, or 0 if unknown or none.
	Oldest id.Timestamp `json:"oldest,omitempty"`
	// Blocked reports that an open transaction in the source stops the copy at Copied.
	Blocked bool `json:"blocked,omitempty"`
	// Gaps lists, in order, the offsets that the source deleted before they were copied.
	Gaps []Gap `json:"gaps,omitempty"`
	// Skipped lists, in order, the offsets of records that the target rejects, and that the operator has
	// agreed to leave out. If there are too many ranges, the last one also covers copied records.
	Skipped []Gap `json:"skipped,omitempty"`
	// Start is the source's log start offset. It is set only if there are Gaps or Skipped.
	Start id.Offset `json:"start,omitempty"`
	// Rejected reports that Error, if it is set, concerns a record that can be skipped.
	Rejected bool `json:"rejected,omitempty"`
	// Error is the reason why the copy has stopped, or empty.
	Error string `json:"error,omitempty"`
	// Diverged reports that the source has lost records that were copied. Error then stays until the
	// topic is copied again.
	Diverged bool `json:"diverged,omitempty"`
	// Source is an address of the source cluster, for display. Only partition 0 stores it.
	Source string `json:"source,omitempty"`
	// Updated is the time of the commit, by the broker's clock. It is set only by Read.
	Updated time.Time `json:"-"`
}

// Gap is a range of offsets, from First to below Next.
type Gap struct {
	First id.Offset `json:"first"`
	Next  id.Offset `json:"next"`
}

// Lag returns the number of offsets that are not copied yet.
func (p Progress) Lag() int64 { return max(0, int64(p.SourceEnd-p.Copied)) }

// OpenGaps returns the gaps that retention has not passed. Once the source has also deleted the record
// after a gap, a copy without that gap would be the same.
func (p Progress) OpenGaps() []Gap {
	return slices.DeleteFunc(slices.Clone(p.Gaps), func(g Gap) bool { return g.Next < p.Start })
}

// OpenSkips returns the skipped records that the source still has.
func (p Progress) OpenSkips() []Gap {
	return slices.DeleteFunc(slices.Clone(p.Skipped), func(g Gap) bool { return g.Next <= p.Start })
}

// Skips reports whether an offset is in Skipped.
func (p Progress) Skips(offset id.Offset) bool {
	return slices.ContainsFunc(p.Skipped, func(g Gap) bool { return g.First <= offset && offset < g.Next })
}

// AddGap records that the offsets from first to below next were lost. It must be called in offset
// order, and may be repeated. If the list is full, the last gap grows, so no lost offset is left out.
func (p *Progress) AddGap(first, next id.Offset) {
	n := len(p.Gaps)
	p.Gaps = slices.Clone(p.Gaps) // copies of p share the list
	if n > 0 && (first <= p.Gaps[n-1].Next || n >= maxGaps) {
		p.Gaps[n-1].Next = max(p.Gaps[n-1].Next, next)
		return
	}
	p.Gaps = append(p.Gaps, Gap{First: first, Next: next})
}

// Commit returns the commit that stores p in ProgressGroup.
func (p Progress) Commit(topic string, topicID id.TopicID, partition int32) protocol.OffsetCommit {
	if len(p.Error) > maxErrorBytes {
		p.Error = strings.ToValidUTF8(p.Error[:maxErrorBytes], "") + "..."
	}
	if len(p.Gaps)+len(p.Skipped) == 0 {
		p.Start = 0
	}
	metadata, _ := json.Marshal(p) // cannot fail for these field types
	if partition != 0 || len(metadata) > maxMetadataBytes {
		p.Source = ""
		metadata, _ = json.Marshal(p)
	}
	return protocol.OffsetCommit{
		Topic: topic, TopicID: topicID, Partition: partition, Offset: p.Copied, Metadata: string(metadata),
	}
}

// OffsetReader is the part of client.Client that reads a group's commits.
type OffsetReader interface {
	GroupOffsetsNoWait(ctx context.Context, group string) ([]protocol.GroupOffset, error)
}

// Read returns the stored progress by topic and partition.
func Read(ctx context.Context, c OffsetReader) (map[string]map[int32]Progress, error) {
	offsets, err := c.GroupOffsetsNoWait(ctx, ProgressGroup)
	if err != nil {
		return nil, err
	}
	return Decode(offsets), nil
}

// Decode returns the progress in the commits of ProgressGroup, by topic and partition. A commit that
// another program has overwritten gets an Error, because its list of gaps is lost.
func Decode(offsets []protocol.GroupOffset) map[string]map[int32]Progress {
	all := map[string]map[int32]Progress{}
	for _, o := range offsets {
		if o.Err != nil || o.Offset < 0 {
			continue
		}
		var p Progress
		if err := json.Unmarshal([]byte(o.Metadata), &p); err != nil {
			p = Progress{Error: fmt.Sprintf("another program has changed the offsets of group %s", ProgressGroup)}
		}
		p.Copied, p.Updated = o.Offset, time.UnixMilli(int64(o.Time))
		if all[o.Topic] == nil {
			all[o.Topic] = map[int32]Progress{}
		}
		all[o.Topic][o.Partition] = p
	}
	return all
}
