package simulation

import (
	"math/rand/v2"
	"strings"

	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
)

// TransactionMode selects the seeds that have transactional clients.
type TransactionMode string

// The modes. The zero value lets each seed choose.
const (
	TransactionsAuto   TransactionMode = ""
	TransactionsAlways TransactionMode = "always"
	TransactionsNever  TransactionMode = "never"
)

var transactionEntry = &Workload{
	name: "transactions", subject: "transactional clients", oneIn: 4, stream: "transactions",
	fields: func(c *Config, r *Report) (_, _ *string) {
		return (*string)(&c.Transactions), (*string)(&r.Transactions)
	},
	count:  func(s *Set, o *Options) (*int, bool) { return &s.Transactional, o.Transactions.Producers > 0 },
	enable: func(w *World, _ Config) { w.options.enableTransactions(w.streams.Named("transaction options")) },
	attach: func(w *World, h *hooks) {
		w.transactions = newTransactionWorkload(w)
		h.setUp.add(w.transactions.setUp)
		h.ready.add(w.transactions.ready)
		h.start.add(w.transactions.start)
		h.drain.add(w.transactions.finish)
		h.finish.add(w.transactions.readAll)
		h.owners.add(topicOwner{w.isTransactionTopic, &w.transactions.topics})
		h.turned.add(func(l *recordedLog, s replica.RaftStatus) { w.transactions.checkReplica(l, s.Applied) })
	},
}

// TransactionOptions are what a seed draws for its transactions. The zero value means none.
type TransactionOptions struct {
	Producers     int   // transactional producers; they take turns among the three protocols
	Copiers       int   // members of the copying group
	FirstEpoch    int16 // of every transactional producer id
	AbortedRanges int   // that a replica collects before it moves them to a file
}

// lateFirstEpoch makes producers run out of epochs after a few transactions.
const lateFirstEpoch = 32_760

// enableTransactions adapts the options of a run to transactions.
func (o *Options) enableTransactions(r *rand.Rand) {
	o.Transactions = TransactionOptions{Producers: engine.Between(r, 3, 4), AbortedRanges: 1 << engine.Between(r, 1, 5)}
	if engine.Chance(r, 60) {
		o.Transactions.Copiers = engine.Between(r, 2, 3)
	}
	if engine.Chance(r, 50) {
		o.Transactions.FirstEpoch = lateFirstEpoch
	}
	// A transaction needs several partitions at once, and the internal topics multiply the storage
	// steps. Most transactions would fail at the usual rates.
	o.DiskCrash, o.DiskError, o.SlowDisk = o.DiskCrash/4, o.DiskError/4, o.SlowDisk/2
	if !o.Compaction {
		o.UpgradeEvery /= 8 // most of the run is at the newest level
	}
}

// The topics of the transactional clients. Other clients do not use them, because their checks
// expect a record at every offset.
const (
	transactionTopicPrefix = "txn-"
	// inputTopic is read by the copying group. It keeps all records.
	inputTopic = transactionTopicPrefix + "input"
	// outputTopic is written by the copying group. It may be trimmed, expired and compacted.
	outputTopic = transactionTopicPrefix + "output"
)

// isTransactionTopic reports whether a topic belongs to the transactional clients. In a scenario,
// which has none, a topic may have any name.
func (w *World) isTransactionTopic(name string) bool {
	return w.options.Transactions.Producers > 0 && strings.HasPrefix(name, transactionTopicPrefix)
}
