package simulation

// Bugs in tiered storage. `make planted` looks for them.
var plantedInTiering = []bug{
	{
		name: "a leader trims records before their upload is committed",
		changes: []change{{"partitions/replica/trim.go", "trim.End = max(trim.required, trim.tier.End)",
			"trim.End = max(trim.required, trim.tier.End, t.tiering.leader.last.until)"}},
		found: []string{"trimmed-untiered"}, workloads: "tiering",
	},
	{
		name:    "a base checkpoint lacks the tier state that allowed the trim",
		changes: []change{{"partitions/replica/trim_base.go", "c.Tier.Newer(t.tier)", "c.Tier"}},
		found:   []string{"tier-forgotten"}, workloads: "tiering",
	},
	{
		name: "a key lacks the term",
		changes: []change{
			{"partitions/tier/name.go", "fmt.Sprintf(nameFormat, n.Term, n.Attempt)", "fmt.Sprintf(nameFormat, 0, n.Attempt)"},
			// Otherwise the first sweep misses the manifest, before two terms can collide.
			{"actors/internal/tiering/sweep.go", "	t.sweeping, t.upload = true, false\n", "	if t.r != nil {\nt.endSweep(nil, 0, false)\nreturn\n}\n"},
		},
		found: []string{"key-reused"}, workloads: "tiering",
	},
	{
		name: "a failed upload's key is used again",
		changes: []change{{"partitions/replica/tiering.go", "	t.leader.attempts++\n",
			"	t.leader.attempts = t.applied.tier.Name.Attempt%1e9 + 1\n"}},
		found: []string{"key-reused"}, workloads: "tiering",
	},
	{
		name:    "a failed upload is committed",
		changes: []change{{"actors/internal/tiering/update.go", "	case err != nil:\n		t.fail(err)", "	case err != nil && t.putSince == 0:\n		t.fail(err)"}},
		found:   []string{"tiered-missing"}, workloads: "tiering",
	},
	{
		name: "a deposed leader sweeps its successor's objects",
		changes: []change{
			{"actors/internal/tiering/sweep.go", "t.confirmLeader(t.checkNewer)",
				"t.loadManifest(func() { t.checkSurplus(l.Surplus(t.manifest)) })"},
			{"actors/internal/tiering/update.go", "case !t.r.leadsIn(t.term):", "case !t.sweeping && !t.r.leadsIn(t.term):"},
			{"actors/internal/tiering/sweep.go", " && t.r.tiering().Unused(t.tenure.Owner).After(n)", ""},
		},
		found: []string{"tiered-deleted", "tiered-missing"}, workloads: "tiering", nodes: "3",
		faults: "store-hang,cut-leader,oversleep,clog-leader,move", // a listing must outlast an election
	},
	{
		name:    "a sweep misses segments",
		changes: []change{{"actors/internal/tiering/sweep.go", "t.checkSurplus(surplus)", "t.checkSurplus(surplus[:0])"}},
		found:   []string{"not-live"}, workloads: "tiering", nodes: "1",
	},
	{
		name:    "aborted records are uploaded",
		changes: []change{{"partitions/replica/tier_upload.go", "MaxBytes: u.stepBytes, aborted: u.aborted}", "MaxBytes: u.stepBytes}"}},
		found:   []string{"tiered-content"}, workloads: "tiering transactions", nodes: "1",
	},
	{
		name: "a failed download counts as damage",
		changes: []change{{"actors/internal/tiering/read.go", `fmt.Errorf("%w: %v", partitions.ErrObjectStore, err)`,
			`fmt.Errorf("%w: %v", partitions.ErrDamaged, err)`}},
		found: []string{"false-damage"}, workloads: "tiering",
	},
	{
		name: "a failed download resets the consumer's offset",
		changes: []change{{"actors/internal/tiering/read.go", `fmt.Errorf("%w: %v", partitions.ErrObjectStore, err)`,
			`fmt.Errorf("%w: %v", partitions.ErrOffsetOutOfRange, err)`}},
		found: []string{"tiered-out-of-range"}, workloads: "tiering",
	},
	{
		name:    "a read has no reference to the chunk that it waited for",
		changes: []change{{"actors/internal/tiering/read.go", "part.Retain()", ""}},
		found:   []string{"panic"}, workloads: "tiering",
	},
}
