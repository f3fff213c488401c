package kafka

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

var offsetCommitAPI = api{
	key: 8, name: "OffsetCommit", minVersion: 2, maxVersion: 10, flexible: 8,
	shape: []field{
		text, fixed(4), text, text.From(7), fixed(8).Until(4), list(text.Until(9), fixed(16).From(10), list(fixed(12), fixed(4).From(6), text)),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.OffsetCommitRequest) bool {
		return allowedGroup(seen, r.Group) && allowedCommits(seen, r)
	}),
	ordering: committing,
	serve:    by((*Session).offsetCommit),
}

// offsetCommit commits a group's offsets. They belong to a topic's ID, not its name, so they do not
// apply to a topic that is re-created.
func (s *Session) offsetCommit(c *call, r *kmsg.OffsetCommitRequest) {
	seen, resp := c.view(nil), r.ResponseKind().(*kmsg.OffsetCommitResponse)
	resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(r.Topics))
	q := &groups.CommitOffsets{Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation}
	denied := c.checkGroup(r.Group) // comes before any error of a topic
	var codes []*int16              // where the code for each of q.Offsets goes
	metadata := 0                   // bytes
	for i := range r.Topics {
		req, result := &r.Topics[i], &resp.Topics[i]
		result.Topic, result.Partitions = req.Topic, make([]kmsg.OffsetCommitResponseTopicPartition, len(req.Partitions))
		result.TopicID = req.TopicID
		name, known := offsetsTopic(seen, r.Version, req.Topic, req.TopicID)
		for j := range req.Partitions {
			p := &req.Partitions[j]
			result.Partitions[j].Partition = p.Partition
			if denied != nil {
				result.Partitions[j].ErrorCode = c.groupCode(denied)
				continue
			}
			if !known {
				result.Partitions[j].ErrorCode = codeUnknownTopicID
				continue
			}
			topic, err := seen.ResolvePartition(name, 0, p.Partition)
			if err != nil {
				result.Partitions[j].ErrorCode = c.partitionCode(err)
				// The coordinator knows whether a member's missing partition is one of a deleted topic of that name.
				if topic == nil || int(p.Partition) < len(topic.Partitions) || r.Generation < 0 || p.Offset < 0 {
					continue
				}
			}
			q.Offsets = append(q.Offsets, groups.Commit{
				Partition: id.Partition{Topic: topic.ID, Number: p.Partition},
				Offset:    id.Offset(p.Offset), LeaderEpoch: p.LeaderEpoch, Metadata: orEmpty(p.Metadata),
			})
			codes = append(codes, &result.Partitions[j].ErrorCode)
			metadata += len(orEmpty(p.Metadata))
		}
	}
	then := func(a *groups.Committed) {
		c.setCommitCodes(codes, a)
		c.reply(resp)
	}
	switch {
	case len(q.Offsets) == 0:
		then(&groups.Committed{})
	case metadata > groups.DefaultLimits.GroupBytes: // as in detach
		then(q.Refuse(groups.ErrGroupFull).(*groups.Committed))
	default:
		exchange.ResumeOvertaken(s.cfg.Broker, q, func(err error) {
			if err != nil {
				then(q.Refuse(err).(*groups.Committed))
				return
			}
			coordinate(c, r.Group, q, then)
		})
	}
}

// The versions of OffsetCommit and OffsetFetch that changed their meaning.
const (
	groupNotFoundVersion  = 9  // a commit to a missing group gets GROUP_ID_NOT_FOUND
	offsetsTopicIDVersion = 10 // topics are identified by id
)

// offsetsTopic returns the name of a topic in OffsetCommit or OffsetFetch. known is false for an id
// that no topic has.
func offsetsTopic(seen exchange.CatalogView, version int16, name string, uuid [16]byte) (_ string, known bool) {
	if version < offsetsTopicIDVersion {
		return name, true
	}
	if t := find(seen.State, nil, uuid); t != nil {
		return string(t.Name), true
	}
	return "", false
}

// allowedCommits reports whether the client may commit to all known topics of a request.
func allowedCommits(seen exchange.CatalogView, r *kmsg.OffsetCommitRequest) bool {
	return allowedAll(r.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool {
		name, known := offsetsTopic(seen, r.Version, t.Topic, t.TopicID)
		return !known || seen.CheckTopic(name) == nil
	})
}

// setCommitCodes stores each partition's result in its error code. A code that is set already stays, unless the commit succeeded.
func (c *call) setCommitCodes(codes []*int16, a *groups.Committed) {
	whole := c.groupCode(a.Err)
	switch {
	case whole == codeGroupFull:
		whole = codeCommitTooLarge
	case whole == codeUnknownGroup && c.version < groupNotFoundVersion && errors.Is(a.Err, groups.ErrStaleEpoch):
		whole = codeIllegalGeneration
	}
	for i, code := range codes {
		result := whole
		if i < len(a.Errors) && a.Err == nil {
			result = c.partitionCode(a.Errors[i])
		}
		if *code == codeNone || result == codeNone {
			*code = result
		}
	}
}

var offsetDeleteAPI = api{
	key: 47, name: "OffsetDelete", minVersion: 0, maxVersion: 0, flexible: 1,
	shape: []field{text, list(text, list(fixed(4)))},
	needs: access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.OffsetDeleteRequest) bool {
		return allowedGroup(seen, r.Group) && allowedAll(r.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool {
			return seen.CheckTopic(t.Topic) == nil
		})
	}),
	ordering: exclusive,
	serve:    by((*Session).offsetDelete),
}

// offsetDelete deletes a group's committed offsets in some partitions.
func (s *Session) offsetDelete(c *call, r *kmsg.OffsetDeleteRequest) {
	seen, resp := c.view(nil), r.ResponseKind().(*kmsg.OffsetDeleteResponse)
	resp.Topics = make([]kmsg.OffsetDeleteResponseTopic, len(r.Topics))
	q := &groups.DeleteOffsets{Group: r.Group}
	var codes []*int16 // as in offsetCommit
	for i := range r.Topics {
		req, result := &r.Topics[i], &resp.Topics[i]
		result.Topic, result.Partitions = req.Topic, make([]kmsg.OffsetDeleteResponseTopicPartition, len(req.Partitions))
		for j, p := range req.Partitions {
			result.Partitions[j].Partition = p.Partition
			topic, err := seen.ResolvePartition(req.Topic, 0, p.Partition)
			if err != nil {
				result.Partitions[j].ErrorCode = c.partitionCode(err)
				continue
			}
			q.Partitions = append(q.Partitions, id.Partition{Topic: topic.ID, Number: p.Partition})
			codes = append(codes, &result.Partitions[j].ErrorCode)
		}
	}
	coordinate(c, r.Group, q, func(a *groups.Committed) {
		resp.ErrorCode = c.groupCode(a.Err)
		if a.Err != nil {
			resp.Topics = nil
		} else {
			c.setCommitCodes(codes, a)
		}
		c.reply(resp)
	})
}

// Versions of OffsetFetch.
const (
	groupErrorVersion    = 2 // the response has a group-level error; before, only partitions have errors
	severalGroupsVersion = 8
)

// commitBytes bounds the size of one committed offset in a response, without its metadata.
const commitBytes = 128

var offsetFetchAPI = api{
	key: 9, name: "OffsetFetch", minVersion: 1, maxVersion: 10, flexible: 6,
	shape: []field{
		text.Until(7), list(text, values(fixed(4))).Until(7),
		list(text, text.From(9), fixed(4).From(9), list(text.Until(9), fixed(16).From(10), values(fixed(4)))).From(8), fixed(1).From(7),
	},
	needs:    access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).offsetFetch),
}

// offsetFetch returns the committed offsets of groups. It refreshes the catalog first: a broker
// that has missed the re-creation of a topic would return the old topic's offsets.
func (s *Session) offsetFetch(c *call, r *kmsg.OffsetFetchRequest) {
	requested := r.Groups
	if r.Version < severalGroupsVersion {
		one := kmsg.OffsetFetchRequestGroup{Group: r.Group}
		if r.Topics != nil {
			one.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, 0, len(r.Topics))
		}
		for _, t := range r.Topics {
			one.Topics = append(one.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		requested = []kmsg.OffsetFetchRequestGroup{one}
	}
	resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		resp.Groups = make([]kmsg.OffsetFetchResponseGroup, len(requested))
		all := exchange.NewGather(len(requested), func() { c.replyWith(func() kmsg.Response { return toSingleGroupForm(resp) }) })
		for i := range requested {
			resp.Groups[i].Group = requested[i].Group
			s.fetchOffsets(c, seen, &requested[i], &resp.Groups[i], all.Done)
		}
	})
}

// fetchOffsets fills in the result for one group. As in Kafka, a missing group has no offsets. A
// missing topic is an error only if the catalog may be stale.
func (s *Session) fetchOffsets(c *call, seen exchange.CatalogView, req *kmsg.OffsetFetchRequestGroup, result *kmsg.OffsetFetchResponseGroup, done func()) {
	reject := func(code int16) {
		result.ErrorCode = code
		if c.version < groupErrorVersion {
			result.Topics = requestedCommits(seen, c.version, req.Topics, &groups.Fetched{})
		}
		done()
	}
	q := &groups.FetchOffsets{Group: req.Group, All: req.Topics == nil, Pending: groups.IgnorePending}
	if c.request.(*kmsg.OffsetFetchRequest).RequireStable {
		q.Pending = groups.ReportPending
	}
	for _, t := range req.Topics {
		name, _ := offsetsTopic(seen, c.version, t.Topic, t.TopicID)
		topic, err := seen.Resolve(name, 0)
		if err != nil && seen.Doubt != nil {
			reject(c.groupCode(err))
			return
		}
		before := len(q.Partitions)
		for _, number := range t.Partitions {
			if topic != nil && seen.Holds(topic, number) == nil {
				q.Partitions = append(q.Partitions, id.Partition{Topic: topic.ID, Number: number})
			}
		}
		if len(q.Partitions)-before < len(t.Partitions) && seen.Deleted.Len() > 0 &&
			allowedGroup(seen, req.Group) && seen.CheckTopic(name) == nil {
			s.cfg.Activity.MissedOffsets(req.Group, name)
		}
	}
	respond := func(a *groups.Fetched) {
		bytes := commitBytes * len(a.Unstable)
		for i := range a.Offsets {
			bytes += commitBytes + len(a.Offsets[i].Metadata)
		}
		code := c.groupCode(a.Err)
		switch {
		case code != codeNone && code != codeUnknownGroup && code != codeInvalidGroup:
			reject(code)
			return
		case !c.hold.Try(bytes):
			reject(codeCoordinatorNotAvailable) // retriable
			return
		case q.All:
			result.Topics = everyCommit(seen, a)
		default:
			result.Topics = requestedCommits(seen, c.version, req.Topics, a)
		}
		done()
	}
	coordinate(c, req.Group, q, func(a *groups.Fetched) { exchange.StartUncommitted(s.cfg.Broker, q, c.client, a, respond) })
}

// requestedCommits lists the requested partitions in request order, with offset -1 where nothing is
// committed.
func requestedCommits(seen exchange.CatalogView, version int16, requested []kmsg.OffsetFetchRequestGroupTopic, a *groups.Fetched) []kmsg.OffsetFetchResponseGroupTopic {
	found := fetchedOffsets(a)
	topics := make([]kmsg.OffsetFetchResponseGroupTopic, len(requested))
	for i, t := range requested {
		topics[i].Topic, topics[i].TopicID = t.Topic, t.TopicID
		name, resolved := offsetsTopic(seen, version, t.Topic, t.TopicID)
		var topic id.TopicID // 0, which no topic has, if it does not exist
		if known := seen.Topic(id.Topic(name)); known != nil {
			topic = known.ID
		}
		code, _ := deniedCode(seen.CheckTopic(name))
		if !resolved {
			code = codeUnknownTopicID
		}
		for _, number := range t.Partitions {
			result, ok := found[id.Partition{Topic: topic, Number: number}]
			if !ok {
				result = commitResult(number, nil)
			}
			result.ErrorCode = cmp.Or(code, result.ErrorCode)
			topics[i].Partitions = append(topics[i].Partitions, result)
		}
	}
	return topics
}

// everyCommit lists all committed offsets by topic. Deleted topics are left out, because their
// names may have been reused.
func everyCommit(seen exchange.CatalogView, a *groups.Fetched) (topics []kmsg.OffsetFetchResponseGroupTopic) {
	var last id.TopicID
	found := fetchedOffsets(a)
	for _, p := range slices.SortedFunc(maps.Keys(found), id.Partition.Compare) {
		topic := seen.Topics.At(p.Topic)
		if topic == nil || !seen.Lists(string(topic.Name)) {
			continue
		}
		if len(topics) == 0 || p.Topic != last {
			topics = append(topics, kmsg.OffsetFetchResponseGroupTopic{Topic: string(topic.Name), TopicID: topicUUID(seen.Cluster, topic)})
		}
		last = p.Topic
		result := &topics[len(topics)-1]
		result.Partitions = append(result.Partitions, found[p])
	}
	return topics
}

// fetchedOffsets returns the result for each partition that has a committed or a pending offset.
func fetchedOffsets(a *groups.Fetched) map[id.Partition]kmsg.OffsetFetchResponseGroupTopicPartition {
	found := make(map[id.Partition]kmsg.OffsetFetchResponseGroupTopicPartition, len(a.Offsets)+len(a.Unstable))
	for i := range a.Offsets {
		p := a.Offsets[i].Partition
		found[p] = commitResult(p.Number, &a.Offsets[i])
	}
	for _, p := range a.Unstable {
		result := commitResult(p.Number, nil)
		result.ErrorCode = codeUnstableOffsets
		found[p] = result
	}
	return found
}

// commitResult returns the result for one partition. commit is nil if nothing is committed.
func commitResult(number int32, commit *groups.Commit) kmsg.OffsetFetchResponseGroupTopicPartition {
	result := kmsg.OffsetFetchResponseGroupTopicPartition{Partition: number, Offset: -1, LeaderEpoch: -1, Metadata: new(string)}
	if commit != nil {
		result.Offset, result.LeaderEpoch, result.Metadata = int64(commit.Offset), commit.LeaderEpoch, &commit.Metadata
	}
	return result
}

// toSingleGroupForm moves the only group's result to the top level for older versions.
func toSingleGroupForm(resp *kmsg.OffsetFetchResponse) *kmsg.OffsetFetchResponse {
	if resp.Version >= severalGroupsVersion {
		return resp
	}
	group := &resp.Groups[0]
	resp.ErrorCode = group.ErrorCode
	for _, t := range group.Topics {
		result := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result.Partitions = append(result.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata, ErrorCode: cmp.Or(group.ErrorCode, p.ErrorCode),
			})
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}
