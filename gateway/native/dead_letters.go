package native

import (
	"cmp"
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the requests that list a queue's dead letters, and redrive chosen ones.

var listDeadLettersAPI = api{
	number: protocol.APIListDeadLetters, ordering: afterChanges,
	needs: access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationRead},
	run:   by((*Session).listDeadLetters), knows: neverKnown,
	size: func(*Session, protocol.Message, *catalog.State) int { return redriveBytes },
}

func (s *Session) listDeadLetters(c call, r *protocol.ListDeadLettersRequest, seen exchange.CatalogView) {
	topic, err := deadLetterTopic(seen, r.Queue)
	if err = cmp.Or(err, checkLetterRanges(r.Cursor)); err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	step := s.newRedrive(seen, r.Queue, r.Missing, r.Cursor)
	step.List = &exchange.LetterList{
		Limit: int(cmp.Or(r.Limit, protocol.MaxDeadLetters)), ValueBytes: int(r.ValueBytes),
		ClientError: func(err error) *protocol.Error { return s.queueError(r.Queue, err) },
	}
	s.queues.Redrive(step, func(err error) {
		if err != nil {
			c.reject(s.queueError(r.Queue, err))
			return
		}
		c.reply(&protocol.ListDeadLettersResponse{
			DeadLetterTopic: topic, Cursor: step.Cursor, Done: step.Done, Letters: step.List.Letters,
		})
	})
}

var redriveLettersAPI = api{
	number: protocol.APIRedriveLetters, ordering: afterChanges,
	needs: workerNeeds, run: by((*Session).redriveLetters), knows: neverKnown,
	size: func(*Session, protocol.Message, *catalog.State) int { return redriveBytes },
	errors: func(m protocol.Message) []protocol.Code {
		return redriveQueueAPI.errors(&m.(*protocol.RedriveLettersResponse).RedriveQueueResponse)
	},
}

func (s *Session) redriveLetters(c call, r *protocol.RedriveLettersRequest, seen exchange.CatalogView) {
	topic, err := deadLetterTopic(seen, r.Queue)
	if err = cmp.Or(err, checkLetterRanges(r.Cursor)); err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	step := s.newRedrive(seen, r.Queue, r.Missing, r.Cursor)
	step.Chosen, step.Discard = true, r.Discard
	s.queues.Redrive(step, func(err error) {
		s.auditRedrive(step, err)
		c.reply(&protocol.RedriveLettersResponse{
			RedriveQueueResponse: s.redriveResponse(topic, step, err), Discarded: step.Discarded,
		})
	})
}

// checkLetterRanges returns an error unless the ranges are non-empty, disjoint and ascending.
func checkLetterRanges(all []protocol.RedriveRange) error {
	var previous protocol.RedriveRange
	for _, r := range all {
		if order := r.ComparePartition(previous); r.Next >= r.End || order < 0 || order == 0 && r.Next < previous.End {
			return fmt.Errorf("the ranges of the cursor must be non-empty and in ascending order: %w", queues.ErrInvalid)
		}
		previous = r
	}
	return nil
}

func (s *Session) newRedrive(seen exchange.CatalogView, queue string, missing protocol.Missing,
	cursor []protocol.RedriveRange) *exchange.Redrive {
	return &exchange.Redrive{
		Queue: queue, Missing: missing, Cursor: cursor, Run: s.run, Shared: s.shared, Limits: &s.limits,
		Allowed: func(op catalog.Operation, topic id.Topic) error {
			return s.identity.Require(seen.Security, op, catalog.ResourceTopic, string(topic))
		},
		MayReadKept: func(topic id.Topic) error {
			return s.identity.RequireOnQueueTopic(seen.Security, catalog.OperationRead, string(topic))
		},
	}
}

// auditRedrive logs the letters that a step has finished without their original records. The broker
// logs the others.
func (s *Session) auditRedrive(step *exchange.Redrive, err error) {
	if err != nil { // the step may have finished more letters than it has counted
		what := "dead letters redriven"
		if step.Discard {
			what = "dead letters discarded"
		}
		exchange.AuditChange(s.identity, err, what, "queue", step.Queue)
	}
	if step.Copied > 0 {
		s.identity.TellChange("dead letters redriven", "queue", step.Queue, "copies", step.Copied)
	}
	n := step.Discarded
	if step.Missing == protocol.MissingDiscard {
		n += step.Gone
	}
	if n > 0 {
		s.identity.TellChange("dead letters discarded", "queue", step.Queue, "records", n)
	}
}

func (s *Session) redriveResponse(topic string, step *exchange.Redrive, err error) protocol.RedriveQueueResponse {
	return protocol.RedriveQueueResponse{
		DeadLetterTopic: topic, Cursor: step.Cursor, Done: step.Done, Err: s.queueError(step.Queue, err),
		Redriven: step.Redriven, Copied: step.Copied, Missing: step.Gone, Skipped: step.Skipped,
		Compacted: step.Compacted,
	}
}
