package native

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/handover"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var undeleteTopicAPI = api{
	number: protocol.APIUndeleteTopic, ordering: changing,
	needs: administrator, run: by((*Session).undeleteTopic),
}

// undeletion is an UndeleteTopic request in progress:
//
//	check ──► read offsets ──► find consumers ──► propose ──► wait for brokers ──► find consumers ──► advise
//
// Consumers are sought only for names that pass from one topic to another.
type undeletion struct {
	session *Session
	call    call
	request *protocol.UndeleteTopicRequest

	command       catalog.UndeleteTopic
	names         []handover.Name
	consumers     handover.Consumers
	offsets       handover.Offsets
	deleted       *catalog.DeletedTopic
	queues, newer []string // see protocol.UndeleteAdvice
}

func (s *Session) undeleteTopic(c call, r *protocol.UndeleteTopicRequest, seen exchange.CatalogView) {
	if r.KeepAs != "" && !r.Replace {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest, "UndeleteTopic: keep_as needs replace"))
		return
	}
	s.resolveDeleted(c, seen, r.Topic, r.TopicID, func(d *catalog.DeletedTopic) {
		u := &undeletion{session: s, call: c, request: r, deleted: d}
		if err := u.plan(s.broker.Catalog(), d); err != nil {
			u.fail(err)
			return
		}
		u.offsets.Read(s.broker, d, u.command.Replace, func() { u.consumers.Find(s.broker, u.names, u.propose) })
	})
}

func (u *undeletion) fail(err error) {
	u.call.reject(u.session.clientError(subject(u.request.Topic), err))
}

// plan sets the command and the names that it hands over, and checks it.
func (u *undeletion) plan(state *catalog.State, d *catalog.DeletedTopic) error {
	r, limits := u.request, &u.session.limits
	name := cmp.Or(id.Topic(r.NewName), d.Topic.Name)
	u.command = catalog.UndeleteTopic{Topic: d.Topic.ID, Name: name, AllowNewReaders: r.AllowNewReaders}
	for _, newer := range handover.NewerDeleted(state, d) {
		u.newer = append(u.newer, newer.String())
	}
	if reused := state.NameReused(d, name); reused || name != d.Topic.Name {
		u.names = append(u.names, handover.Name{Name: name, To: d.Topic.ID, Reused: reused})
	}
	if other := state.Topic(name); other != nil && r.Replace {
		u.command.Replace = other.ID
		u.command.KeepAs = id.Topic(cmp.Or(r.KeepAs, catalog.ReplacedName(string(name), other.ID.String())))
		u.names = append(u.names, handover.Name{
			Name: u.command.KeepAs, To: other.ID, Reused: state.NameReused(d, u.command.KeepAs),
		})
	}
	return cmp.Or(u.command.Check(state), state.Room(int32(len(d.Topic.Partitions)), limits.Topics, limits.Partitions))
}

func (u *undeletion) reusesName() bool {
	return slices.ContainsFunc(u.names, func(n handover.Name) bool { return n.Reused })
}

// propose goes on unless consumers are in the way. searchErr says why some may be missing.
func (u *undeletion) propose(searchErr error) {
	var unknown error
	if b := u.session.broker; u.reusesName() {
		unknown = handover.CheckRecentFailures(b, u.deleted.At)
		if searchErr == nil {
			unknown = cmp.Or(unknown, u.consumers.CheckRecentRestarts(u.deleted.At, b.Now().Time))
		}
	}
	switch consumers := u.reveal(u.consumers.String()); {
	case u.request.AllowSkips || consumers == "" && searchErr == nil && unknown == nil:
		u.queues = handover.QueuesLeftBehind(u.session.broker.Catalog(), u.deleted, u.command.Replace)
		u.session.broker.UndeleteTopic(u.command, u.applied)
	case consumers != "":
		u.call.reject(protocol.NewError(protocol.CodeTopicHasConsumers, "another topic has had the name, so these "+
			"consumers could continue at their positions in it, and skip records: %s%s", consumers, u.restartAdvice()))
	case unknown != nil:
		u.call.reject(protocol.NewError(protocol.CodeTopicHasConsumers, "%v", unknown))
	default:
		u.call.reject(protocol.NewError(protocol.CodeNotReady,
			"cannot check whether consumers would skip records: %v", searchErr))
	}
}

func (u *undeletion) applied(t *catalog.Topic, err error) {
	s, r := u.session, u.request
	exchange.AuditChange(s.identity, err, "topic undeleted", "topic", string(u.command.Name),
		"id", u.command.Topic.String(), "before", r.Topic, "allow_new_readers", r.AllowNewReaders,
		"allow_skips", r.AllowSkips, "replaced", string(u.command.KeepAs))
	if r.Replace && errors.Is(err, catalog.ErrTopicExists) { // a retry replaces it
		err = fmt.Errorf("another topic has just taken the name: %w", partitions.ErrNotReady)
	}
	if err != nil {
		u.fail(err)
		return
	}
	resp := &protocol.UndeleteTopicResponse{
		Topic: string(t.Name), TopicID: t.ID, Catalog: s.broker.Catalog().Version, Replaced: string(u.command.KeepAs),
	}
	if len(u.names) == 0 && len(u.offsets.Groups()) == 0 {
		u.advise(resp, nil)
		return
	}
	handover.AwaitBrokers(s.broker, resp.Catalog, func(unconfirmed int) {
		if len(u.names) > 0 {
			resp.Unconfirmed = int32(unconfirmed)
		}
		u.consumers.Find(s.broker, u.names, func(err error) {
			if u.reusesName() {
				err = cmp.Or(err, u.consumers.CheckRestarts(u.deleted.At))
			}
			u.advise(resp, cmp.Or(handover.CheckBrokers(s.broker), err))
		})
	})
}
