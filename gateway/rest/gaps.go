package rest

import (
	"fmt"
	"net/http"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// gap is a range of offsets that a repair, a recovery or a restore has left without records.
type gap struct {
	partition int32
	id.Gap
}

func (g gap) appendTo(b []byte) []byte {
	return fmt.Appendf(b, `{"partition":%d,"first":%d,"next":%d}`, g.partition, g.First, g.Next)
}

// stopAtGaps ends each partition of a page before its first gap. If the cursor is at a gap, it returns
// the error, whose resume cursor lies after that gap and has moved in no other way.
func (r *reader) stopAtGaps(g *group) error {
	var reached []gap
	for i := range g.partitions {
		p := &g.partitions[i]
		if len(p.Gaps) == 0 {
			continue
		}
		first := p.Gaps[0]
		if first.First <= *r.offset(p.Partition) {
			reached = append(reached, gap{p.Partition, first})
		}
		p.NextOffset = first.First
		for rec := range p.Records.All() {
			if rec.Offset >= p.NextOffset {
				g.records--
			}
		}
	}
	if len(reached) == 0 {
		return nil
	}
	for _, lost := range reached {
		*r.offset(lost.partition) = lost.Next
	}
	others := ""
	if len(reached) > 1 {
		others = fmt.Sprintf(" (%d partitions are at a gap)", len(reached))
	}
	f := failf(http.StatusGone, protocol.CodeOffsetOutOfRange.Error(), "offsets %d to %d of partition %d are a gap, whose "+
		"records may have been lost%s; to continue without them, use from=%s",
		reached[0].First, reached[0].Next-1, reached[0].partition, others, r.at.String())
	f.Resume = r.at.String()
	return f
}

// startBeforeGap moves the result of a lookup by time to the start of a gap that ends at it.
func (c *call) startBeforeGap(listed *protocol.ListedOffset) error {
	return c.retry(func() error {
		defer c.session.Release()
		return listed.StartBeforeGap(func(wanted protocol.FetchPartition) (*protocol.FetchedPartition, error) {
			c.session.Release()
			req, resp := &protocol.FetchRequest{MaxBytes: 1, Partitions: []protocol.FetchPartition{wanted}}, new(protocol.FetchResponse)
			if err := c.awaitQuota(); err != nil {
				return nil, err
			}
			if err := c.session.RequestAndHold(c.r.Context(), req, resp); err != nil {
				return nil, err
			}
			return &resp.Partitions[0], nil
		})
	})
}
