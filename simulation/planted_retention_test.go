package simulation

// Bugs that delete records or state which retention should keep, or keep what it has deleted.
// `make planted` looks for them.
var plantedInRetention = []bug{
	{
		name: "retention.ms=-1 becomes a limit under compact,delete",
		changes: []change{{"gateway/kafka/alter_configs.go", "	if t.LegacyPolicy &&",
			`	if command.Set["cleanup.policy"] == "compact,delete" && command.Set["retention.ms"] == "-1" {
		command.Set["retention.ms"] = "500"
	}
	if t.LegacyPolicy &&`}},
		found: []string{"deleted-unasked"}, workloads: "compaction", nodes: "1", length: "1s", faults: "none",
	},
	{
		name:    "retention applies under compact alone",
		changes: []change{{"partitions/catalog/effective.go", "strings.Contains(t.value(CleanupPolicy), policyDelete)", `strings.Contains("", "")`}},
		found:   []string{"deleted-unasked"}, workloads: "compaction", nodes: "1", length: "4s", faults: "none",
	},
	{
		name:    "retention.bytes is a maximum",
		changes: []change{{"partitions/replica/tier_log.go", "log.StartKeeping(s.retention.Bytes)", "log.StartKeeping(s.retention.Bytes / 2)"}},
		found:   []string{"deleted-too-much", "deleted-young"},
	},
	{
		name:    "a kept state lacks the clock",
		changes: []change{{"partitions/replica/summary.go", "		s.debt = stateSpacing", "		summary.State.Clock = 0\n		s.debt = stateSpacing"}},
		found:   []string{"replica: a kept state must equal the replayed state"}, nodes: "1", faults: "none",
	},
	{
		name:    "a kept state in a file lacks the voters",
		changes: []change{{"partitions/replica/summary.go", "		s.debt = stateSpacing", "		summary.State.Configuration.Voters = nil\n		s.debt = stateSpacing"}},
		found:   []string{"replica: a kept state must equal the replayed state"}, disk: "real", nodes: "1", faults: "none",
	},
	{
		name:    "records expire without a grace period",
		changes: []change{{"partitions/replica/retention.go", "s.until, retention.Grace())", "s.until, 0)"}},
		found:   []string{"deleted-unread"},
	},
	{
		name:    "inherited retention keeps only the backlog",
		changes: []change{{"partitions/queues/held_before.go", "return rest.Held()", "return rest.Next"}},
		found:   []string{"job-expired"}, workloads: "queues", nodes: "1", length: "10s", faults: "none",
	},
	{
		name:    "erasure skips the last segment",
		changes: []change{{"partitions/replica/trim_erasure.go", "if !t.roll {", "if true {"}},
		found:   []string{"not-erased"}, nodes: "1", disk: "real",
	},
	{
		name:    "erasure skips the journal",
		changes: []change{{"wal/internal/journal/release.go", "j.startErasing()", ""}},
		found:   []string{"not-erased"}, nodes: "1", disk: "real",
	},
	{
		name:    "erasure does not wait for the journal's release",
		changes: []change{{"wal/internal/journal/erase.go", "x.generation < needed &&", ""}},
		found:   []string{"ack-before-durable", "entry-forgotten", "false-damage"}, nodes: "1", disk: "real",
	},
	{
		name:    "a quarantined replica with peers serves clients",
		changes: []change{{"actors/partition_requests.go", "if len(p.others()) > 0 &&", "if false &&"}},
		found:   []string{"deleted-served"}, scenario: "trim_missed_by_damaged",
	},
}
