package native

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// deadLetterOverhead bounds the bytes that a dead letter's headers add to its record.
const deadLetterOverhead = 4 << 10

var createQueueAPI = api{
	number: protocol.APICreateQueue, ordering: creating,
	needs: workerNeeds, run: by((*Session).createQueue), knows: neverKnown,
}

func (s *Session) createQueue(c call, r *protocol.CreateQueueRequest, seen exchange.CatalogView) {
	change := &queueChange{
		session: s, seen: seen, bare: r.Bare,
		settings: catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: r.Queue, Set: r.Settings},
	}
	err := checkQueue(seen, r.Queue, r.Bare)
	if err == nil {
		change.added, err = resolveTopics(seen, r.Topics)
	}
	if err == nil && r.Bare && len(r.Awaited) > 0 {
		err = seen.Identity.Check(seen.Security, administrator)
		for _, topic := range r.Awaited {
			change.awaited = append(change.awaited, id.Topic(topic))
		}
	}
	switch exists := seen.Queue(r.Queue) != nil; {
	case err != nil:
	case r.Bare && exists:
		change.settings.Set = nil
	case exists:
		c.reject(protocol.NewError(protocol.CodeQueueExists, "queue %s already exists", exchange.Quote(r.Queue)))
		return
	case len(r.Topics) == 0 && !r.Bare:
		err = fmt.Errorf("a queue needs at least one topic: %w", queues.ErrInvalid)
	}
	change.apply(c, err, func(info protocol.QueueInfo) { c.reply(&protocol.CreateQueueResponse{QueueInfo: info}) })
}

var alterQueueAPI = api{
	number: protocol.APIAlterQueue, ordering: afterChanges,
	run: by((*Session).alterQueue), knows: neverKnown,
	needs: access.Needs{Group: catalog.OperationAlterConfigs, Topic: catalog.OperationRead},
}

func (s *Session) alterQueue(c call, r *protocol.AlterQueueRequest, seen exchange.CatalogView) {
	change := &queueChange{
		session: s, seen: seen,
		settings: catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: r.Queue, Set: r.Settings, Unset: r.Unset},
	}
	err := checkQueue(seen, r.Queue, false)
	if err == nil {
		change.added, err = resolveTopics(seen, r.AddTopics)
	}
	if err == nil {
		_, err = queueTopics(seen, r.Queue, nil)
	}
	change.apply(c, err, func(info protocol.QueueInfo) { c.reply(&protocol.AlterQueueResponse{QueueInfo: info}) })
}

// queueChange creates or alters a queue. It checks everything first, and then proceeds in an order in
// which a retry completes what a failure has left: dead-letter topic, settings, topics.
type queueChange struct {
	session  *Session
	seen     exchange.CatalogView
	settings catalog.AlterSettings
	added    []*catalog.Topic
	awaited  []id.Topic
	bare     bool

	// At most one of these is set, if the dead-letter topic needs a change.
	createTopic *catalog.CreateTopic
	alterTopic  *catalog.AlterTopic
}

// apply performs the change, unless err is set.
func (q *queueChange) apply(c call, err error, reply func(protocol.QueueInfo)) {
	s, name := q.session, q.settings.Name
	if err == nil {
		err = q.check()
	}
	steps := []func(func(error)){q.checkName, q.checkLeaders, q.prepareDeadLetters, q.storeSettings, q.open, q.await}
	var next func(error)
	next = func(err error) {
		switch {
		case err != nil:
			c.reject(s.queueError(name, err))
		case len(steps) == 0:
			reply(queueInfo(s.view(c, s.broker.Catalog(), nil), name))
		default:
			step := steps[0]
			steps = steps[1:]
			step(next)
		}
	}
	next(err)
}

func (q *queueChange) await(done func(error)) {
	if len(q.awaited) == 0 {
		done(nil)
		return
	}
	q.session.broker.ChangeQueues(catalog.AwaitTopics{Name: q.settings.Name, Topics: q.awaited}, done)
}

func (q *queueChange) changesSettings() bool { return len(q.settings.Set)+len(q.settings.Unset) > 0 }

func (q *queueChange) require(op catalog.Operation, of catalog.ResourceType, name string) error {
	return q.seen.Identity.Require(q.seen.Security, op, of, name)
}

func (q *queueChange) check() error {
	name := q.settings.Name
	if !q.bare {
		q.settings = q.settings.WithCopies(q.seen.State)
	}
	if q.changesSettings() {
		err := cmp.Or(q.require(catalog.OperationAlterConfigs, catalog.ResourceGroup, name),
			q.seen.CheckQueueTopics(name), q.settings.Check(q.seen.State), q.settings.CheckHeldLetters(q.seen.State))
		if err != nil {
			return err
		}
	}
	topic, named := q.settings.Set[catalog.QueueDeadLetterTopic]
	topic = strings.TrimSpace(topic) // as the catalog stores it
	replaced := named || slices.Contains(q.settings.Unset, catalog.QueueDeadLetterTopic)
	if topic != "" {
		q.settings.ChosenBy = q.seen.ChosenBy()
	}
	err := q.checkOpen()
	if err != nil && !(replaced && errors.As(err, new(*catalog.DeadLetterAccessError))) {
		return err
	}
	if err := q.settings.CheckUnscheduledQueues(q.seen.State, topicIDs(q.added), q.seen.ListsGroup); err != nil {
		return err
	}
	if !replaced && len(q.added) > 0 && !q.bare {
		topic = q.seen.Stored(catalog.ScopeGroup, name)[catalog.QueueDeadLetterTopic]
	}
	if topic != "" {
		err := q.require(catalog.OperationWrite, catalog.ResourceTopic, topic)
		if !named {
			err = q.seen.Identity.RequireOnQueueTopic(q.seen.Security, catalog.OperationWrite, topic)
		}
		if err != nil {
			return err
		}
	}
	if q.bare {
		return q.checkLoading()
	}
	if err := checkServing(q.seen, q.added); err != nil || topic == "" {
		return err
	}
	if err := q.planDeadLetters(id.Topic(topic)); err != nil {
		return fmt.Errorf("dead-letter topic %q: %w", topic, err)
	}
	return nil
}

// checkOpen checks the added topics. Whether they suit a scheduled queue depends on its new settings.
func (q *queueChange) checkOpen() error {
	open := catalog.OpenQueue{Name: q.settings.Name, Topics: topicIDs(q.added), Mirrors: q.opensMirrors()}
	err := open.Check(q.seen.State)
	if len(q.added) == 0 || !q.changesSettings() || err != nil && !errors.Is(err, catalog.ErrInvalidSetting) {
		return err
	}
	altered, _ := q.seen.Try(q.settings)
	if err := open.Check(altered); errors.Is(err, catalog.ErrInvalidSetting) {
		return err
	}
	return nil
}

// checkLoading lets only an administrator add a topic that is being restored or mirrored, because the
// catalog skips the check of dead letters for it.
func (q *queueChange) checkLoading() error {
	if !slices.ContainsFunc(q.added, func(t *catalog.Topic) bool { return t.Restore.Phase == catalog.RestoreLoading }) {
		return nil
	}
	return q.seen.Identity.Check(q.seen.Security, administrator)
}

// opensMirrors reports whether the change copies a queue to a standby.
func (q *queueChange) opensMirrors() bool {
	return q.bare && slices.ContainsFunc(q.added, func(t *catalog.Topic) bool { return t.Restore.Mirroring() })
}

// planDeadLetters decides how the dead-letter topic must change to take every record of the queue.
func (q *queueChange) planDeadLetters(name id.Topic) error {
	sources, size := slices.Clone(q.added), 0
	if queue := q.seen.Queue(q.settings.Name); queue != nil {
		for topic := range queue.Topics.Keys() {
			sources = append(sources, q.seen.Topics.At(topic))
		}
	}
	for _, t := range sources {
		if t.Name == name {
			return fmt.Errorf("a queue cannot read its own dead-letter topic: %w", catalog.ErrInvalidSetting)
		}
		size = max(size, min(t.Effective().MaxBatchBytes+deadLetterOverhead, batch.MaxBytes))
	}
	t, settings := q.seen.Topic(name), map[string]string{}
	if t == nil || !t.AcceptsDeadLetters() {
		settings[catalog.DeadLettersEnable] = "true"
	}
	if size > 0 && (t == nil || t.Effective().MaxBatchBytes < size) {
		settings["max.message.bytes"] = strconv.Itoa(size)
	}
	switch {
	case t == nil:
		q.createTopic = &catalog.CreateTopic{Name: name, Partitions: 1, Settings: settings, At: q.session.broker.Now().Time}
		return cmp.Or(q.seen.Identity.CheckTopic(q.seen.Security, createTopicAPI.needs, string(name)),
			q.session.checkCreate(*q.createTopic, q.seen.State))
	case t.Effective().RequireKey:
		return fmt.Errorf("the topic is compacted, and compaction would delete dead letters: %w",
			catalog.ErrInvalidSetting)
	case len(settings) > 0:
		q.alterTopic = &catalog.AlterTopic{Topic: t.ID, Set: settings}
		return q.require(catalog.OperationAlterConfigs, catalog.ResourceTopic, string(name))
	}
	return nil
}

func (q *queueChange) checkName(done func(error)) {
	if name := q.settings.Name; q.seen.Queue(name) == nil && exchange.ValidateQueueName(name) == nil {
		q.session.queues.CheckName(name, done)
		return
	}
	done(nil)
}

// checkLeaders fails if a queue is to start at the end while a partition is unavailable. That
// partition would start later, and could only infer from clocks which records are new.
func (q *queueChange) checkLeaders(done func(error)) {
	policy, set := q.settings.Set[catalog.QueueOffsetReset]
	if !set && !slices.Contains(q.settings.Unset, catalog.QueueOffsetReset) {
		policy = q.seen.Stored(catalog.ScopeGroup, q.settings.Name)[catalog.QueueOffsetReset]
	}
	if q.bare || !strings.EqualFold(strings.TrimSpace(policy), "latest") {
		done(nil)
		return
	}
	q.session.queues.CheckLeaders(exchange.PartitionsOf(q.seen.State, topicIDs(q.added)), done)
}

func (q *queueChange) prepareDeadLetters(done func(error)) {
	broker := q.session.broker
	changed := func(_ *catalog.Topic, err error) {
		if err != nil {
			err = fmt.Errorf("cannot prepare the dead-letter topic: %w", err)
		}
		done(err)
	}
	switch {
	case q.createTopic != nil:
		broker.CreateTopic(*q.createTopic, func(t *catalog.Topic, err error) {
			if other := broker.Catalog().Topic(q.createTopic.Name); errors.Is(err, catalog.ErrTopicExists) &&
				other != nil && other.AcceptsDeadLetters() {
				err = nil // a concurrent request has created it
			}
			changed(t, err)
		})
	case q.alterTopic != nil:
		broker.AlterTopic(*q.alterTopic, changed)
	default:
		done(nil)
	}
}

func (q *queueChange) storeSettings(done func(error)) {
	if !q.changesSettings() {
		done(nil)
		return
	}
	q.session.broker.AlterSettings(q.settings, done)
}

func (q *queueChange) open(done func(error)) {
	s, name, topics := q.session, q.settings.Name, topicIDs(q.added)
	if q.bare {
		command := s.queues.OpenCommand(name, topics)
		command.Mirrors = q.opensMirrors()
		s.broker.ChangeQueues(command, done)
		return
	}
	s.queues.Start(name, topics, startTimeout, done)
}
