package simulation

// Bugs in queues, at least one for each invariant. `make planted` looks for them. Each has only the
// faults that it needs.
var plantedInQueues = []bug{
	{
		name: "a new leader forgets the locks",
		changes: []change{{"partitions/queues/timers.go", "	q.Ranges = slices.Clone(s.Ranges)\n", `	q.Ranges = slices.Clone(s.Ranges)
	for _, r := range s.Ranges {
		if r.Phase == Locked {
			q.overwrite([]Range{{Span: r.Span, Phase: Available, Count: r.Count - 1}})
		}
	}
`}},
		found: []string{"queue-two-holders"}, workloads: "queues", nodes: "3", length: "10s", faults: "crash,cut-leader",
	},
	{
		name:    "an acknowledgement applies to any lock",
		changes: []change{{"partitions/queues/acknowledge.go", "a.Lock != 0 && r.Lock != a.Lock,", "false,"}},
		found:   []string{"queue-two-holders"}, workloads: "queues", nodes: "1", faults: "none",
	},
	{
		name: "an accept is confirmed before it is committed",
		changes: []change{{"partitions/queues/leader.go", "	if c.after > l.committed {\n",
			"	if c.after > l.committed && c.Op != OpAcknowledge {\n"}},
		found: []string{"queue-returned"}, workloads: "queues", nodes: "1", faults: "crash,crash-in-disk,slow-disk,lost-all",
	},
	{
		name:    "a record gets one delivery too many",
		changes: []change{{"partitions/queues/acknowledge.go", ">= q.config.DeliveryLimit:", "> q.config.DeliveryLimit:"}},
		found:   []string{"queue-count"}, workloads: "queues", nodes: "1", length: "5s", faults: "none",
	},
	{
		name:    "an expired lock does not count as a delivery",
		changes: []change{{"partitions/queues/timers.go", "			u.Totals.Expired +=", "			r.Count--\n			u.Totals.Expired +="}},
		found:   []string{"queue-count"}, workloads: "queues", nodes: "1", length: "5s", faults: "none",
	},
	{
		name: "the end of a delay finishes a record",
		changes: []change{{"partitions/queues/timers.go", "u.set(Range{Span: r.Span, Phase: Available, Count: r.Count})",
			"u.set(Range{Span: r.Span})"}},
		found: []string{"queue-unfinished"}, workloads: "queues", nodes: "1", length: "5s", faults: "none",
	},
	{
		name:    "a read_uncommitted queue skips aborted records",
		changes: []change{{"partitions/replica/queue.go", "MaxBytes: maxBytes, Isolation: partitions.ReadUncommitted}", "MaxBytes: maxBytes}"}},
		found:   []string{"queue-unfinished"}, workloads: "queues transactions", nodes: "1", length: "5s", faults: "none",
	},
	{
		name: "dead records are dropped while their topic is missing",
		changes: []change{{"partitions/queues/dead_records.go", "	w := &l.queues[i].letters\n",
			"	w := &l.queues[i].letters\n	through = job.Until\n"}},
		found: []string{"queue-dead-letter"}, workloads: "queues", nodes: "1", length: "5s", faults: "none",
	},
	{
		name:    "an exhausted record is dropped without a dead-letter topic",
		changes: []change{{"partitions/queues/acknowledge.go", "(cause == Rejected || !q.config.KeepExhausted)", "true"}},
		found:   []string{"queue-dropped"}, workloads: "queues", nodes: "1", length: "5s", faults: "none",
	},
	{
		name:    "a new leader forgets the kept records",
		changes: []change{{"partitions/queues/timers.go", "slices.Clone(s.Zones), slices.Clone(s.Kept)", "slices.Clone(s.Zones), nil"}},
		found:   []string{"queue-dropped"}, workloads: "queues", nodes: "1", length: "10s", faults: "crash",
	},
	{
		name:    "a renewal does not extend the lock",
		changes: []change{{"partitions/queues/acknowledge.go", "u.set(q.timed(r, q.config.LockDuration))", "u.set(r)"}},
		found:   []string{"queue-early"}, workloads: "queues", nodes: "1", faults: "none",
	},
	{
		name:    "a new leader ends all delays",
		changes: []change{{"partitions/queues/timers.go", "left := v.remaining(r)", "left := int64(0)"}},
		found:   []string{"queue-early"}, workloads: "queues", nodes: "3", faults: "stop,move",
	},
	{
		name: "the key index leaves out locked records",
		changes: []change{{"partitions/queues/key_order.go", "} else if r.Phase != Finished {\n			for _, record",
			"} else if r.Phase == Available {\n			for _, record"}},
		found: []string{"queue-key-order"}, workloads: "queues", nodes: "1", faults: "crash",
	},
	{
		name:    "a scheduled record is released once it is loaded",
		changes: []change{{"partitions/queues/schedule_release.go", "z.records[0].Time <= cutoff &&", "cutoff != 0 &&"}},
		found:   []string{"queue-not-due"}, workloads: "queues", nodes: "1", length: "5s", faults: "none",
	},
	{
		name:    "a load skips the record at the cursor",
		changes: []change{{"partitions/queues/schedule_load.go", "|| at.less(l.from) {", "|| !l.from.less(at) {"}},
		found:   []string{"queue-unfinished"}, workloads: "queues", nodes: "1", length: "10s", faults: "crash",
	},
	{
		name:    "a checkpoint omits the last lock number",
		changes: []change{{"partitions/queues/table.go", "Lock: s.LastLock, Totals: s.Totals", "Totals: s.Totals"}},
		found:   []string{"queue-state-differs"}, workloads: "queues", nodes: "3", length: "10s", faults: "crash",
	},
	{
		name: "the ID of a deleted queue is reused",
		changes: []change{{"partitions/catalog/queues.go", "		next.addQueueTopic(config, topic, next.LastQueue,", `		free := queues.ID(1)
		for next.queueIndex.configs.At(free) != nil {
			free++
		}
		next.addQueueTopic(config, topic, free,`}},
		found: []string{"queue-inherited"}, workloads: "queues", nodes: "1", length: "10s", faults: "none",
	},
}
