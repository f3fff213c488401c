package simulation

// Bugs in fetches from followers. `make planted` looks for them.
var plantedInFollowers = []bug{
	{
		name: "a follower serves the records that it has stored, committed or not",
		changes: []change{{"partitions/replica/fetch.go", "\tif i == partitions.ReadUncommitted {\n\t\treturn r.",
			"\tif *r.role == partitions.RoleFollower && r.log.tail.next > r.applied.next {\n\t\treturn r.log.tail.next\n\t}\n\tif i == partitions.ReadUncommitted {\n\t\treturn r."},
			{"simulation/broker.go", "Check: true, Watch: b.logs.watch", "Check: false, Watch: b.logs.watch"},
			{"gateway/exchange/fetch_rest.go", "\tif !e.local {\n\t\treturn f.Until", "\tif f.Follower {\n\t\treturn false\n\t}\n\tif !e.local {\n\t\treturn f.Until"}},
		found: []string{"follower-uncommitted"},
		nodes: "3",
	},
	{
		name: "a follower that is cut off keeps serving",
		changes: []change{
			{"partitions/replica/read_lease.go", "return l.held && until-l.since < ReadLease", "return l.held"},
			{"partitions/replica/follower_reads.go", "f.failure == nil && f.host.following() != 0 &&", "f.failure == nil && !f.ready &&"},
			{"partitions/replica/writes.go", "\tr.role = role\n\tr.followerReads.reset()", "\tr.role = role"},
		},
		found: []string{"follower-stale"},
		nodes: "3", faults: "cut-alone,cut-one-way,cut-halves,cut-leader,cut-bridge",
	},
	{
		name: "an empty response has a stale high watermark, seen only after the pause of another broker",
		changes: []change{
			{"gateway/exchange/fetch_rest.go", "\tif b := &e.bounds;",
				"if f.Follower && e.contains(p.Next) {\np.setBounds(e.bounds)\np.HighWatermark = p.Next\nreturn true\n}\n" +
					"if b := &e.bounds;"},
			{"simulation/consumer.go", "c.checkRackRead(p.partition(), result, invoked)",
				"if b := c.client.broker; b != nil && b.instance.LastRan(1<<61, 1<<61) == 1<<61 && w.plan.Faults[fault.Pause] > 0 {\n" +
					"c.checkRackRead(p.partition(), result, invoked)\n}"},
		},
		found: []string{"follower-stale"},
		nodes: "3", faults: "pause",
	},
	{
		name:    "a follower takes its lease before it has caught up",
		changes: []change{{"partitions/replica/read_lease.go", "l.next.index == 0 || index < l.next.index {", "l.next.index == 0 {"}},
		found:   []string{"follower-stale", "superseded-read"},
		// A follower with a full disk receives heartbeats, but stays behind.
		nodes: "3", faults: "disk-full,no-room",
	},
	{
		name: "a follower reports an offset above its end as out of range",
		changes: []change{{"actors/router_follower.go",
			"f.router.ListOffsets(f.partition, partitions.ListOffsets{At: partitions.OffsetLatest}, f.confirmed)",
			"a.Err = partitions.Bounds{LogStart: a.LogStart, HighWatermark: a.HighWatermark}.OutOfRange(f.request.Offset)\n\t\tf.done(a)"}},
		found: []string{"follower-out-of-range"},
		nodes: "3",
	},
	{
		name: "a follower serves aborted records",
		changes: []change{{"partitions/replica/fetch.go", "!ok || f.Isolation == partitions.ReadUncommitted {",
			"!ok || f.Isolation == partitions.ReadUncommitted || *r.role == partitions.RoleFollower {"}},
		found:     []string{"aborted-read"},
		nodes:     "3",
		workloads: "transactions",
	},
	{
		name:    "a leader redirects to a follower in any rack",
		changes: []change{{"gateway/exchange/fetch_follower.go", "if r.InRack(n) && reachable(n) {", "if reachable(n) {"}},
		found:   []string{"false-redirect"},
		nodes:   "3",
	},
}
