package simulation

// Bugs that affect only members of consumer groups. `make planted` looks for them.
var plantedInGroups = []bug{
	{
		name: "what groups have committed is not part of a checkpoint",
		changes: []change{{"partitions/groups/snapshot.go", "all = append(all, f.groups[name])",
			"g := f.groups[name].copy()\n\t\tg.Commits = nil\n\t\tall = append(all, &g)"}},
		found:  []string{"commit-fell"},
		nodes:  "1",
		length: "60s",
	},
	{
		name:    "a consumer has to give up partitions that it never heard of",
		changes: []change{{"partitions/groups/holding.go", "granted > q.Epoch", "granted < 0"}},
		found:   []string{"partition-unread"},
		nodes:   "1",
		length:  "60s",
		faults:  "none", // after an error, a consumer lists its partitions again
	},
	{
		name:    "an omitted instance id means none",
		changes: []change{{"partitions/groups/report.go", `q.incremental && q.Instance == ""`, "false"}},
		found:   []string{"refused"},
		nodes:   "1",
	},
}
