package simulation

// Bugs in the commit journal. `make planted` looks for them.
var plantedInJournal = []bug{
	{
		name: "acknowledge before the journal is synced",
		changes: []change{{"wal/internal/journal/writer.go",
			"if err := w.sys.SyncBytes(w.files[file]); err != nil {\n\t\treturn err\n\t}\n\tw.next.Block", "w.next.Block"}},
		found: []string{"ack-before-durable"},
		nodes: "1", disk: "real",
	},
	{
		name: "reuse journal space before the logs are synced",
		changes: []change{{"wal/internal/journal/release.go", "err := l.FlushGeneration(through)",
			"var err error\nif !j.Advance(l.Replica(), through) {\nj.Leave(l.Replica())\n}"}},
		found: []string{"entry-forgotten"},
		nodes: "1", disk: "real",
	},
	{
		name:    "any later record frees a log's earlier ones",
		changes: []change{{"wal/internal/journal/journal.go", "if hurry && sequence > m.durable {", "if hurry {"}},
		found:   []string{"entry-forgotten", "false-damage"},
		nodes:   "1", disk: "real",
	},
	{
		name:    "a round of fsyncs relies on the writeback before it",
		changes: []change{{"wal/internal/fsys/sync_rounds.go", "return t.group.rounds.sync(t.Tail.Sync)", "return nil"}},
		found:   []string{"ack-before-durable"},
		nodes:   "1", disk: "real",
	},
	{
		name: "early writeback counts as durable",
		changes: []change{{"wal/writeback.go", "if l.journal.QueueWriteback(member{l}, r) {",
			"if l.journal.QueueWriteback(member{l}, r) {\nl.durable = l.last"}},
		found: []string{"false-damage", "entry-forgotten", "ack-before-durable"},
		nodes: "1", disk: "real",
	},
	{
		name:    "a replica that catches up relies on writeback",
		changes: []change{{"wal/catch_up.go", ".clean += r.N", ".clean += r.N\nl.durable = l.last"}},
		found:   []string{"false-damage", "entry-forgotten", "ack-before-durable"},
		nodes:   "3", disk: "real",
	},
	{
		name:    "leave a writeback's error to the next fsync",
		changes: []change{{"wal/internal/device/pacer.go", "if errors.Is(err, errors.ErrUnsupported) {", "if err != nil {"}},
		found:   []string{"false-damage", "entry-forgotten", "ack-before-durable"},
		nodes:   "1", disk: "real",
	},
	{
		name: "acknowledge the commits that wait for a full journal",
		changes: []change{{"wal/internal/journal/journal.go", "if j.stall(g) {\n\t\treturn nil, false",
			"if j.stall(g) {\nj.stalled.Store(false)\nj.waiting, j.idle = j.idle, g\nreturn g, true"}},
		found: []string{"ack-before-durable"},
		nodes: "1", disk: "real",
	},
	{
		name: "a replay undoes a truncation",
		changes: []change{
			{"wal/internal/format/journal.go", "known[0].Sequence != r.Sequence", "known[0].Segment != r.Segment"},
			{"wal/internal/journal/replay.go", "todo.sequence = todo.records[0].Sequence",
				"todo.sequence = todo.records[len(todo.records)-1].Sequence"},
			{"wal/internal/journal/replay.go", "if n := len(r.records); n > 0 && r.records[0].Sequence >= current.Sequence {",
				"if err := r.writeSegment(sys, false); err != nil {\nreturn err\n}\nif n := len(r.records); n > 0 && r.records[n-1].Sequence >= current.Sequence {"},
		},
		// The old entry overwrites all or part of the new one.
		found: []string{"entry-forgotten", "false-damage"}, scenario: "truncated_then_unplugged",
	},
	{
		name:    "replay obsolete records",
		changes: []change{{"wal/internal/journal/replay.go", "n > 0 && r.records[0].Sequence >= current.Sequence", "n > 0"}},
		found:   []string{"term-forgotten", "vote-forgotten"},
		nodes:   "3", disk: "real",
	},
	{
		name: "replay what is left in reused journal space",
		changes: []change{
			{"wal/internal/format/journal.go", "g.Generation != generation ||", "g.Generation%2 != generation%2 && at > 0 ||"},
			{"wal/internal/format/journal.go", `missing != 0 && problem == ""`, "false"},
		},
		// An old record hides the one that was just acknowledged.
		found: []string{"ack-before-durable"},
		nodes: "1", disk: "real",
	},
	{
		name:    "the durable index counts what only the journal has",
		changes: []change{{"wal/commit.go", "l.journaled = journaled{", "l.durable = l.last\nl.journaled = journaled{"}},
		found:   []string{"false-damage"},
		nodes:   "1", disk: "real",
	},
	{
		name:    "a replay does not sync the segment",
		changes: []change{{"wal/internal/journal/replay.go", "return sys.SyncFile(f)", "return nil"}},
		found:   []string{"false-damage"},
		nodes:   "1", disk: "real",
	},
	{
		name:    "sync a log without its deferred frames",
		changes: []change{{"wal/log.go", "if err := l.writeDeferred(); err != nil {\n\t\treturn err\n\t}\n\tif l.durable", "if l.durable"}},
		found:   []string{"ack-before-durable", "false-damage", "entry-forgotten"},
		nodes:   "1", disk: "real",
	},
	{
		name: "defer frames that the journal has refused",
		changes: []change{
			{"wal/deferred.go", "added.AppendTo) {\n\t\treturn false", "added.AppendTo) {\nl.submit(&r, -1, done, nil)"},
			{"wal/internal/journal/journal.go", "if !j.accepting {\n\t\tif j.state.ID == 0", "if length < 0 {\nj.run(func() { c.Done(nil) })\nreturn false\n}\nif !j.accepting {\n\t\tif j.state.ID == 0"},
		},
		found: []string{"ack-before-durable", "entry-forgotten"},
		nodes: "1", disk: "real",
	},
	{
		name: "close a log with deferred frames without a replay",
		changes: []change{{"wal/log.go", "l.dropDeferred() //",
			"if l.deferred != nil {\nl.journaled = journaled{}\nl.journal.Leave(l.owner)\n}\nl.dropDeferred() //"}},
		found: []string{"entry-forgotten"},
		nodes: "1", disk: "real",
	},
	{
		name:    "read a segment without its deferred frames",
		changes: []change{{"wal/deferred.go", "if l.deferred == nil || segment !=", "if true || segment !="}},
		found:   []string{"false-damage"},
		nodes:   "1", disk: "real",
	},
	{
		name:     "cut a damaged journal silently",
		changes:  []change{{"wal/internal/journal/recovery.go", "v.damage = c.Damage", "v.damage = nil"}},
		found:    []string{"entry-forgotten", "term-forgotten", "vote-forgotten"},
		scenario: "journal_lost",
	},
}
