package simulation

// plantedInRollbacks lists bugs that show only after disks have lost durable data.
var plantedInRollbacks = []bug{
	{
		name: "a follower does not compare its log with its leader's",
		changes: []change{
			{"partitions/replica/peers.go", "m, admitted := r.logCheck.admit(m)", "admitted := true"},
			{"partitions/replica/term_skip.go", "if !s.pending ||", "if true ||"},
		},
		found: []string{"ack-before-durable", "replicas-differ", "divergence-missed", "lost-write"},
		nodes: "3", length: "1ms", faults: "rollback,restore",
	},
	{
		name:    "a diverged log is deleted",
		changes: []change{{"actors/quarantines.go", "erase = q.diverged.keep", "_ = q.diverged"}},
		found:   []string{"diverged-log-lost"},
		nodes:   "3", length: "1ms", faults: "rollback,restore",
	},
	{
		name:    "a majority of restored replicas does not wait for the newest",
		changes: []change{{"partitions/replica/restored_election.go", "if !e.pending || m.Kind()", "if true || m.Kind()"}},
		found:   []string{"false-quarantine", "lost-write"},
		nodes:   "3", length: "1ms", faults: "restore",
	},
	{
		name: "a restore does not start the period of deleted topics again",
		changes: []change{
			{"actors/readmission.go", "return catalog.RestartDeleted{At: s.seams.Clock.Now().Time}", "return catalog.ReserveProducers{Count: 1}"},
			{"actors/catalog_deleted.go", "if t.restartOwed && !t.restarting &&", "if false && !t.restarting &&"}, // the later attempt
		},
		found: []string{"purged-early"}, workloads: "undelete tiering",
		nodes: "3", length: "1ms", faults: "restore",
	},
	{
		name: "an uncommitted tail counts as diverged",
		changes: []change{{"partitions/replica/log_check.go",
			"return max(c.writes.state.Commit, c.applied.index)", "return c.log.last"}},
		found: []string{"false-quarantine"},
		nodes: "3",
	},
}
