package simulation

// Bugs in the sleep of idle partitions. `make planted` looks for them.
var plantedInSleep = []bug{
	{
		name:    "notices are lost",
		changes: []change{{"actors/partition_sleep.go", "r.peers.to(n.Node).beats.Post(", "func(beats.Notice) {}("}},
		found:   []string{"lost-wake-up"},
		nodes:   "3", workloads: "idle", faults: "actor-panic,cut-one-way",
	},
	{
		name:    "a silent link wakes no follower",
		changes: []change{{"actors/link_watch.go", "c.Crashed, c.Silent >= overdue}", "c.Crashed, c.Silent >= overdue<<20}"}},
		found:   []string{"lost-wake-up"},
		nodes:   "3", workloads: "idle", faults: "pause,cut-alone",
	},
	{
		name:    "a sleeping leader ignores a silent link",
		changes: []change{{"actors/link_watch.go", "if now.forLeaders != before.forLeaders {", "if false {"}},
		found:   []string{"lost-wake-up"},
		nodes:   "3", workloads: "idle", faults: "pause,cut-alone",
	},
}
