package simulation

// Bugs in the schema registry. `make planted` looks for them.
var plantedInSchemas = []bug{
	{
		name: "a snapshot forgets the IDs of deleted schemas",
		changes: []change{{"partitions/schemas/snapshot.go", "	m.retired.code(c)\n	return c.Written()",
			"	new(retiredIDs).code(c)\n	return c.Written()"}},
		found: []string{"schema-id-reused"}, workloads: "schemas", nodes: "1", length: "10s", faults: "crash",
	},
	{
		name: "a snapshot forgets soft deletes",
		changes: []change{{"partitions/schemas/snapshot.go", "c.Bool(&v.deleted)", "c.Bool(new(bool))"},
			{"simulation/schema_workload.go", "known && other != sum", "known && other != sum && false"}},
		found: []string{"schema-resurrected"}, workloads: "schemas", nodes: "1", length: "10s", faults: "crash",
	},
	{
		name: "a deposed leader of the registry serves reads",
		changes: []change{{"actors/partition_coordinator.go", "	case q.reads():\n",
			"	case q.reads() && c.topic != &schemaKind.coordinatorTopic:\n"}},
		found: []string{"schema-lost", "schema-resurrected"}, workloads: "schemas", nodes: "3", length: "40s",
		faults: "oversleep", seed: 1,
	},
	{
		name:    "a registration ignores its revision",
		changes: []change{{"partitions/schemas/register.go", "case c.Revision != m.revision(s):", "case false:"}},
		found:   []string{"schema-stale"}, workloads: "schemas", nodes: "1", length: "4s", faults: "none",
	},
	{
		name: "a registration overwrites a soft-deleted version",
		changes: []change{{"partitions/schemas/register.go", "	m.addVersion(v)\n	// Otherwise",
			"	if old := s.version(number - 1); old != nil && old.deleted && old.schema != stored && len(old.referrers) == 0 {\n" +
				"		m.removeVersions(s, []*version{old})\n		v.number--\n	}\n	m.addVersion(v)\n	// Otherwise"}},
		found: []string{"schema-version-reused"}, workloads: "schemas", nodes: "1", length: "4s", faults: "none",
	},
}
