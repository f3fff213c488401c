package simulation

// Bugs in reads and appends by key. `make planted` looks for them.
var plantedInKeys = []bug{
	{
		name: "an append by key overlooks uncommitted proposals",
		changes: []change{
			{"actors/internal/keys/appends.go", "base, _, _ := batch.Offsets(batches[i])\n",
				"base, next, _ := batch.Offsets(batches[i])\nif base >= reads.Bounds().HighWatermark {\nleft -= s.recent.Add(batch.Hole(base, next), base)\ncontinue\n}\n"},
			{"actors/internal/keys/appends.go", "s.recent.Add(c.Batch, base)", "s.recent.Add(batch.Hole(base, replica.Reads().ProposedEnd()), base)"},
		},
		found: []string{"key-condition-ignored", "key-id-twice"}, workloads: "keys", nodes: "1", length: "4s", faults: "none",
	},
	{
		name:    "an append by key passes from below the recent records",
		changes: []change{{"partitions/keyindex/recent.go", "if position < r.floor {", "if false {"}},
		found:   []string{"key-condition-ignored", "key-id-twice"}, workloads: "keys", nodes: "1", length: "8s", faults: "slow-disk",
		seed: 31,
	},
	{
		name:    "a deposed leader reports a conflict",
		changes: []change{{"actors/internal/keys/server.go", "case c.resp.Duplicate ||", "case c.resp.Duplicate || c.resp.Conflict ||"}},
		found:   []string{"key-not-linearizable"}, workloads: "keys", nodes: "3", length: "20s", faults: "oversleep,cut-leader",
		seed: 2,
	},
	{
		name:    "a read by key ignores a pass that has finished meanwhile",
		changes: []change{{"partitions/keyindex/reader.go", "if r.source.Compacted() != r.log.Compacted {", "if false {"}},
		found:   []string{"key-history", "key-false-conflict"}, workloads: "keys compaction", nodes: "1", length: "20s", faults: "slow-disk",
		seed: 11,
	},
	{
		name:    "a request by key misses what only followers have applied",
		changes: []change{{"actors/internal/keys/server.go", "c.commit = commit //", "_ = commit //"}},
		found:   []string{"key-not-linearizable"}, workloads: "keys", nodes: "3", length: "8s", faults: "slow-disk",
	},
	{
		name:    "a read by key sees a part of a batch",
		changes: []change{{"actors/internal/keys/indexer.go", "case end >= x.log.Next:", "case true:"}},
		found:   []string{"key-history", "key-false-conflict"}, workloads: "keys", nodes: "1", length: "8s", faults: "slow-disk",
		seed: 19,
	},
}
