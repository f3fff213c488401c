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
		text, fixed(4), text, text.from(7), fixed(8).until(4), list(text.until(9), fixed(16).from(10), list(fixed(12), fixed(4).from(6), text)),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.OffsetCommitRequest) bool {
		return allowedGroup(seen, r.Group) && allowedCommits(seen, r)
	}),
	ordering: committing,
	serve:    by((*Session).offsetCommit),
}

// offsetCommit remembers how far a group has come. Commits follow a life of a topic, not its name: to one made anew under the same name they
// say nothing.
func (s *Session) offsetCommit(c *call, r *kmsg.OffsetCommitRequest) {
	seen, answer := c.view(nil), r.ResponseKind().(*kmsg.OffsetCommitResponse)
	answer.Topics = make([]kmsg.OffsetCommitResponseTopic, len(r.Topics))
	q := &groups.CommitOffsets{Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation}
	denied := c.checkGroup(r.Group) // comes before any error of a topic
	var codes []*int16              // where what became of each of q.Offsets is told
	metadata := 0                   // bytes
	for i := range r.Topics {
		asked, told := &r.Topics[i], &answer.Topics[i]
		told.Topic, told.Partitions = asked.Topic, make([]kmsg.OffsetCommitResponseTopicPartition, len(asked.Partitions))
		told.TopicID = asked.TopicID
		name, known := offsetsTopic(seen, r.Version, asked.Topic, asked.TopicID)
		for j := range asked.Partitions {
			p := &asked.Partitions[j]
			told.Partitions[j].Partition = p.Partition
			if denied != nil {
				told.Partitions[j].ErrorCode = c.groupCode(denied)
				continue
			}
			if !known {
				told.Partitions[j].ErrorCode = codeUnknownTopicID
				continue
			}
			topic, err := seen.ResolvePartition(name, 0, p.Partition)
			if err != nil {
				told.Partitions[j].ErrorCode = c.partitionCode(err)
				continue
			}
			q.Offsets = append(q.Offsets, groups.Commit{
				Partition: id.Partition{Topic: topic.ID, Number: p.Partition},
				Offset:    id.Offset(p.Offset), LeaderEpoch: p.LeaderEpoch, Metadata: orEmpty(p.Metadata),
			})
			codes = append(codes, &told.Partitions[j].ErrorCode)
			metadata += len(orEmpty(p.Metadata))
		}
	}
	then := func(a *groups.Committed) {
		c.tell(codes, a)
		c.reply(answer)
	}
	switch {
	case len(q.Offsets) == 0:
		then(&groups.Committed{})
	case metadata > groups.DefaultLimits.GroupBytes: // as in detach
		then(q.Refuse(groups.ErrGroupFull).(*groups.Committed))
	default:
		ask(c, r.Group, q, then)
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

// tell puts what became of each partition where its code goes.
func (c *call) tell(codes []*int16, a *groups.Committed) {
	whole := c.groupCode(a.Err)
	switch {
	case whole == codeGroupFull:
		whole = codeCommitTooLarge
	case whole == codeUnknownGroup && c.version < groupNotFoundVersion && errors.Is(a.Err, groups.ErrStaleEpoch):
		whole = codeIllegalGeneration
	}
	for i, code := range codes {
		*code = whole
		if i < len(a.Errors) && a.Err == nil {
			*code = c.partitionCode(a.Errors[i])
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

// offsetDelete forgets how far a group has come in some partitions.
func (s *Session) offsetDelete(c *call, r *kmsg.OffsetDeleteRequest) {
	seen, answer := c.view(nil), r.ResponseKind().(*kmsg.OffsetDeleteResponse)
	answer.Topics = make([]kmsg.OffsetDeleteResponseTopic, len(r.Topics))
	q := &groups.DeleteOffsets{Group: r.Group}
	var codes []*int16 // as in offsetCommit
	for i := range r.Topics {
		asked, told := &r.Topics[i], &answer.Topics[i]
		told.Topic, told.Partitions = asked.Topic, make([]kmsg.OffsetDeleteResponseTopicPartition, len(asked.Partitions))
		for j, p := range asked.Partitions {
			told.Partitions[j].Partition = p.Partition
			topic, err := seen.ResolvePartition(asked.Topic, 0, p.Partition)
			if err != nil {
				told.Partitions[j].ErrorCode = c.partitionCode(err)
				continue
			}
			q.Partitions = append(q.Partitions, id.Partition{Topic: topic.ID, Number: p.Partition})
			codes = append(codes, &told.Partitions[j].ErrorCode)
		}
	}
	ask(c, r.Group, q, func(a *groups.Committed) {
		answer.ErrorCode = c.groupCode(a.Err)
		if a.Err != nil {
			answer.Topics = nil
		} else {
			c.tell(codes, a)
		}
		c.reply(answer)
	})
}

// The versions of OffsetFetch from which on an answer has room for more.
const (
	groupErrorVersion    = 2 // an error of the group; before, there are only those of partitions
	severalGroupsVersion = 8
)

// commitBytes bounds what a commit takes in an answer, but for its metadata.
const commitBytes = 128

var offsetFetchAPI = api{
	key: 9, name: "OffsetFetch", minVersion: 1, maxVersion: 10, flexible: 6,
	shape: []field{
		text.until(7), list(text, values(fixed(4))).until(7),
		list(text, text.from(9), fixed(4).from(9), list(text.until(9), fixed(16).from(10), values(fixed(4)))).from(8), fixed(1).from(7),
	},
	needs:    access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).offsetFetch),
}

// offsetFetch tells how far groups have come. It looks at the newest catalog: a broker that has not heard yet that a topic was made anew would
// tell how far a group had come in the old one.
func (s *Session) offsetFetch(c *call, r *kmsg.OffsetFetchRequest) {
	asked := r.Groups
	if r.Version < severalGroupsVersion {
		one := kmsg.OffsetFetchRequestGroup{Group: r.Group}
		if r.Topics != nil {
			one.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, 0, len(r.Topics))
		}
		for _, t := range r.Topics {
			one.Topics = append(one.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		asked = []kmsg.OffsetFetchRequestGroup{one}
	}
	answer := r.ResponseKind().(*kmsg.OffsetFetchResponse)
	c.see(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		answer.Groups = make([]kmsg.OffsetFetchResponseGroup, len(asked))
		all := exchange.NewGather(len(asked), func() { c.replyWith(func() kmsg.Response { return oneGroup(answer) }) })
		for i := range asked {
			answer.Groups[i].Group = asked[i].Group
			s.fetchOffsets(c, seen, &asked[i], &answer.Groups[i], all.Done)
		}
	})
}

// fetchOffsets tells of one group. One that is not there has come nowhere, as in Kafka; only where a topic may be newer than this broker knows
// nothing can be said.
func (s *Session) fetchOffsets(c *call, seen exchange.CatalogView, asked *kmsg.OffsetFetchRequestGroup, told *kmsg.OffsetFetchResponseGroup, done func()) {
	refuse := func(code int16) {
		told.ErrorCode = code
		if c.version < groupErrorVersion {
			told.Topics = wantedCommits(seen, c.version, asked.Topics, &groups.Fetched{})
		}
		done()
	}
	q := &groups.FetchOffsets{Group: asked.Group, All: asked.Topics == nil, Pending: groups.IgnorePending}
	if c.request.(*kmsg.OffsetFetchRequest).RequireStable {
		q.Pending = groups.ReportPending
	}
	for _, t := range asked.Topics {
		name, _ := offsetsTopic(seen, c.version, t.Topic, t.TopicID)
		topic, err := seen.Resolve(name, 0)
		if err != nil && seen.Doubt != nil {
			refuse(c.groupCode(err))
			return
		}
		for _, number := range t.Partitions {
			if topic != nil && seen.Holds(topic, number) == nil {
				q.Partitions = append(q.Partitions, id.Partition{Topic: topic.ID, Number: number})
			}
		}
	}
	ask(c, asked.Group, q, func(a *groups.Fetched) {
		bytes := commitBytes * len(a.Unstable)
		for i := range a.Offsets {
			bytes += commitBytes + len(a.Offsets[i].Metadata)
		}
		code := c.groupCode(a.Err)
		switch {
		case code != codeNone && code != codeUnknownGroup && code != codeInvalidGroup:
			refuse(code)
			return
		case !c.hold.Try(bytes):
			refuse(codeCoordinatorNotAvailable) // it may be tried again soon
			return
		case q.All:
			told.Topics = everyCommit(seen, a)
		default:
			told.Topics = wantedCommits(seen, c.version, asked.Topics, a)
		}
		done()
	})
}

// wantedCommits lists what was asked for, in its order: offset -1 where there is no commit.
func wantedCommits(seen exchange.CatalogView, version int16, asked []kmsg.OffsetFetchRequestGroupTopic, a *groups.Fetched) []kmsg.OffsetFetchResponseGroupTopic {
	found := fetchedOffsets(a)
	topics := make([]kmsg.OffsetFetchResponseGroupTopic, len(asked))
	for i, t := range asked {
		topics[i].Topic, topics[i].TopicID = t.Topic, t.TopicID
		name, resolved := offsetsTopic(seen, version, t.Topic, t.TopicID)
		var topic id.TopicID // 0, which none has, where there is no such topic
		if known := seen.Topic(id.Topic(name)); known != nil {
			topic = known.ID
		}
		code, _ := deniedCode(seen.CheckTopic(name))
		if !resolved {
			code = codeUnknownTopicID
		}
		for _, number := range t.Partitions {
			told, ok := found[id.Partition{Topic: topic, Number: number}]
			if !ok {
				told = tellCommit(number, nil)
			}
			told.ErrorCode = cmp.Or(code, told.ErrorCode)
			topics[i].Partitions = append(topics[i].Partitions, told)
		}
	}
	return topics
}

// everyCommit lists all commits by topic. Those of topics that were deleted are left out: their names may mean others by now.
func everyCommit(seen exchange.CatalogView, a *groups.Fetched) (topics []kmsg.OffsetFetchResponseGroupTopic) {
	var last id.TopicID
	found := fetchedOffsets(a)
	for _, p := range slices.SortedFunc(maps.Keys(found), id.Partition.Compare) {
		topic := seen.Topics.At(p.Topic)
		if topic == nil || !seen.Lists(string(topic.Name)) {
			continue
		}
		if len(topics) == 0 || p.Topic != last {
			topics = append(topics, kmsg.OffsetFetchResponseGroupTopic{Topic: string(topic.Name), TopicID: uuidOf(seen.Cluster, topic.ID)})
		}
		last = p.Topic
		told := &topics[len(topics)-1]
		told.Partitions = append(told.Partitions, found[p])
	}
	return topics
}

// fetchedOffsets returns the result for each partition that has a committed or a pending offset.
func fetchedOffsets(a *groups.Fetched) map[id.Partition]kmsg.OffsetFetchResponseGroupTopicPartition {
	found := make(map[id.Partition]kmsg.OffsetFetchResponseGroupTopicPartition, len(a.Offsets)+len(a.Unstable))
	for i := range a.Offsets {
		p := a.Offsets[i].Partition
		found[p] = tellCommit(p.Number, &a.Offsets[i])
	}
	for _, p := range a.Unstable {
		result := tellCommit(p.Number, nil)
		result.ErrorCode = codeUnstableOffsets
		found[p] = result
	}
	return found
}

// tellCommit tells of one partition; nil: there is no commit.
func tellCommit(number int32, commit *groups.Commit) kmsg.OffsetFetchResponseGroupTopicPartition {
	told := kmsg.OffsetFetchResponseGroupTopicPartition{Partition: number, Offset: -1, LeaderEpoch: -1, Metadata: new(string)}
	if commit != nil {
		told.Offset, told.LeaderEpoch, told.Metadata = int64(commit.Offset), commit.LeaderEpoch, &commit.Metadata
	}
	return told
}

// oneGroup puts the one group of older versions where they have it.
func oneGroup(answer *kmsg.OffsetFetchResponse) *kmsg.OffsetFetchResponse {
	if answer.Version >= severalGroupsVersion {
		return answer
	}
	group := &answer.Groups[0]
	answer.ErrorCode = group.ErrorCode
	for _, t := range group.Topics {
		told := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			told.Partitions = append(told.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata, ErrorCode: cmp.Or(group.ErrorCode, p.ErrorCode),
			})
		}
		answer.Topics = append(answer.Topics, told)
	}
	return answer
}
