package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/transactions"
)

// reqTransact is the number of requests to transaction coordinators.
const reqTransact = 28

// Transact sends a request to the coordinator of a transactional id. The first Init creates the
// coordinators' topic.
//
// A response's error is one of package transactions or one of a produce.
func (r *Router) Transact(q transactions.Request, done func(transactions.Answer)) {
	transactionKind.send(r, q, done)
}

var transactionKind = coordinatorKind[transactions.Request, transactions.Answer]{
	coordinatorTopic: coordinatorTopic{
		topic: transactions.TopicID, name: transactions.TopicName, partitions: transactions.Partitions,
		// The state is stored in checkpoints, so the log holds only what a restart or a lagging replica
		// needs.
		settingsFor: coordinatorSettings,
		newStateMachine: func(l *Limits) partitions.StateMachine {
			return transactions.NewStateMachine(l.Transactions.FirstEpoch)
		},

		featureTitle: "transactions", coordinatorTitle: "transaction coordinator", topicTitle: "transaction state topic",
	},
	newCoordinator: func(machine partitions.StateMachine, l Limits) coordinator[transactions.Request, transactions.Answer] {
		return &transactionCoordinator{Coordinator: transactions.NewCoordinator(machine.(*transactions.StateMachine), l.Transactions)}
	},

	number:         reqTransact,
	encodeRequest:  transactions.EncodeRequest,
	decodeRequest:  transactions.DecodeRequest,
	encodeResponse: transactions.EncodeAnswer,
	decodeResponse: transactions.DecodeAnswer,

	reads:                transactions.Reads,
	writes:               isTransactionWrite,
	ordered:              func(transactions.Request) bool { return false }, // epochs and numbers order them
	fenced:               isTransactionWrite,
	maxWait:              func(transactions.Request, *Limits) time.Duration { return transactions.MaxWait },
	createsTopic:         func(req transactions.Request) bool { _, ok := req.(*transactions.Init); return ok },
	responseWithoutTopic: responseWithoutTransactions,
}

func isTransactionWrite(req transactions.Request) bool { return !transactions.Reads(req) }

func responseWithoutTransactions(req transactions.Request) transactions.Answer {
	err := partitions.ErrProducerMismatch
	switch req.(type) {
	case *transactions.List:
		return req.Refuse(nil)
	case *transactions.Describe, *transactions.Abort:
		err = transactions.ErrUnknownID
	}
	return req.Refuse(fmt.Errorf("no transactional ids exist yet: %w", err))
}

// transactionCoordinator adapts the coordinator of package transactions to its host.
type transactionCoordinator struct {
	*transactions.Coordinator
	// reported are the totals at the last report.
	reported transactions.Counts
}

func (c *transactionCoordinator) flush(host coordinatorHost[transactions.Request, transactions.Answer]) bool {
	out := c.Outbox()
	for _, proposal := range out.Proposals {
		host.propose(proposal.Number, proposal.Batch, proposal.Reserve)
	}
	for _, d := range out.Markers {
		host.c.transactions.sendMarker(d.Partition, d.Marker, c.Marked)
	}
	for _, a := range out.Answers {
		host.respond(a.Request, a.Answer)
	}
	return len(out.Proposals)+len(out.Markers)+len(out.Answers) > 0
}

func (c *transactionCoordinator) report(m Meter) {
	if now := c.Counts(); now != c.reported {
		m.Transacted(now.Since(c.reported))
		c.reported = now
	}
}

func (*transactionCoordinator) describe(*partitions.Status) {}
