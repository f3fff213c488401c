package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// commitTopicIDVersion is the first version of TxnOffsetCommit that identifies topics by id.
const commitTopicIDVersion = 6

var txnOffsetCommitAPI = api{
	key: 28, name: "TxnOffsetCommit", minVersion: 0, maxVersion: 6, flexible: 3,
	shape: []field{
		text, text, fixed(10), fixed(4).From(3), text.From(3), text.From(3),
		list(text.Until(5), fixed(16).From(6), list(fixed(12), fixed(4).From(2), text)),
	},
	needs: access.Needs{Transaction: catalog.OperationWrite, Group: catalog.OperationRead, Topic: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.TxnOffsetCommitRequest) bool {
		return allowedTransaction(seen, r.TransactionalID) && allowedGroup(seen, r.Group) &&
			allowedAll(r.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool {
				name, known := committedTopic(seen, r.Version, t)
				return known && allowedAll(t.Partitions, func(p *kmsg.TxnOffsetCommitRequestTopicPartition) bool {
					return seen.Knows(name, 0, p.Partition)
				})
			})
	}),
	ordering: exclusive,
	serve:    by((*Session).txnOffsetCommit),
}

// txnOffsetCommit commits a group's offsets as part of a transaction.
func (s *Session) txnOffsetCommit(c *call, r *kmsg.TxnOffsetCommitRequest) {
	resp := r.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	q := &groups.CommitInTransaction{
		CommitOffsets: groups.CommitOffsets{
			Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation,
		},
		Transaction: partitions.Transactional{ID: r.TransactionalID, Add: r.Version >= commitAddsVersion},
		Producer:    id.Producer(r.ProducerID), ProducerEpoch: r.ProducerEpoch,
	}
	var codes []*int16 // of q.Offsets
	q.Offsets, codes = c.resolveCommits(r, resp)
	finish := func(a *groups.Committed) {
		whole := c.transactionalCommitCode(a.Err)
		for i, code := range codes {
			*code = whole
			if a.Err == nil && i < len(a.Errors) {
				*code = c.partitionCode(a.Errors[i])
			}
		}
		c.reply(resp)
	}
	metadata := 0
	for i := range q.Offsets {
		metadata += len(q.Offsets[i].Metadata)
	}
	switch {
	case len(q.Offsets) == 0:
		c.reply(resp)
	case metadata > groups.DefaultLimits.GroupBytes: // it would not fit in a request between brokers
		finish(q.Refuse(groups.ErrGroupFull).(*groups.Committed))
	default:
		retryLeaderless(s, func(onResponse func(*groups.Committed)) {
			s.cfg.Broker.Coordinate(q, func(a groups.Answer) { onResponse(a.(*groups.Committed)) })
		}, finish)
	}
}

// resolveCommits lists the partitions of a request in its response, with an error for those that
// cannot be committed. It returns the other commits, and where their codes are in the response.
func (c *call) resolveCommits(r *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) (
	commits []groups.Commit, codes []*int16) {
	seen := c.view(c.staleErr)
	requestErr := c.checkTransactionAndGroup(r.TransactionalID, r.Group)
	whole := c.transactionCode(requestErr)
	resp.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(r.Topics))
	for i := range r.Topics {
		t := &r.Topics[i]
		results := make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(t.Partitions))
		resp.Topics[i] = kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: results}
		name, known := committedTopic(seen, r.Version, t)
		for j, p := range t.Partitions {
			results[j].Partition = p.Partition
			topic, err := seen.ResolvePartition(name, 0, p.Partition)
			switch code := &results[j].ErrorCode; {
			case requestErr != nil:
				*code = whole
			case !known:
				*code = codeUnknownTopicID
			case errors.Is(err, partitions.ErrUnknownTopic):
				*code = c.partitionCode(err)
			case err != nil:
				*code = c.transactionCode(err)
			default:
				codes = append(codes, code)
				commits = append(commits, groups.Commit{
					Partition: id.Partition{Topic: topic.ID, Number: p.Partition},
					Offset:    id.Offset(p.Offset), LeaderEpoch: p.LeaderEpoch, Metadata: orEmpty(p.Metadata),
				})
			}
		}
	}
	return commits, codes
}

// committedTopic returns the name of a topic in a TxnOffsetCommit. known is false for an id that no
// topic has.
func committedTopic(seen exchange.CatalogView, version int16, t *kmsg.TxnOffsetCommitRequestTopic) (
	name string, known bool) {
	if version < commitTopicIDVersion {
		return t.Topic, true
	}
	return offsetsTopic(seen, offsetsTopicIDVersion, "", t.TopicID)
}
