package simulation

// Bugs that need several brokers. planted_replicas_test.go has more, which only `make planted`
// looks for.
var plantedAmongSeveral = []bug{
	{
		name: "the default replication factor counts only live brokers",
		changes: []change{{"actors/planner/place_topic.go", "\treplicas, err := in.State.ReplicationFactor(replicas)\n",
			"\tif replicas == 0 {\n\t\treplicas = catalog.ReplicasUnset(countNotDraining(in.sites(in.alive)))\n\t}\n" +
				"\tvar err error\n\treplicas, err = in.State.ReplicationFactor(replicas)\n"}},
		found: []string{"too-few-replicas"},
		nodes: "3",
	},
	{
		name: "a vote that is not synced",
		changes: []change{{"simulation/internal/disk/twin.go", "case kept.Term != s.HardState.Term || kept.Vote != s.HardState.Vote:\n\t\terr = t.keep(s)",
			"case kept.Term != s.HardState.Term || kept.Vote != s.HardState.Vote:\n\t\terr = t.scratch(s)"}},
		found: []string{"vote-forgotten", "term-forgotten"},
		nodes: "3",
	},
	{
		name:    "a change of the voters forgotten",
		changes: []change{{"partitions/replica/configuration.go", "proven, changed = max(proven, changed), e.Index", "proven, changed = max(proven, 0*changed), e.Index"}},
		found:   []string{"two-leaders", "leader-completeness", "applied-differs", "not-live"},
		nodes:   "3",
		length:  "40s",
	},
	{
		name: "followers acknowledge before they have synced",
		changes: []change{{"partitions/replica/writes.go", "\tr.submit(w, p)\n}\n\n// noteState",
			"\tearly := p.responses\n\tp.responses = nil\n\tr.submit(w, p)\n\tfor _, m := range early {\n\t\tr.deliver(m)\n\t}\n}\n\n// noteState"}},
		found: []string{"ack-before-durable", "vote-forgotten", "term-forgotten", "leader-completeness", "entries-lost"},
		nodes: "3",
	},
	{
		name: "a vote for whoever asks",
		changes: []change{{"partitions/replica/peers.go", "func() error { return r.node.Step(r.voteAfterRemoval(m).raft) }", "func() error {\n" +
			"\t\tif k := m.Kind(); k == KindVote || k == KindPreVote {\n\t\t\tnewest := uint64(1 << 40)\n\t\t\tm.raft.LogTerm, m.raft.Index = &newest, &newest\n\t\t}\n" +
			"\t\treturn r.node.Step(m.raft)\n\t}"}},
		found: []string{"leader-completeness", "applied-differs"},
		nodes: "3",
	},
	{
		name:    "producers are not part of a checkpoint",
		changes: []change{{"partitions/replica/apply.go", "\ta.producers.restore(c.Producers)\n\ta.producers.restoreTimes(c)\n", ""}},
		found:   []string{"sequence-twice", "sequence-forgotten", "duplicate", "replica: a producer's sequences must be consecutive"},
		nodes:   "3",
	},
	{
		name: "a forward whose answer is lost told as not done",
		changes: []change{{"actors/request_table.go", "func lostError(q request, why error) error {", `func lostError(q request, why error) error {
	if _, ok := q.(*produceRequest); ok {
		return fmt.Errorf("%w: %v", partitions.ErrNotReady, why)
	}`}},
		found: []string{"aborted-read", "duplicate"},
		nodes: "3",
	},
	{
		name:    "a watermark one too high",
		changes: []change{{"partitions/replica/fetch.go", "\ta.Batches, a.Follower =", "\ta.HighWatermark++\n\ta.Batches, a.Follower ="}},
		found:   []string{"watermark-fell", "uncommitted-read"},
		nodes:   "3",
	},
	{
		name: "a feature level that rises although a broker does not know it",
		changes: []change{
			{"actors/planner/level.go", "case m.Alive && max(m.Level, catalog.FirstLevel) < l:", "case false:"},
			{"actors/planner/level.go", "case in.available(n) && highestLevel(m, in.State.Level) < l:", "case false:"},
		},
		found: []string{"newer-met"},
		nodes: "3",
	},
	{
		name: "a broker serves from an old catalog",
		changes: []change{
			{"actors/catalog_min_level.go", "if state.Level >= catalog.MinLevel {", "if true {"},
			{"actors/catalog_replicas.go", "s == nil || s.Level < catalog.MinLevel ||", "s == nil ||"},
		},
		found: []string{"below-min-level"},
		nodes: "3", length: "1ms",
	},
	{
		name: "the raise of an old catalog waits for a lost broker",
		changes: []change{{"actors/catalog_min_level.go", "len(blockers) > 0 {", `len(blockers) > 0 || func() (down bool) {
		for n := range state.Nodes {
			m, _ := view.Member(n)
			down = down || !m.Alive
		}
		return down
	}() {`}},
		found: []string{"not-live"},
		nodes: "3", length: "1ms",
	},
	{
		name:    "a pace of catching up that is never renewed",
		changes: []change{{"actors/internal/catchup/quota.go", "p.left.Store(left)", "p.left.Store(min(left, 0))"}},
		found:   []string{"not-live"},
		nodes:   "3",
	},
}
