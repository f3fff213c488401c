package simulation

// Bugs in transactions. `make planted` looks for them. These runs are slow, so each has only the
// faults that its bug needs, and the search starts at a seed that is known to find it. If a change
// alters the runs, a later seed finds it.
var plantedInTransactions = []bug{
	{
		name:    "a marker is sent before the decision",
		changes: []change{{"partitions/transactions/coordinator.go", "	case command:\n", "\tcase command:\n\t\tif end, ok := x.request.(*End); ok && c.machine.records[end.ID] != nil {\n\t\t\tr := c.machine.records[end.ID]\n\t\t\tm := &marking{due: 1 << 30, marker: partitions.Marker{\n\t\t\t\tProducer: r.current.Producer, Epoch: r.current.Epoch, Number: r.open.number, Commit: end.Commit,\n\t\t\t}}\n\t\t\tfor _, p := range r.open.partitions {\n\t\t\t\tif end.Writer == r.current {\n\t\t\t\t\tc.markers.send(&delivery{marking: m, partition: p})\n\t\t\t\t}\n\t\t\t}\n\t\t}\n"}},
		found:   []string{"transaction-outcome"}, workloads: "transactions", nodes: "1", faults: "late-request",
	},
	{
		name: "a marker's number is ignored",
		changes: []change{{"partitions/transaction_begin.go", "return b != nil && (n == b.Number || b.Lost() && n > b.Number)",
			"return b != nil"}},
		found: []string{"transaction-outcome"}, workloads: "transactions", nodes: "1", faults: "repeated-marker",
	},
	{
		name: "the stamp of an EndTxn is ignored",
		changes: []change{{"partitions/transactions/commands.go", "if ambiguous && q.Stamp != r.open.number",
			"if false && ambiguous && q.Stamp != r.open.number"}},
		found: []string{"transaction-outcome"}, workloads: "transactions", nodes: "1", faults: "late-request",
	},
	{
		name: "an enlist is answered before the markers are applied",
		changes: []change{{"partitions/transactions/coordinator.go", "	case err != nil || ends && !end.AwaitMarkers:",
			"	case err != nil || ends && !end.AwaitMarkers || a.kind() == (&Enlisted{}).kind():"}},
		found: []string{"transaction-outcome", "transaction-hanging"}, workloads: "transactions", nodes: "3",
		faults: "lost-frame,slow-frame,clog", seed: 4,
	},
	{
		// Peer connections keep their order, so a marker can overtake the response to an enlist
		// only when the coordinator changes. That is too rare to wait for, so the bug also delays
		// the responses by 200 ms, and clients abort more often in that time.
		name: "a transaction begins after its marker",
		changes: []change{
			{"partitions/replica/transaction_write.go", "if e.number <= max(ended, e.ended) || open != nil", "if open != nil"},
			{"actors/partition_transactions.go", "resume(func() { enlisted(resp, t.host.moment()) })",
				"t.router.After(200e6, func() { resume(func() { enlisted(resp, t.host.moment()) }) })"},
			{"simulation/transaction_producer.go", "engine.Chance(s.random, 10) { // abort", "engine.Chance(s.random, 70) { // abort"},
			{"simulation/transaction_producer.go", "after(40*time.Millisecond", "after(300*time.Millisecond"},
		},
		found: []string{"transaction-hanging"}, workloads: "transactions", nodes: "3", length: "10s", faults: "none", seed: 4,
	},
	{
		// The simulated brokers never fill their producer tables, so the bug also lowers the limit.
		name: "a producer with an open transaction is forgotten",
		changes: []change{
			{"partitions/replica/producers.go", "p.order.Len() > p.limit && e != p.order.Back()", "p.order.Len() > 2 && e != p.order.Back()"},
			{"partitions/replica/producers.go", "transactions.find(producer) == nil", "transactions.find(producer) != nil"},
		},
		found: []string{"producer-forgotten"}, workloads: "transactions", nodes: "1", faults: "none",
	},
	{
		name:    "the stable offset is inclusive",
		changes: []change{{"partitions/replica/fetch.go", "	return r.applied.stable()\n", "	return min(r.applied.stable()+1, r.applied.next)\n"}},
		found:   []string{"open-read"}, workloads: "transactions", nodes: "1", length: "5s", faults: "none",
	},
	{
		name: "aborted ranges are dropped early",
		changes: []change{{"partitions/replica/apply.go", "	a.Recent = append(a.Recent, state.aborted...)\n",
			"	for len(a.Recent) > 0 && a.Recent[0].Last <= state.stable()-50 {\n		a.Recent = a.Recent[1:]\n	}\n" +
				"	a.Recent = append(a.Recent, state.aborted...)\n"}},
		found: []string{"aborted-read"}, workloads: "transactions", nodes: "1", faults: "none",
	},
	{
		name: "a new coordinator does not resume markers",
		changes: []change{{"partitions/transactions/coordinator.go", "		c.sync(name)\n",
			"		c.sync(name)\n		c.markers.outbox = nil\n"}},
		// If the markers were applied before the crash, only the transactional id is stuck.
		found: []string{"transaction-hanging", "not-live"}, workloads: "transactions", nodes: "1", faults: "crash",
	},
	{
		name: "pending offsets are ignored",
		changes: []change{
			{"partitions/groups/fetch_offsets.go", "if unstable[p] != nil {", "if false && unstable[p] != nil {"},
			{"partitions/groups/fetch_offsets.go", "if len(lists) == 0 {", "if len(lists) >= 0 {"},
		},
		found: []string{"copied-twice"}, workloads: "transactions", nodes: "1", faults: "producer-stalls", seed: 1,
	},
	{
		name: "an unknown outcome is reported as aborted",
		changes: []change{
			{"gateway/kafka/transaction_codes.go", "		case !errors.Is(err, row.sentinel):\n",
				"		case errors.Is(err, partitions.ErrOutcomeUnknown):\n			return codeInvalidTransactionState\n" +
					"		case !errors.Is(err, row.sentinel):\n"},
			{"gateway/native/transactions.go", "		case transactions.Reads(q):\n", "\t\tcase s.clientError(\"\", err).Code == protocol.CodeOutcomeUnknown:\n\t\t\tc.reject(protocol.NewError(protocol.CodeTransactionState, \"aborted\"))\n\t\tcase transactions.Reads(q):\n"},
		},
		found: []string{"transaction-outcome"}, workloads: "transactions", nodes: "3", faults: "lost-link,cut-leader,cut-alone,crash",
		seed: 4,
	},
	{
		name:    "an aborted record wins a compaction pass",
		changes: []change{{"partitions/replica/compaction_job.go", "h.Control() || aborted.Covers(&h)", "h.Control() || false && aborted.Covers(&h)"}},
		found:   []string{"compacted-content"}, workloads: "transactions compaction", nodes: "1", length: "4s", faults: "none",
	},
}
