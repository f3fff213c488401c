package native

import (
	"fmt"
	"slices"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

var copyOffsetsAPI = api{
	number: protocol.APICopyOffsets, ordering: committing,
	needs: commitOffsetsAPI.needs, run: by((*Session).copyOffsets),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.CopyOffsetsRequest) bool {
		return !slices.ContainsFunc(r.Offsets, func(o protocol.OffsetCommit) bool {
			return !seen.Knows(o.Topic, o.TopicID, o.Partition)
		})
	}),
	size: sized(func(_ *Session, r *protocol.CopyOffsetsRequest, _ *catalog.State) int {
		return partBytes * len(r.Offsets)
	}),
	errors: parts(func(a *protocol.CopyOffsetsResponse) []protocol.CopiedOffset { return a.Offsets },
		func(p *protocol.CopiedOffset) *protocol.Error { return p.Err }),
}

func (s *Session) copyOffsets(c call, r *protocol.CopyOffsetsRequest, seen exchange.CatalogView) {
	q := &groups.CopyOffsets{Group: r.Group, Force: r.Force, DryRun: r.DryRun}
	resp := &protocol.CopyOffsetsResponse{Offsets: make([]protocol.CopiedOffset, len(r.Offsets))}
	answer := func(i int, result groups.CopyResult) {
		resp.Offsets[i] = protocol.CopiedOffset{
			Offset: max(result.Offset, protocol.NoOffset), Own: result.Own,
			Err: s.clientError(subjectPartition(r.Offsets[i].Topic, r.Offsets[i].Partition), result.Err),
		}
	}
	var sent []int // the index in the request of each of q.Offsets
	for i, o := range r.Offsets {
		topic, err := seen.ResolvePartition(o.Topic, o.TopicID, o.Partition)
		if err == nil && !topic.Restore.Mirror {
			err = fmt.Errorf("the topic was not created as a mirror: %w", groups.ErrInvalidRequest)
		}
		if err != nil {
			answer(i, groups.CopyResult{Offset: protocol.NoOffset, Err: err})
			continue
		}
		sent, q.Offsets = append(sent, i), append(q.Offsets, groups.Commit{
			Partition: id.Partition{Topic: topic.ID, Number: o.Partition}, Offset: o.Offset, LeaderEpoch: -1,
			Metadata: o.Metadata,
		})
	}
	coordinate(s, c, r.Group, q, func(a *groups.OffsetsCopied) {
		for n, result := range a.Results[:min(len(a.Results), len(sent))] {
			answer(sent[n], result)
		}
		c.reply(resp)
	})
}
