package simulation

// Bugs in the coordination of streams groups. `make planted` looks for them.
var plantedInStreams = []bug{
	{
		// The stored group stays valid, so only the members' history shows the second owner.
		name: "a task is free before its owner has given it up",
		changes: []change{{"partitions/groups/streams_assign.go",
			"return m.Thread.Active.givenUp(q, q.thread.active, m.Epoch),", "return m.Thread.Active.revoking(),"}},
		found: []string{"two-owners"}, workloads: "streams", nodes: "1",
	},
	{
		name: "a task is granted while another member owns it, seen only by clients",
		changes: []change{
			{"partitions/groups/streams_assign.go", "(!active || !o.active[task])", "true"},
			{"partitions/groups/streams_group.go", "active[task]; taken", "active[task]; taken && false"},
		},
		found: []string{"two-owners"}, workloads: "streams", nodes: "1",
	},
	{
		name: "two threads of a process get the same task, seen only by clients",
		changes: []change{
			{"partitions/groups/streams_assign.go", "(sibling == nil || sibling == m)", "(sibling == nil || true)"},
			{"partitions/groups/streams_group.go", "taken && other != m.ID", "taken && false"},
		},
		found: []string{"task-twice"}, workloads: "streams", nodes: "1",
	},
	{
		name: "a member that was removed from a streams group can commit",
		changes: []change{{"partitions/groups/commits.go", "	m := g.Member(member)\n	if m == nil {\n",
			"	m := g.Member(member)\n	if m == nil && g.Kind == Streams {\nreturn nil\n}\n	if m == nil {\n"}},
		found: []string{"commit-unfenced"}, workloads: "streams", nodes: "1",
	},
	{
		name: "a new epoch fences the commits for tasks that a member keeps",
		changes: []change{{"partitions/groups/reconcile.go", "return m.Thread.Active.since(task)",
			"_, owned := m.Thread.Active.since(task)\nreturn m.Epoch, owned"}},
		found: []string{"commit-refused"}, workloads: "streams", nodes: "1",
	},
	{
		name: "members are not told that tasks have moved between endpoints",
		changes: []change{
			{"partitions/groups/streams_group.go", " || !m.Thread.runsSame(old)", ""},
			{"partitions/groups/streams_endpoints.go", "epoch = ^epoch", ""},
		},
		found: []string{"not-live"}, workloads: "streams", nodes: "1",
	},
}
