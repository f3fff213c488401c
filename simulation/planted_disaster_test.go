package simulation

var plantedInDisasters = []bug{
	{
		name:    "status omits partitions without a leader",
		changes: []change{{"actors/node.go", `none := n.leaderless(); none != ""`, `none := n.leaderless(); false`}},
		found:   []string{"not-live"},
		nodes:   "3", length: "1ms", faults: "disaster,dark",
	},
	{
		name:    "status omits a full disk",
		changes: []change{{"actors/node.go", `full := n.Full(); full != ""`, `full := n.Full(); false`}},
		found:   []string{"not-live"},
		nodes:   "3", length: "1ms", faults: "disaster,disk-full",
	},
	{
		name: "a single broker does not say why it cannot start",
		changes: []change{{"actors/catalog.go",
			`fmt.Errorf("%w: catalog partition: %s", partitions.ErrUnavailable, c.own.readProblem())`, "partitions.ErrUnavailable"}},
		found: []string{"not-live"},
		nodes: "1", length: "1ms", faults: "disaster,cut-file",
	},
	{
		name:    "status omits the damage on a single broker",
		changes: []change{{"actors/node.go", "all, n.damageProblems(), ", "all, "}},
		found:   []string{"not-live"},
		nodes:   "1", length: "1ms", faults: "disaster,cut-file",
	},
	{
		name: "a quarantined replica hides its damage from a fetch",
		changes: []change{
			{"partitions/replica/quarantine.go", "q.bounds.FetchAnswer(f.Request, q.Err())", "q.bounds.FetchAnswer(f.Request, nil)"},
		},
		found: []string{"lost-write"},
		nodes: "3", length: "1ms", faults: "disaster,cut-file",
	},
}
