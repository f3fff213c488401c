package simulation

// plantedInClocks lists bugs that let a wrong clock do harm.
var plantedInClocks = []bug{
	{
		name:    "a time in the future is never repaired",
		changes: []change{{"partitions/replica/redate.go", "case ahead && trusted:", "case ahead && trusted && false:"}},
		found:   []string{"time-in-future"},
		nodes:   "3", faults: "clock-jump,crash,blackout",
	},
	{
		name: "a new leader ends locks by a clock that the others contradict",
		changes: []change{
			{"actors/cluster_clock.go", "now.Time = v.timeAt(now.Elapsed)", ""},
			{"partitions/replica/queue.go", "s.host.doubtsTime(now)", "false"},
		},
		found: []string{"queue-early", "queue-two-holders"},
		nodes: "3", faults: "clock-jump,crash,rolling-restart", workloads: "queues",
	},
	{
		name:    "every broker trusts its own clock",
		changes: []change{{"actors/peer_clocks.go", "return s.seams.Peers == nil ||", "return true ||"}},
		found:   []string{"deleted-young", "compacted-young", "purged-early"},
		nodes:   "3", faults: "clock-jump,crash,rolling-restart", workloads: "compaction",
	},
}
