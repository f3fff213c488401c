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
	{
		name:    "a renamed topic keeps its Kafka ID",
		changes: []change{{"gateway/kafka/topic_ids.go", "cluster^id.Cluster(t.NameTag)<<32", "cluster"}},
		found:   []string{"misrouted"}, workloads: "undelete", nodes: "1", length: "20s", faults: "crash",
	},
	{
		name:    "sequences from before a name's reuse identify duplicates",
		changes: []change{{"gateway/kafka/produce.go", "topic.Reused", "0"}},
		found:   []string{"misrouted"}, workloads: "undelete", nodes: "1", length: "20s", faults: "crash",
	},
	{
		name:    "a replaced topic loses its queues",
		changes: []change{{"partitions/catalog/undelete.go", "next.retire(was)", "next.remove(was)"}},
		found:   []string{"queue-returned"}, workloads: "undelete", nodes: "1", length: "20s", faults: "crash",
	},
	{
		name:    "a protected topic is replaced",
		changes: []change{{"partitions/catalog/undelete.go", ", was.CheckUnprotected()", ""}},
		found:   []string{"protection-ignored"}, workloads: "undelete", nodes: "1", length: "20s", faults: "crash",
	},
}
