package simulation

// Bugs in mirrored topics. `make planted` looks for them.
var plantedInMirrors = []bug{
	{
		name: "a mirror accepts writes before its cut-over",
		changes: []change{
			{"gateway/exchange/catalog_view.go", "		return partitions.ErrMirrored\n", "		return s.Holds(t, number)\n"},
			{"partitions/replica/append.go", "case r.options.Settings.Writers == partitions.MirrorOnly:", "case false:"},
		},
		found: []string{"mirror-written-early", "mirror-overwritten"}, workloads: "mirrors", nodes: "1", length: "4s", faults: "none",
	},
	{
		name: "only the gateway's catalog fences a copy",
		changes: []change{
			{"partitions/replica/restore.go", "case r.options.Settings.Writers == partitions.ClientsOnly:", "case false:"},
			{"gateway/native/mirror.go", "case !t.Restore.Mirroring():", "case false:"},
		},
		found: []string{"mirror-overwritten"}, workloads: "mirrors", nodes: "3", length: "10s",
		faults: "lost-frame,slow-frame,clog", seed: 30,
	},
	{
		name:    "a copied batch is appended although its predecessor is missing",
		changes: []change{{"partitions/replica/restore.go", "case p.ExpectEnd != l.next:", "case p.ExpectEnd != l.next && len(p.Batch) == 0:"}},
		found:   []string{"mirror-differs", "mirror-skipped", "mirror-overwritten"}, workloads: "mirrors", length: "10s",
	},
	{
		name: "a repeated copy is acknowledged before the first is committed",
		changes: []change{{"partitions/replica/restore.go", "return r.respondDuplicate(p, p.ExpectEnd)",
			"return r.respondDuplicate(p, -1)"}},
		found: []string{"ack-before-durable"}, workloads: "mirrors", length: "10s",
	},
	{
		name:    "a mirror resets a consumer that is ahead of it",
		changes: []change{{"gateway/exchange/fetch.go", "	f.noteNotCopied(p, &a)\n", ""}},
		found:   []string{"mirror-resets-consumer"}, workloads: "mirrors", nodes: "1", length: "4s", faults: "none",
	},
	{
		name: "retention applies to a mirror",
		changes: []change{{"partitions/catalog/effective.go", "policyDelete) && !t.Restore.SuspendsRetention()",
			"policyDelete) && !t.Restore.suspendsCompaction()"}},
		found: []string{"deleted-unasked"}, workloads: "mirrors", nodes: "1", length: "6s", faults: "none",
	},
	{
		name: "a hole hides the next batch from Kafka clients",
		changes: []change{{"gateway/exchange/fetch_sparse.go", "	end := p.Offset\n",
			"	if len(kept) > 1 {\n		kept = kept[1:]\n	}\n	end := p.Offset\n"}},
		found: []string{"mirror-skipped"}, workloads: "mirrors", nodes: "1", length: "4s", faults: "none",
	},
}
