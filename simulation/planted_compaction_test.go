package simulation

// Bugs in log compaction. `make planted` looks for them. Most need no fault, so their runs are short.
//
// No bug installs a stale pass, because no single change can cause that. Only a pull replaces the
// manifest of a running replica besides its own jobs, and a pull starts after the running job has
// ended (TestPullWaitsForTheRunningPass in actors). Independently, wal rejects a result that was
// computed from another manifest (TestStalePassIsNotInstalled).
var plantedInCompaction = []bug{
	{
		name:    "the log is trimmed to the compaction point",
		changes: []change{{"partitions/replica/trim.go", "required: t.compactor.manifest.Through", "required: t.applied.compaction.Through"}},
		found:   []string{"trimmed-uncompacted"}, workloads: "compaction", nodes: "1", length: "4s", faults: "none",
	},
	{
		name: "the manifest is renamed before the names of its segments are durable",
		changes: []change{{"wal/compacted.go", "	err := l.sys.SyncDirectory(l.directory)\n	if err == nil {\n		err = l.sys.Rename(",
			"	var err error\n	if err == nil {\n		err = l.sys.Rename("}},
		found: []string{"manifest-not-durable"}, workloads: "compaction", nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "a compacted segment is not fsynced",
		changes: []change{{"wal/compacted_temp.go", "if t.sync(); t.failed == nil {", "if t.failed == nil {"}},
		found:   []string{"manifest-not-durable"}, workloads: "compaction", nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "the manifest switch lacks its last fsync",
		changes: []change{{"wal/compacted.go", "		err = l.sys.SyncDirectory(l.directory)\n", ""}},
		found:   []string{"manifest-not-durable"}, workloads: "compaction", nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "a snapshot is installed before its segments are pulled",
		changes: []change{{"partitions/replica/compactor.go", "if m.Kind() != KindSnapshot {", "if true {"}},
		found:   []string{"trimmed-uncompacted"}, scenario: "compacted_follower_away",
	},
	{
		name: "old segments stay when a peer's are adopted",
		changes: []change{{"actors/partition_transfer.go", "		return store.Install(store.Manifest(), &own)",
			`		if old := store.Manifest(); len(old.Segments) > 0 {
			own.Segments = append(old.Segments[:len(old.Segments):len(old.Segments)], m.Segments[min(m.Find(old.Through)+1, len(m.Segments)):]...)
		}
		return store.Install(store.Manifest(), &own)`}},
		found: []string{"compacted-content"}, scenario: "compacted_follower_away",
	},
	{
		name: "a leader ignores Settled",
		changes: []change{{"partitions/replica/compaction_leader.go", "return max(c.manifest.Through, c.applied.logStart) < c.applied.compaction.Settled",
			"return false"}},
		found: []string{"superseded-read"}, scenario: "compacted_leader_behind",
	},
	{
		name:    "the tail cache is read below the compacted end",
		changes: []change{{"partitions/replica/fetch.go", "if f.Offset < r.host.segmentsEnd() {", "if false {"}},
		found:   []string{"superseded-read"}, workloads: "compaction", nodes: "1", length: "6s", faults: "none",
	},
	{
		name:    "records without a key supersede each other",
		changes: []change{{"partitions/compaction/pass.go", "if r.Key == nil {", "if false {"}},
		found:   []string{"compacted-content"}, workloads: "compaction", nodes: "1", length: "4s", faults: "none",
	},
	{
		name:    "a pass purges tombstones that the leader has not released",
		changes: []change{{"partitions/compaction/pass.go", "r.Offset < p.result.Purged", "r.Offset < p.result.Through"}},
		found:   []string{"compacted-content"}, workloads: "compaction", nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "a leader purges tombstones early",
		changes: []change{{"partitions/compaction_point.go", "int64(now-m.Time) >= retention", "int64(now-m.Time) >= retention/4"}},
		found:   []string{"purged-early"}, workloads: "compaction", nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "min.compaction.lag.ms is ignored",
		changes: []change{{"partitions/replica/compaction_plan.go", "case age < p.Settings.MinLag ||", "case false ||"}},
		found:   []string{"compacted-young"}, workloads: "compaction", nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "the heir of a recovery gets no compacted segments",
		changes: []change{{"actors/partition_inherit.go", "if err := i.copyCompacted(from); err != nil {", "if err := error(nil); err != nil {"}},
		// The new replica's base checkpoint requires them, so it is quarantined instead of serving
		// a partial log.
		found: []string{"false-damage"}, scenario: "compacted_recovered",
	},
	{
		name: "the upgrade converts the legacy policy",
		changes: []change{{"partitions/catalog/compaction.go", "!t.LegacyPolicy && strings.Contains(policy, policyCompact)",
			"(t.LegacyPolicy || strings.Contains(policy, policyCompact))"}},
		found: []string{"compacted-unasked", "refused"}, workloads: "compaction", nodes: "3", length: "1ms", faults: "none",
	},
	{
		name:    "a leader compacts by outdated settings",
		changes: []change{{"actors/internal/compacting/leader.go", "case err == nil && plan.Proposes():", "case false:"}},
		found:   []string{"compacted-unasked"}, scenario: "compacted_policy_off",
	},
}
