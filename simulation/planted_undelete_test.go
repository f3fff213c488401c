package simulation

// Bugs in the handling of deleted topics. `make planted` looks for them.
var plantedInUndeletion = []bug{
	{
		name:    "a deleted topic with records counts as empty",
		changes: []change{{"actors/catalog_deleted.go", "case a.LogStart < a.HighWatermark:", "case false:"}},
		found:   []string{"purged-early"}, workloads: "undelete", nodes: "1", length: "20s", faults: "crash",
	},
	{
		name:    "groups forget the offsets of a topic that can be undeleted",
		changes: []change{{"partitions/groups/expiry.go", "c.topics.StoredTopic(t)", "c.topics.Topics.At(t)"}},
		found:   []string{"commit-fell"}, workloads: "undelete", nodes: "1", length: "20s", faults: "crash",
	},
}
