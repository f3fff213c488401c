package simulation

// More bugs in replicas and replication, most of which need several brokers. `make planted` looks
// for them.
var plantedInReplicas = []bug{
	{
		name: "a quorum is the leader's own disk",
		changes: []change{
			{"partitions/replica/append.go", "			if w.acks == partitions.AcksLeader {", "			if w.acks == partitions.AcksLeader || r.options.Fold == nil {"},
			{"partitions/replica/append.go", "return w.acks == partitions.AcksLeader", "return w.acks == partitions.AcksLeader || r.options.Fold == nil"},
		},
		found: []string{"ack-before-durable"},
		nodes: "3",
	},
	{
		name: "retention deletes what is half as old",
		changes: []change{
			{"partitions/replica/retention.go", "clock-id.Timestamp(retention.Millis)", "clock-id.Timestamp(retention.Millis/2)"},
			{"partitions/replica/retention.go", "s.until, retention.Grace())", "s.until, retention.Grace()/2)"},
		},
		found: []string{"deleted-young"},
	},
	{
		name:    "a vote is given before it is durable",
		changes: []change{{"partitions/replica/writes.go", "elected = state.Term != r.writes.state.Term || state.Vote != r.writes.state.Vote", "elected = false"}},
		found:   []string{"two-leaders", "vote-forgotten"},
		nodes:   "3",
	},
	{
		name:    "a restart forgets the vote",
		changes: []change{{"partitions/replica/raft_storage.go", "Vote: new(uint64(s.state.Vote))", "Vote: new(uint64(0))"}},
		found:   []string{"voted-twice"},
		nodes:   "3",
	},
	{
		name: "a commit index is stored one too high",
		changes: []change{
			{"simulation/internal/disk/twin_open.go", "state.Commit = min(last, max(state.Commit, index))", "state.Commit = max(state.Commit, index)"},
			{"simulation/internal/disk/twin.go", "return wal.Slot{Replica: t.owner, HardState: t.state,",
				"return wal.Slot{Replica: t.owner, HardState: partitions.HardState{Term: t.state.Term, Vote: t.state.Vote, Commit: t.state.Commit + 1},"},
		},
		found: []string{"commit-beyond-log", "false-damage"},
		nodes: "3",
	},
	{
		name: "a producer that is not known is believed, and a checkpoint forgets them",
		changes: []change{
			{"partitions/replica/apply.go", "	a.producers.restore(c.Producers)\n", ""},
			{"partitions/replica/apply.go", "	a.producers.restoreTimes(c)\n", ""},
			{"partitions/replica/producers.go", "	case s == nil && h.FirstSequence == 0:", "	case s == nil:"},
		},
		found: []string{"sequence-twice"},
		nodes: "3",
	},
	{
		name:    "a replica that has forgotten begins again under its id",
		changes: []change{{"simulation/internal/disk/disk.go", "	if err != nil {\n		if errors.Is(err, partitions.ErrDamaged) {\n			d.checks.Damaged", "\tif err == nil && t.recovered.Damage != nil && t.recovered.Damage.Kind == partitions.DamageAmnesia {\n\t\tfor _, name := range d.device.volume.List(t.directory) {\n\t\t\t_ = d.device.unlink(t.file(name))\n\t\t}\n\t\tt = d.twin(p, r)\n\t\tif err = t.create(nil, partitions.HardState{}); err == nil {\n\t\t\terr = t.open(&knowledge{})\n\t\t}\n\t}\n\tif err != nil {\n\t\tif errors.Is(err, partitions.ErrDamaged) {\n\t\t\td.checks.Damaged"}},
		found:   []string{"term-forgotten"},
		nodes:   "3",
	},
	{
		name:    "the catalog forgets which replica ids it gave",
		changes: []change{{"partitions/catalog/snapshot.go", "	s.NextReplica = id.Replica(r.uvarint())", "	r.uvarint()"}},
		found:   []string{"replica-id-reused"},
		nodes:   "3",
	},
	{
		name: "producer ids are given by each leader of the catalog",
		changes: []change{
			{"partitions/catalog/commands.go", "	next.NextProducer += id.Producer(c.Count)", "	next.NextProducer++"},
			{"actors/catalog_producers.go", "& producerSaltMask", "& 0"},
		},
		found: []string{"producer-id-reused"},
		nodes: "3",
	},
	{
		name: "what is proposed counts as committed",
		changes: []change{
			{"partitions/replica/fetch.go", "if f.Offset < r.readEnd(f.Isolation) {\n		r.read(f)", "if f.Offset < r.leading.next {\n		r.read(f)"},
			{"partitions/replica/fetch.go", "r.log.tail.batches(f.Offset, until, f.MaxBytes)", "r.log.tail.batches(f.Offset, r.leading.next, f.MaxBytes)"},
			{"partitions/replica/fetch.go", "\ta.Batches, a.Follower =", "\ta.HighWatermark = max(r.applied.next, r.leading.next)\n\ta.Batches, a.Follower ="},
		},
		found: []string{"watermark-fell", "inconsistent-offsets"},
		nodes: "3",
	},
	{
		name: "a leader serves before its term's first entry",
		changes: []change{{"partitions/replica/writes.go", "		r.counts.Elections++", `		r.counts.Elections++
		r.ready = true
		r.leading = leading{next: r.applied.next, clock: r.applied.clock, producers: map[id.Producer]*inFlight{}}`}},
		found: []string{"watermark-fell", "dense-offsets", "replica: offsets must be consecutive", "replica: the next offset must equal the end offset of the last proposal"},
		nodes: "3",
	},
	{
		name:    "what a deposed leader proposed is told as not done",
		changes: []change{{"partitions/replica/append.go", "partitions.ErrOutcomeUnknown), nil)", "partitions.ErrNotReady), nil)"}},
		found:   []string{"aborted-read"},
		nodes:   "3",
	},
	{
		name:    "a peer gives back other entries",
		changes: []change{{"actors/partition_repair.go", "entries, err = j.Log.Entries(q.lo, min(q.hi, known+1), maxEntriesBytes)", "entries, err = j.Log.Entries(q.lo, min(q.hi, known+1), maxEntriesBytes)\n\t\tfor i := range entries {\n\t\t\tentries[i].Type = partitions.EntryEmpty\n\t\t\tentries[i].Payload = nil\n\t\t}"}},
		found:   []string{"log-matching"},
		nodes:   "3",
		length:  "60s",
	},
	{
		name:    "wal does not sync a directory in which a segment began",
		changes: []change{{"wal/log.go", "if err := l.sys.SyncDirectory(l.directory); err != nil {", "if err := error(nil); err != nil {"}},
		found:   []string{"ack-before-durable", "not-live"},
		disk:    "real",
	},
	{
		name: "an answer of a deposed leader is believed",
		changes: []change{
			{"actors/peer_responses.go", "q.respond(h.leaders.route(h.partition).fetched(a))", "q.respond(a)"},
			{"actors/request_call.go", "q.respond(q.kind.rejectStale(h.leaders.route(h.partition), resp))", "q.respond(resp)"},
		},
		found:  []string{"stale-leader"},
		nodes:  "5",
		length: "120s",
	},
	{
		name: "a leader that was deposed goes on answering",
		changes: []change{{"partitions/replica/fetch.go", "} else if err = r.host.serving(); err == nil && (",
			"} else if r.failure != nil || *r.role != partitions.RoleFollower || r.applied.index == 0 {\n\t\terr = r.host.serving()\n\t}\n" +
				"\tif err == nil && !f.Follower && ("}},
		found: []string{"stale-leader", "watermark-fell"},
		nodes: "3",
	},
	{
		name: "where a partition ends is answered without a quorum",
		changes: []change{{"partitions/replica/offsets.go", `		r.latest = append(r.latest, latest{list: l})
		r.requestConfirmation(l.Request)
		r.host.drain()`, "\t\tr.respondOffsets(l, r.applied.next, nil)\n\t\t_ = binary.LittleEndian"}},
		found: []string{"watermark-fell", "not-linearizable"},
		nodes: "5",
	},
	{
		name:    "a snapshot is sent without producers",
		changes: []change{{"partitions/replica/peers.go", "	c, to := *r.trimmer.snapshotBase(), id.Replica(m.GetTo())", "	c, to := *r.trimmer.snapshotBase(), id.Replica(m.GetTo())\n	c.Producers, c.ProducerTimes = nil, nil"}},
		found:   []string{"sequence-twice", "duplicate", "sequence-forgotten", "producer-forgotten"},
		nodes:   "3",
	},
	{
		name:    "a snapshot is installed without producers",
		changes: []change{{"partitions/replica/peers.go", "	r.applied.restore(c)\n", "	r.applied.restore(c)\n	r.applied.producers.restore(nil)\n"}},
		found:   []string{"sequence-twice", "duplicate", "sequence-forgotten", "producer-forgotten"},
		nodes:   "3",
	},
	{
		name:    "new bounds are published without waking their observers",
		changes: []change{{"actors/router_watch.go", "	a.route.watches.notify()\n", ""}},
		found:   []string{"wake-lost", "watermark-fell"},
		nodes:   "1", length: "5s", faults: "none",
	},
	{
		name:    "the answer of a long poll does not wake its partition",
		changes: []change{{"gateway/exchange/fetch_remote.go", "	e.wake()\n", ""}},
		found:   []string{"wake-lost"},
		nodes:   "3", faults: "none",
	},
	{
		name:    "an empty response does not wait for remote leaders to confirm it",
		changes: []change{{"gateway/exchange/fetch.go", "			f.queueUnconfirmed()\n", ""}},
		found:   []string{"watermark-fell"},
		nodes:   "3",
	},
	{
		name: "waits are measured by the wall clock, whose highest time counts",
		changes: []change{
			{"simulation/clock.go", "	now.Time += id.Timestamp(c.drift.ahead / time.Millisecond)\n",
				"	now.Time += id.Timestamp(c.drift.ahead / time.Millisecond)\n	now.Elapsed += c.drift.ahead\n"},
			{"gateway/exchange/fetch.go", "	f.stage = fetchWaiting\n", `	f.stage = fetchWaiting
	highest := &f.parking.shared.throttled
	highest.Store(max(highest.Load(), uint32(f.set.broker.Now().Elapsed/time.Millisecond)))
	if f.Until <= time.Duration(highest.Load())*time.Millisecond {
		f.Until = 0
	}
`},
			{"partitions/replica/replica.go", "	r.reads.endWaits(now)\n", "	r.clock.since = max(r.clock.since, now)\n	r.reads.endWaits(r.clock.since)\n"},
			{"partitions/replica/fetch.go", "\tif f.Until <= now {\n\t\tr.respondFetch(f, nil, nil)\n\t\treturn\n\t}\n\tif len",
				"\tclock := &r.host.(*Replica).clock\n\tclock.since = max(clock.since, now)\n" +
					"\tif f.Until <= clock.since {\n\t\tr.respondFetch(f, nil, nil)\n\t\treturn\n\t}\n\tif len"},
		},
		found: []string{"consumer-hurried"},
	},
	{
		name:    "LogAppendTime never falls",
		changes: []change{{"partitions/replica/append.go", "batch.StampAppendTime(stored, now.Time)", "batch.StampAppendTime(stored, max(r.leading.clock, now.Time))"}},
		found:   []string{"time-astray"},
	},
}
