package groups

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Most consumers start at the end of a partition in which their group has no commit. That skips records if
// the partition was added or was empty while the group already read the topic. So from feature level
// catalog.SafeDefaults on, a group remembers since when it reads each topic: since a member first asked where
// to start in it, or since it was first seen to have a commit there. A commit in a topic that is still being restored
// or mirrored does not count yet, because its old records get new append times. A topic counts from its
// creation if the group could not have read it earlier (readsFromCreation), or if a tool has set its first
// offsets (subscribeToCommitted). A subscription ends only with its group or its topic.

// Subscription says since when a group reads a topic.
type Subscription struct {
	Topic      id.TopicID
	Since      id.Timestamp
	Partitions int32 // that the topic had then; 0 if it counts from its creation
	// Deletions has the partitions whose offset was ever deleted, in order. Each counts from that time instead,
	// so that the group does not read it again. The time is Unread for a partition that
	// must start at its oldest record in any case.
	Deletions []Deletion
}

// Deletion says when a group's offset in a partition was last deleted.
type Deletion struct {
	Partition int32
	At        id.Timestamp
}

// Unread is the time of a Deletion that lies before all records.
const Unread id.Timestamp = 1

// subscriptionBytes is the size of a Subscription, and of each of its Deletions: see size.go.
const subscriptionBytes = 16

func (s *Subscription) code(c *codec.Coder) {
	codec.Uint(c, &s.Topic)
	codec.Int(c, &s.Since)
	codec.Int(c, &s.Partitions)
	codec.List(c, &s.Deletions, func(d *Deletion) { codec.Int(c, &d.Partition); codec.Int(c, &d.At) })
}

// FindDeletion returns the position of a partition in Deletions.
func (s *Subscription) FindDeletion(partition int32) (int, bool) {
	return slices.BinarySearchFunc(s.Deletions, partition, func(d Deletion, p int32) int { return cmp.Compare(d.Partition, p) })
}

// copySubscriptions returns a group's subscriptions for a response.
func (f *StateMachine) copySubscriptions(group string) []Subscription {
	all := slices.Clone(f.subscriptions[group])
	for i := range all {
		all[i].Deletions = slices.Clone(all[i].Deletions)
	}
	return all
}

// FindSubscription returns the position of a topic in a list that is ordered by topic.
func FindSubscription(all []Subscription, topic id.TopicID) (int, bool) {
	return slices.BinarySearchFunc(all, topic, func(s Subscription, t id.TopicID) int { return cmp.Compare(s.Topic, t) })
}

// FetchSubscriptions is sent for a consumer that finds no commit in some partitions of Topics. It stores the
// subscriptions that are new. The response is Subscriptions. It needs feature level catalog.SafeDefaults.
type FetchSubscriptions struct {
	Group  string
	Client string // the client id, which tells a member from a tool that lists offsets
	Topics []id.TopicID
	// Preview asks for the subscriptions that the next member would get. It needs no member, and stores nothing.
	Preview bool
	// Empty has partitions without a commit that were found to have no older records, in order. They are marked as Unread.
	Empty []id.Partition
}

// Subscriptions is empty if the client is no member.
type Subscriptions struct {
	Outcome
	All []Subscription // ordered by topic
	// Joined is set if the group has had no commits, to keptHorizon.unread. Such a group may never commit, and
	// must not read the same records at every start. So only partitions whose records are all newer count.
	Joined id.Timestamp
}

// At returns the group's partition.
func (q *FetchSubscriptions) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Subscriptions.
func (q *FetchSubscriptions) Refuse(err error) Answer { return &Subscriptions{Outcome: Outcome{err}} }

func (*FetchSubscriptions) kind() kind { return kindFetchSubscriptions }
func (*Subscriptions) kind() kind      { return kindSubscriptions }

func (q *FetchSubscriptions) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Client)
	codec.List(c, &q.Topics, func(e *id.TopicID) { codec.Uint(c, e) })
	c.Bool(&q.Preview)
	codec.List(c, &q.Empty, func(p *id.Partition) { codec.Uint(c, &p.Topic); codec.Int(c, &p.Number) })
}

func (a *Subscriptions) code(c *codec.Coder) {
	codec.List(c, &a.All, func(e *Subscription) { e.code(c) })
	codec.Int(c, &a.Joined)
}

// subscribe stores the subscriptions that a group lacks, with the time of the command. To the others it adds their Deletions.
type subscribe struct {
	Group  string
	Topics []Subscription // Since is ignored
	// Imported says that a restore or a migration has brought the group, which has not run in this cluster.
	Imported bool
	// Began is when the group's current run began, or 0 for the time of the command.
	Began id.Timestamp
}

func (*subscribe) kind() commandKind { return kindSubscribe }

func (k *subscribe) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.List(c, &k.Topics, func(e *Subscription) { e.code(c) })
	c.Bool(&k.Imported)
	codec.Int(c, &k.Began)
}

func (k *subscribe) apply(f *StateMachine, at id.Timestamp) error {
	g := f.groups[k.Group]
	if g == nil {
		return unknownGroup(k.Group)
	}
	for _, s := range k.Topics {
		if i, found := FindSubscription(f.subscriptions[k.Group], s.Topic); !found {
			s.Since = at
			f.subscriptions[k.Group] = slices.Insert(f.subscriptions[k.Group], i, s)
			continue
		}
		for _, d := range s.Deletions {
			f.noteDeletion(k.Group, id.Partition{Topic: s.Topic, Number: d.Partition}, d.At)
		}
	}
	if len(g.Members) > 0 {
		f.keepRun(g, cmp.Or(k.Began, at))
	}
	if k.Imported {
		f.markImported(g)
	}
	return nil
}

func (f *StateMachine) unsubscribe(group string, topic id.TopicID) {
	all := f.subscriptions[group]
	if i, found := FindSubscription(all, topic); found && len(all) == 1 {
		delete(f.subscriptions, group)
	} else if found {
		f.subscriptions[group] = slices.Delete(all, i, i+1)
	}
}

// noteDeletion records that a group's offset in a partition was deleted.
func (f *StateMachine) noteDeletion(group string, p id.Partition, at id.Timestamp) {
	i, found := FindSubscription(f.subscriptions[group], p.Topic)
	if !found {
		return
	}
	s := &f.subscriptions[group][i]
	if i, found := s.FindDeletion(p.Number); found {
		s.Deletions[i].At = at
	} else {
		s.Deletions = slices.Insert(s.Deletions, i, Deletion{p.Number, at})
	}
}

// codeSubscriptions codes the last part of a snapshot, for each group in order:
//
//	count uvarint | count × subscription | the bytes of codeHorizon
//	subscription: topic uvarint | since varint | partitions varint | count uvarint | count × { partition varint | at varint }
func (f *StateMachine) codeSubscriptions(c *codec.Coder, all []*Group) {
	for _, g := range all {
		if g == nil { // in a truncated list
			return
		}
		list := f.subscriptions[g.Name]
		codec.List(c, &list, func(e *Subscription) { e.code(c) })
		for i := 1; i < len(list); i++ {
			if list[i].Topic <= list[i-1].Topic {
				c.Refuse()
			}
		}
		if c.Reading() && len(list) > 0 {
			f.subscriptions[g.Name] = list
		}
		f.codeHorizon(c, g.Name)
	}
}

var errTopicUnknown = fmt.Errorf("the group coordinator does not know the topic yet: %w", partitions.ErrNotReady)

func (c *Coordinator) fetchSubscriptions(req *pendingRequest, q *FetchSubscriptions) {
	g := c.machine.Group(q.Group)
	if q.Preview {
		c.respond(req, c.previewSubscriptions(g, q.Topics))
		return
	}
	asker := c.oldestSession(g, func(m *Member) bool { return m.Client == q.Client })
	if asker == nil {
		c.respond(req, &Subscriptions{})
		return
	}
	if c.topics == nil || slices.ContainsFunc(q.Topics, func(t id.TopicID) bool { return t >= c.topics.NextTopic }) {
		c.reject(req, errTopicUnknown)
		return
	}
	respond := func(err error) {
		a := &Subscriptions{Outcome: Outcome{err}}
		if g := c.machine.Group(q.Group); err == nil && g != nil {
			a.All = c.machine.copySubscriptions(q.Group)
			if !c.machine.resumes(g) {
				a.Joined = max(1, cmp.Or(c.machine.horizons[q.Group].unread, asker.began))
			}
		}
		c.respond(req, a)
	}
	k, oldest := &subscribe{Group: q.Group}, c.oldestSession(g, anyMember)
	for _, topic := range q.Topics {
		if t := c.topics.Topics.At(topic); t != nil && c.subscribed(g, topic) {
			c.addSubscription(k, topic, c.readsFromCreation(g, oldest.nextTopic, t))
		}
	}
	c.markEmpty(k, q.Empty)
	// A group that has no room for them has none for commits either, and must still be able to read.
	if len(k.Topics) == 0 || c.reserveBytes(q.Group, g.size(), subscriptionBytes*(len(k.Topics)+len(q.Empty))) != nil {
		respond(nil)
		return
	}
	c.propose(k, respond)
}

// markEmpty adds partitions to a command, if the group subscribes to their topics already.
func (c *Coordinator) markEmpty(k *subscribe, empty []id.Partition) {
	for _, p := range empty {
		if _, subscribes := FindSubscription(c.machine.subscriptions[k.Group], p.Topic); !subscribes {
			continue
		}
		i, found := FindSubscription(k.Topics, p.Topic)
		if !found {
			k.Topics = slices.Insert(k.Topics, i, Subscription{Topic: p.Topic})
		}
		k.Topics[i].Deletions = append(k.Topics[i].Deletions, Deletion{p.Number, Unread})
	}
}

// previewSubscriptions returns a group's subscriptions, and those to the topics that it would read from their
// creation. The group may be nil.
func (c *Coordinator) previewSubscriptions(g *Group, topics []id.TopicID) *Subscriptions {
	switch {
	case g == nil:
		return &Subscriptions{}
	case !c.machine.resumes(g):
		// As if a long run ended now. A copy makes these offsets commits, from which a group that never commits would always start.
		joined := max(1, c.machine.horizons[g.Name].unread, c.now.Time-discoveryMillis)
		return &Subscriptions{All: c.machine.copySubscriptions(g.Name), Joined: joined}
	case c.topics == nil:
		return &Subscriptions{Outcome: Outcome{errTopicUnknown}}
	}
	all := c.machine.copySubscriptions(g.Name)
	topics = slices.Clip(topics)
	for _, s := range all { // members subscribe to names, so a recreated topic takes the place of a deleted one
		if d := c.topics.Deleted.At(s.Topic); d != nil && c.topics.Topic(d.Topic.Name) != nil {
			topics = append(topics, c.topics.Topic(d.Topic.Name).ID)
		}
	}
	for _, topic := range topics {
		t := c.topics.Topics.At(topic)
		if i, found := FindSubscription(all, topic); !found && t != nil && c.readsFromCreation(g, 0, t) {
			all = slices.Insert(all, i, Subscription{Topic: topic})
		}
	}
	return &Subscriptions{All: all}
}

func anyMember(*Member) bool { return true }

// oldestSession returns the oldest session among some members of a group, or nil. The group may be nil.
func (c *Coordinator) oldestSession(g *Group, counts func(*Member) bool) (oldest *memberSession) {
	if g == nil || c.groups[g.Name] == nil {
		return nil
	}
	for i := range g.Members {
		a := c.groups[g.Name].members[g.Members[i].ID]
		if a != nil && counts(&g.Members[i]) && (oldest == nil || a.began < oldest.began) {
			oldest = a
		}
	}
	return oldest
}

// readsFromCreation reports whether a group has had no chance to read a topic to which it now subscribes: the
// topic is newer than its horizon, or than its oldest session, whose nextTopic is given or 0. For a group that was copied
// from another cluster, so is every copied topic.
func (c *Coordinator) readsFromCreation(g *Group, nextTopic id.TopicID, t *catalog.Topic) bool {
	if t.Restore.Phase != catalog.NotRestored && c.machine.horizons[g.Name].imported {
		return true
	}
	horizon := c.machine.horizon(g)
	return nextTopic != 0 && nextTopic <= t.ID || horizon != 0 && t.Created >= horizon
}

// addSubscription adds a topic to a command, unless the group has the subscription.
func (c *Coordinator) addSubscription(k *subscribe, topic id.TopicID, fromCreation bool) {
	if _, found := FindSubscription(c.machine.subscriptions[k.Group], topic); found {
		return
	}
	switch i, found := FindSubscription(k.Topics, topic); {
	case found, c.topics.Topics.At(topic) == nil:
	case fromCreation:
		k.Topics = slices.Insert(k.Topics, i, Subscription{Topic: topic})
	default:
		count := int32(len(c.topics.Topics.At(topic).Partitions))
		k.Topics = slices.Insert(k.Topics, i, Subscription{Topic: topic, Partitions: count})
	}
}

func (c *Coordinator) isLoading(topic id.TopicID) bool {
	t := c.topics.Topics.At(topic)
	return t != nil && t.Restore.Phase == catalog.RestoreLoading
}

// subscribeToCommitted proposes the subscriptions that a group lacks for the topics of some commits, and then
// calls done. If that fails, the next sweep repeats it.
//
// byTool is set if no member has made the commits. A tool may be bringing back a position of which it knows
// only the commits, from an undo list or from another cluster, so such a topic counts from its creation.
func (c *Coordinator) subscribeToCommitted(group string, commits []Commit, byTool bool, done func()) {
	if c.term == 0 || !c.atLevel(catalog.SafeDefaults) {
		done()
		return
	}
	k := subscribe{Group: group}
	for i := range commits {
		switch topic := commits[i].Partition.Topic; {
		case i > 0 && topic == commits[i-1].Partition.Topic:
		case byTool || !c.isLoading(topic):
			c.addSubscription(&k, topic, byTool)
		case c.machine.isCopy(offsetKey{group, commits[i].Partition}): // from before the feature level
			c.addSubscription(&k, topic, true)
		default:
			c.sweep.loading[topic] = true
		}
	}
	if len(k.Topics) == 0 {
		done()
		return
	}
	k.Imported = c.isImported(group, k.Topics)
	c.propose(&k, func(error) { done() }) // the commits have succeeded in any case
}

// isImported reports whether a group that has never had a member gets offsets in a copy that is not confirmed yet.
func (c *Coordinator) isImported(group string, topics []Subscription) bool {
	g := c.machine.Group(group)
	return g != nil && g.Kind == Offsets && slices.ContainsFunc(topics, func(s Subscription) bool {
		return s.Partitions == 0 && c.topics.Topics.At(s.Topic).Restore.SuspendsRetention()
	})
}

// subscribeToRunning proposes the subscriptions that a group lacks for the topics of its members. They ask where to start
// only when they get a partition, which can have been before the cluster had the feature level.
func (c *Coordinator) subscribeToRunning(g *Group) {
	oldest := c.oldestSession(g, anyMember)
	if oldest == nil || g.Kind == Share {
		return
	}
	c.storeRun(g)
	k := subscribe{Group: g.Name}
	for _, topic := range g.TopicsRead(c.topics) {
		_, found := FindSubscription(c.machine.subscriptions[g.Name], topic)
		if !found && !c.isLoading(topic) && !slices.ContainsFunc(g.Commits, func(o Commit) bool { return o.Partition.Topic == topic }) {
			c.addSubscription(&k, topic, c.readsFromCreation(g, oldest.nextTopic, c.topics.Topics.At(topic)))
		}
	}
	if len(k.Topics) > 0 {
		c.propose(&k, func(error) {})
	}
}

// subscribeAll subscribes all groups to the topics of their commits and members. It also removes the subscriptions to
// purged topics.
func (c *Coordinator) subscribeAll() {
	if c.term == 0 || !c.atLevel(catalog.SafeDefaults) {
		return
	}
	c.sweep.subscribed = true
	clear(c.sweep.loading)
	purged := map[id.TopicID]bool{}
	for _, name := range c.machine.names() {
		c.subscribeToCommitted(name, c.machine.groups[name].Commits, false, func() {})
		c.subscribeToRunning(c.machine.groups[name])
		for _, s := range c.machine.subscriptions[name] {
			if c.isPurged(s.Topic) && c.machine.topics[s.Topic] == 0 { // otherwise forgetTopics does it
				purged[s.Topic] = true
			}
		}
	}
	if len(purged) > 0 {
		c.propose(&removeTopics{sorted(purged)}, func(error) {})
	}
}

// subscribeIfDue calls subscribeAll once the cluster has the feature level, and when a copy has ended.
func (c *Coordinator) subscribeIfDue() {
	due := !c.sweep.subscribed
	for topic := range c.sweep.loading { // any order: one is enough
		due = due || !c.isLoading(topic)
	}
	if due {
		c.subscribeAll()
	}
}
