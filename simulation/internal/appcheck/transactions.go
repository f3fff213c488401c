package appcheck

import (
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/timeline"
)

// A transaction lasts from a producer's first write until a request ends it. That the broker
// aborts it after its timeout does not end it here, because the application has still abandoned it.
type transaction struct {
	process *Process
	id      string
	// began is when its first write succeeded.
	began, ended instant
	// disturbed is set if a network fault may have kept its end from the broker.
	disturbed bool
	// committed is set if its producer has certainly committed it.
	committed bool
	// log and offset locate its first record. log is nil if it has only offsets.
	log    *partitionLog
	offset id.Offset
}

// transaction returns the open transaction of a transactional id, and opens one if necessary.
func (p *Process) transaction(transactionalID string) *transaction {
	t := p.transactions[transactionalID]
	if t == nil {
		t = &transaction{process: p, id: transactionalID}
		p.transactions[transactionalID], p.checker.transactions = t, append(p.checker.transactions, t)
	}
	return t
}

// wrote records a successful write of records at an offset, or with a nil log, of a group's offsets.
func (t *transaction) wrote(log *partitionLog, offset id.Offset) {
	if t.log == nil {
		t.log, t.offset = log, offset
	}
	if c := t.process.checker; !t.began.happened() {
		t.began = c.now()
		c.record(t.process, nil, timeline.Event{Kind: timeline.KindTransaction, What: "begins", Detail: t.id})
	}
}

// transactionRequest records a request to a transaction coordinator. It returns a function that
// records its success, or nil.
func (c *Checker) transactionRequest(p *Process, request transactions.Request) (succeeded func()) {
	switch q := request.(type) {
	case *transactions.Init:
		// A producer that could not end a transaction may continue under another id.
		p.Disturbed()
		c.endTransactions(q.ID)
		p.transactions[q.ID], p.recent = nil, nil
	case *transactions.Abort:
		c.endTransactions(q.ID)
	case *transactions.End:
		return c.endRequest(p, q)
	}
	return nil
}

// endTransactions ends the open transactions of an id in all processes.
func (c *Checker) endTransactions(transactionalID string) {
	for _, p := range c.processes {
		if t := p.transactions[transactionalID]; t != nil {
			t.ended, p.transactions[transactionalID] = c.now(), nil
		}
	}
}

func (c *Checker) endRequest(p *Process, q *transactions.End) (succeeded func()) {
	t, works := p.transactions[q.ID], p.recent
	if t != nil {
		t.ended = c.now()
	}
	p.transactions[q.ID], p.recent = nil, nil
	// Work belongs to this transaction only if the process has no other producer, and the request is
	// not a late retry for an earlier transaction.
	if t == nil || len(p.transactions) > 1 {
		works = nil
	}
	if !q.Commit {
		for _, w := range works {
			w.aborted = true
		}
	}
	return func() {
		what := "aborts"
		if q.Commit {
			if what = "commits"; t != nil {
				t.committed = true
			}
			for _, w := range latestWork(works) {
				w.outputCommitted = true
			}
		}
		c.record(p, nil, timeline.Event{Kind: timeline.KindTransaction, What: what, Detail: q.ID})
	}
}

// leftOpen reports whether a transaction from before the goal still waits for its producer.
func (t *transaction) leftOpen(goal instant) bool {
	return t.began.before(goal) && !t.ended.happened() && !t.process.restarts
}

func (c *Checker) checkTransactions(r *report) {
	now := c.now()
	for _, t := range c.transactions {
		if !t.leftOpen(c.goal) {
			continue
		}
		a := anomaly{kind: TransactionLeftOpen, severity: broken, at: t.began.at, log: t.log, offset: t.offset}
		if t.disturbed {
			a.severity = tolerated
		}
		a.message = func() string {
			subject := "offsets were"
			if t.log != nil {
				subject = t.log.describe(t.offset) + " was"
			}
			return fmt.Sprintf("%s written in a transaction that was neither committed nor aborted by %v: "+
				"%s began it with transactional id %q at %v%s", subject, now, t.process.name, t.id, t.began, t.process.fate())
		}
		r.add(a)
	}
}
