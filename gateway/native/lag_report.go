package native

import (
	"slices"
	"strings"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// LagReport holds the offsets that MeasureLag has read.
type LagReport struct {
	query  LagQuery
	groups []groupPosition
	topics map[id.TopicID]*topicOffsets // has every topic in groups
	// applications has the groups for which the query's topic is internal.
	applications []string
	err          error
}

// groupPosition is the part of a group that its lag depends on.
type groupPosition struct {
	name         string
	state        groups.State
	members      int
	idleSince    id.Timestamp // see groups.Group.Emptied
	topics       []id.TopicID
	hiddenTopics int32
	commits      []groups.Commit // ordered by partition
}

// topicOffsets is a topic as seen by a group that has no commits.
type topicOffsets struct {
	name       string
	partitions []protocol.PartitionLag
	gaps       map[int32]id.Gaps // by partition
}

func (r *LagReport) addGroup(name string, d *groups.Described, state *catalog.State) {
	g := groupPosition{
		name: name, state: d.State, members: len(d.Group.Members), idleSince: d.Group.Emptied, commits: d.Group.Commits,
	}
	for _, topic := range d.Group.TopicsRead(state) {
		switch t := state.Topics.At(topic); {
		case r.query.Topic != "" && string(t.Name) != r.query.Topic:
		case r.query.ShowTopic != nil && !r.query.ShowTopic(string(t.Name)):
			g.hiddenTopics++
		default:
			g.topics = append(g.topics, topic)
			r.addTopic(t)
		}
	}
	if r.query.Topic == "" || len(g.topics) > 0 {
		r.groups = append(r.groups, g)
	}
	if r.query.Topic != "" && exchange.IsStreamsInternal(&d.Group, id.Topic(r.query.Topic)) {
		r.applications = append(r.applications, name)
	}
}

func (r *LagReport) addTopic(t *catalog.Topic) {
	if r.topics[t.ID] != nil {
		return
	}
	offsets := &topicOffsets{name: string(t.Name), partitions: make([]protocol.PartitionLag, len(t.Partitions))}
	offsets.gaps = map[int32]id.Gaps{}
	for i := range offsets.partitions {
		offsets.partitions[i] = protocol.PartitionLag{
			Partition: int32(i), Committed: protocol.NoOffset, LogStart: protocol.NoOffset, HighWatermark: protocol.NoOffset,
		}
	}
	r.topics[t.ID] = offsets
}

// Err returns the reason why groups may be missing from the report, or nil.
func (r *LagReport) Err() error { return r.err }

// IdleSince returns, for each group without members, the time of its last commit or member.
func (r *LagReport) IdleSince() map[string]id.Timestamp {
	since := map[string]id.Timestamp{}
	for _, g := range r.groups {
		if g.members == 0 {
			since[g.name] = g.idleSince
		}
	}
	return since
}

// rows returns the number of groups, topics and partitions that Response lists.
func (r *LagReport) rows() int {
	n := len(r.groups)
	for _, g := range r.groups {
		n += len(g.topics)
		if r.query.Partitions {
			for _, topic := range g.topics {
				n += len(r.topics[topic].partitions)
			}
		}
	}
	return n
}

// Response computes the lag. Its cost grows with the number of commits and partitions, so it should
// not be called in MeasureLag's callback.
func (r *LagReport) Response() *protocol.GroupLagResponse {
	resp := &protocol.GroupLagResponse{Applications: slices.Sorted(slices.Values(r.applications))}
	if r.err != nil {
		resp.Err = protocol.NewError(protocol.CodeUnavailable, "the lag of some groups is unknown: %v", r.err)
	}
	unread := make(map[id.TopicID]protocol.LagSum, len(r.topics))
	for topic, offsets := range r.topics {
		var sum protocol.LagSum
		for _, p := range offsets.partitions {
			sum.Add(p.Sum())
		}
		unread[topic] = sum
	}
	for _, g := range r.groups {
		lag := protocol.GroupLag{
			Group: g.name, State: g.state.String(), Members: int32(g.members), HiddenTopics: g.hiddenTopics,
		}
		for _, topic := range g.topics {
			t := r.topicLag(topic, unread[topic], g.commits)
			lag.Add(t.LagSum)
			lag.Topics = append(lag.Topics, t)
		}
		slices.SortFunc(lag.Topics, func(a, b protocol.TopicLag) int { return strings.Compare(a.Topic, b.Topic) })
		resp.Groups = append(resp.Groups, lag)
	}
	slices.SortFunc(resp.Groups, func(a, b protocol.GroupLag) int { return strings.Compare(a.Group, b.Group) })
	return resp
}

// topicLag starts from unread, the lag of a group without commits, and subtracts what each commit
// covers. Thousands of groups on a large topic thus cost no more than their commits.
func (r *LagReport) topicLag(topic id.TopicID, unread protocol.LagSum, commits []groups.Commit) protocol.TopicLag {
	offsets := r.topics[topic]
	t := protocol.TopicLag{Topic: offsets.name, LagSum: unread}
	if r.query.Partitions {
		t.Partitions = slices.Clone(offsets.partitions)
	}
	first, _ := slices.BinarySearchFunc(commits, id.Partition{Topic: topic}, func(c groups.Commit, p id.Partition) int {
		return c.Partition.Compare(p)
	})
	for _, c := range commits[first:] {
		if c.Partition.Topic != topic || int(c.Partition.Number) >= len(offsets.partitions) {
			break // another topic, or a partition that was added a moment ago
		}
		if c.Offset < 0 {
			continue // Kafka's clients commit a negative offset to clear the position
		}
		p := offsets.partitions[c.Partition.Number]
		t.Lag -= p.Sum().Lag
		p.Committed = c.Offset
		p.SetSkipped(offsets.gaps[p.Partition])
		t.Lag += p.Sum().Lag
		t.Uncommitted--
		if r.query.Partitions {
			t.Partitions[p.Partition] = p
		}
	}
	return t
}
