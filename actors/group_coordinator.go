package actors

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
)

// reqCoordinate is the number of requests to group coordinators.
const reqCoordinate = 9

// Coordinate sends a request to a group's coordinator, the leader of the group's partition. The
// first group creates the topic of these partitions. Calling giveUp ends the wait of a parked
// request. It may be called at any time, more than once.
//
// A response's error is one of package groups or one of a produce.
func (r *Router) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	return r.coordinate(q, nil, done)
}

func (r *Router) coordinate(q groups.Request, g guard, done func(groups.Answer)) (giveUp func()) {
	if _, subscribes := q.(*groups.FetchSubscriptions); subscribes && r.shared.level() < catalog.SafeDefaults {
		done(q.Refuse(nil)) // none are stored
		return func() {}
	}
	return groupKind.sendGuarded(r, q, g, done)
}

var groupKind = coordinatorKind[groups.Request, groups.Answer]{
	coordinatorTopic: coordinatorTopic{
		topic: groups.TopicID, name: groups.TopicName, partitions: groups.Partitions,
		// Groups are stored in checkpoints, so the log holds only what a restart or a lagging replica
		// needs. The largest batch is that of a group of the max size.
		settingsFor:     coordinatorSettings,
		newStateMachine: func(*Limits) partitions.StateMachine { return groups.NewStateMachine() },

		featureTitle: "consumer groups", coordinatorTitle: "group coordinator", topicTitle: "consumer offsets topic",
	},
	newCoordinator: func(machine partitions.StateMachine, limits Limits) coordinator[groups.Request, groups.Answer] {
		f := machine.(*groups.StateMachine)
		return &groupCoordinator{Coordinator: groups.NewCoordinator(f, limits.Groups), machine: f}
	},

	number:         reqCoordinate,
	encodeRequest:  groups.EncodeRequest,
	decodeRequest:  groups.DecodeRequest,
	encodeResponse: groups.EncodeAnswer,
	decodeResponse: groups.DecodeAnswer,

	reads:                groups.Reads,
	writes:               isGroupWrite,
	ordered:              isOffsetCommit, // of two commits by a member, the later one counts
	fenced:               isOffsetCommit,
	maxWait:              maxGroupWait,
	createsTopic:         createsGroup,
	responseWithoutTopic: responseWithoutGroups,
}

// groupCoordinator connects the coordinator of package groups to its host, metrics and status.
type groupCoordinator struct {
	*groups.Coordinator
	machine *groups.StateMachine
	// reported are the totals at the last report.
	reported groups.Counts
}

func (c *groupCoordinator) flush(host coordinatorHost[groups.Request, groups.Answer]) bool {
	out := c.Outbox()
	for i := range out.Expiring {
		auditExpiry(host.c.log, host.c.router.Catalog(), &out.Expiring[i])
	}
	for _, proposal := range out.Proposals {
		host.propose(proposal.Number, proposal.Batch, proposal.Reserve)
	}
	for _, e := range out.Enlists {
		host.c.transactions.enlist(e, c.Enlisted)
	}
	for _, r := range out.Releases {
		host.c.router.releaseMember(r)
	}
	for _, p := range out.Probes {
		resume := host.c.host.resumer()
		host.c.router.Describe(p, func(s partitions.Status) {
			if !s.Ready {
				s.LogStart = 0
			}
			resume(func() { c.Probed(p, s.LogStart) })
		})
	}
	for _, topic := range out.Purges {
		host.c.router.submitToCatalog(&deletionEvent{topic, func(c *catalogActor, w *deletion) {
			w.purge(c, "a group coordinator is near a limit")
		}})
	}
	for _, a := range out.Answers {
		host.respond(a.Request, a.Answer)
	}
	return len(out.Proposals)+len(out.Enlists)+len(out.Answers) > 0
}

// releaseMember releases the locks of a share group's member in one partition. It is not retried,
// because the locks expire anyway, and the member may have joined again by then.
func (r *Router) releaseMember(release groups.Release) {
	req := queues.Request{Op: queues.OpReleaseAll, Queue: release.Queue, Holder: queues.Holder{Member: release.Member}}
	r.Queue(release.Partition, req, func(queues.Answer) {})
}

func (c *groupCoordinator) report(m Meter) {
	if now := c.Counts(); now != c.reported {
		m.Coordinated(now.Since(c.reported))
		c.reported = now
	}
}

func (c *groupCoordinator) describe(s *partitions.Status) {
	s.Groups, s.Members = c.Size()
	s.OpenTransactions, s.OldestTransaction = c.machine.OpenTransactions()
}

// isGroupWrite excludes joins and heartbeats: a member repeats them, and so learns their outcome.
func isGroupWrite(req groups.Request) bool {
	switch req := req.(type) {
	case *groups.CopyOffsets:
		return !req.DryRun
	case *groups.Leave, *groups.CommitOffsets, *groups.Delete, *groups.DeleteOffsets,
		*groups.CommitInTransaction, *groups.EndTransaction:
		return true
	}
	return false
}

func isOffsetCommit(req groups.Request) bool {
	switch req := req.(type) {
	case *groups.CopyOffsets:
		return !req.DryRun
	case *groups.CommitOffsets, *groups.CommitInTransaction:
		return true
	}
	return false
}

func maxGroupWait(req groups.Request, limits *Limits) time.Duration {
	switch req := req.(type) {
	case *groups.ClassicJoin, *groups.ClassicSync:
		return limits.JoinWait
	case *groups.Beat:
		return min(time.Duration(req.Wait)*time.Millisecond, limits.JoinWait)
	case *groups.CommitInTransaction: // its enlist may wait for markers
		return transactions.MaxWait
	}
	return 0
}

func createsGroup(req groups.Request) bool {
	switch req.(type) {
	case *groups.ClassicJoin, *groups.Beat, *groups.CommitOffsets, *groups.CommitInTransaction, *groups.EndTransaction,
		*groups.ShareBeat, *groups.CopyOffsets, *groups.StreamsBeat:
		return true
	}
	return false
}

func responseWithoutGroups(req groups.Request) groups.Answer {
	switch req.(type) {
	case *groups.List, *groups.FetchOffsets, *groups.FetchSubscriptions:
		return req.Refuse(nil)
	case *groups.ClassicSync, *groups.ClassicBeat:
		return req.Refuse(groups.ErrUnknownMember)
	}
	return req.Refuse(fmt.Errorf("no groups exist yet: %w", groups.ErrUnknownGroup))
}

// offsetsPerEvent keeps an event's list short enough for a log line and for a command's argument.
const offsetsPerEvent = 256

// auditExpiry logs a group's offsets as lists for `troupe group reset --offsets`, each for one topic. It
// is called before the expiry is proposed, because this broker may never learn the outcome.
func auditExpiry(log *slog.Logger, state *catalog.State, g *groups.Group) {
	first := "others=start," // as in the list of a deleted group
	for rest := g.Commits; len(rest) > 0; {
		topic := rest[0].Partition.Topic
		var items []string
		for ; len(rest) > 0 && rest[0].Partition.Topic == topic && len(items) < offsetsPerEvent; rest = rest[1:] {
			if rest[0].Offset >= 0 {
				items = append(items, fmt.Sprintf("%d=%d", rest[0].Partition.Number, rest[0].Offset))
			}
		}
		t := state.StoredTopic(topic)
		if t == nil || len(items) == 0 {
			continue
		}
		list := fmt.Sprintf("%s@%v:%s", t.Name, topic, strings.Join(items, ","))
		about := []any{"group", g.Name, "before", list, "deleted_topic_id", topic.String()}
		if state.Deleted.At(topic) == nil {
			about, first = []any{"group", g.Name, "before", first + list}, ""
		}
		log.Info("group offsets expiring", slog.Group("audit", about...))
	}
}
