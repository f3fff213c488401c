package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

var keyEntry = &Workload{
	name: "keys", subject: "reads and appends by key", oneIn: 5, stream: "keys", favors: compactionEntry,
	enable: func(w *World, _ Config) { w.options.enableKeys(w.streams.Named("key options")) },
	attach: func(w *World, h *hooks) {
		if w.options.Keys.Clients == 0 {
			return
		}
		x := newKeyWorkload(w)
		w.transactions.keys = x
		h.owners.add(topicOwner{func(name string) bool { return w.isKeyTopic(name) && !w.isTransactionTopic(name) }, &x.owned})
		h.start.add(x.start)
		h.upgraded.add(func() bool { return w.reach("topics with keys", func() bool { return x.creating == 0 }) })
		h.finish.add(x.finish)
		h.describe.add(x.describe)
		h.turned.add(func(l *recordedLog, _ replica.RaftStatus) { x.checker(l.partition) })
		h.opened.add(func(l *recordedLog) { x.countIf(MarkKeyFilesLoaded, len(l.KeyFiles().List()) > 0) })
		h.installed.add(func(l *recordedLog, _ *partitions.Checkpoint) {
			x.countIf(MarkKeyInstalled, x.checkers[l.partition] != nil)
		})
	},
}

// KeyOptions are what a seed draws for requests by key. The zero value means that there are none.
type KeyOptions struct {
	Clients int
	Keys    int // the short-lived keys that are in use at a time
	Limits  keyindex.Limits
}

// enableKeys adapts the options of a run to requests by key.
func (o *Options) enableKeys(r *rand.Rand) {
	o.Keys = KeyOptions{Clients: engine.Between(r, 3, 6), Keys: engine.Between(r, 1, 8)}
	if l := &o.Keys.Limits; engine.Chance(r, 80) {
		l.RunPairs, l.RunBytes = 1<<engine.Between(r, 3, 9), 1<<engine.Between(r, 10, 16)
		// Not both: a search for one record fails if collisions use up what it may read.
		if engine.Chance(r, 50) {
			l.HashBits = 8
		} else {
			l.ReadBytes = 1 << engine.Between(r, 13, 17)
		}
		if engine.Chance(r, 50) {
			l.RecentPairs = 16
		}
	}
	o.DiskCrash, o.DiskError = o.DiskCrash/2, o.DiskError/2 // the index's files add storage steps
	o.UpgradeEvery = min(o.UpgradeEvery, time.Second)       // the setting needs the newest level
	if engine.Chance(r, 60) {
		o.Earlier = nil
	}
}

const (
	keyTopicPrefix = "by-key-"
	// A new short-lived key comes into use every keyEvery, and the busy keys are replaced every busyKeysEvery.
	keyEvery      = 500 * time.Millisecond
	busyKeysEvery = 20 * time.Second
)

// isKeyTopic reports whether a topic belongs to the clients of keys. It may be a transaction topic too.
func (w *World) isKeyTopic(name string) bool {
	return w.options.Keys.Clients > 0 && strings.Contains(name, keyTopicPrefix)
}

// keyTopic is a topic of the workload.
type keyTopic struct {
	*Topic
	placement batch.Placement
	// switched is set if it is created without an index, which is then turned on and off. on is the last request.
	switched, on bool
	// careless is set while producers may misplace keys, before the index is first requested. misplaced counts those.
	careless  bool
	misplaced int64
}

func (t *keyTopic) partition(number int32) id.Partition {
	return id.Partition{Topic: t.ID, Number: number}
}

// keyWorkload runs the clients of two topics with an index by key. compactionChecker keeps their committed records.
type keyWorkload struct {
	world  *World
	random *rand.Rand
	admin  *Admin

	names    [2]string
	creating int
	topics   []*keyTopic
	owned    []*Topic // those that the transactional clients do not use
	checkers map[id.Partition]*oracle.Keys
	audits   []*keyAudit

	compressor batch.Compressor
}

func newKeyWorkload(w *World) *keyWorkload {
	x := &keyWorkload{world: w, random: w.streams.Named("key workload"), checkers: map[id.Partition]*oracle.Keys{}}
	x.names = [2]string{keyTopicPrefix + "steady", keyTopicPrefix + "switched"}
	if w.transactions.enabled() {
		i := x.random.IntN(len(x.names))
		x.names[i] = transactionTopicPrefix + x.names[i]
	}
	return x
}

func (x *keyWorkload) countIf(mark Mark, reached bool) {
	if reached {
		x.world.marks.count(mark)
	}
}

// after calls f after a random time of up to limit, unless the load has ended by then.
func (x *keyWorkload) after(limit time.Duration, f func()) {
	x.world.scheduler.At(x.admin.client.instance, time.Duration(x.random.Int64N(int64(limit))), func() {
		if x.world.load {
			f()
		}
	})
}

// repeat gives a client turns on random topics until the load ends.
func (x *keyWorkload) repeat(client string, within time.Duration, turn func(*keyTopic)) {
	x.after(within, func() {
		if t := x.pick(client); t != nil {
			turn(t)
		}
		x.repeat(client, within, turn)
	})
}

// pick returns a topic for a client's next turn, or nil if it has none.
func (x *keyWorkload) pick(client string) *keyTopic {
	if len(x.topics) == 0 || !x.world.plan.Turn(client) {
		return nil
	}
	return x.topics[x.random.IntN(len(x.topics))]
}

// start creates the topics once the cluster's feature level allows that, and starts the clients.
func (x *keyWorkload) start() {
	w, name := x.world, "key-admin"
	if x.admin == nil {
		x.admin = &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: x.random}
	}
	if s := w.operator.catalog(); s == nil || s.Level < catalog.SafeDefaults {
		x.after(200*time.Millisecond, x.start)
		return
	}
	x.create(x.names[0], false)
	x.create(x.names[1], true)
	x.startClients()
	x.repeat(name, 3*time.Second, x.switchIndex)
	if w.options.TrimEvery > 0 || w.long != nil {
		x.repeat("key-trimmer", min(cmp.Or(8*w.options.TrimEvery, archiveEvery), archiveEvery), x.trim)
	}
	if w.realFiles && engine.Chance(x.random, 70) {
		x.damageFiles(time.Duration(engine.Between(x.random, 300, 3000)) * time.Millisecond)
	}
	if w.long != nil {
		w.long.every(reviewEvery, func() { x.review(w.scheduler.Now() - 2*maxInFlight) })
	}
}

func (x *keyWorkload) create(name string, switched bool) {
	w := x.world
	t := &keyTopic{switched: switched, on: !switched, careless: switched && engine.Chance(x.random, 30)}
	t.placement = batch.Placement{Partitioner: batch.Java + batch.Partitioner(x.random.IntN(3)), Partitions: 1 + x.random.Int32N(3)}
	requested := w.requestedCompaction(name)
	if requested.keys = 1; !switched {
		requested.index = t.placement.Partitioner.String()
	}
	w.requested[name] = requested
	x.creating++
	x.admin.create(name, t.placement.Partitions, func(created *Topic) {
		t.Topic, x.topics, x.creating = created, append(x.topics, t), x.creating-1
		for n := range t.Partitions {
			x.checkers[t.partition(n)] = oracle.NewKeys(t.partition(n))
		}
	})
}

// switchIndex turns the index of the switched topic on, and now and then off.
func (x *keyWorkload) switchIndex(*keyTopic) {
	for _, t := range x.topics {
		if t.switched {
			x.setIndex(t, !t.on || engine.Chance(x.random, 75))
		}
	}
}

// setIndex makes one attempt to turn an index on or off.
func (x *keyWorkload) setIndex(t *keyTopic, on bool) {
	value := batch.Partitioner(0).String()
	if t.on, t.careless = on, false; on {
		value = t.placement.Partitioner.String()
	}
	req := &protocol.AlterTopicRequest{Topic: t.Name, TopicID: t.ID, Settings: map[string]string{catalog.KeyIndex: value}}
	x.admin.client.Call(req, x.world.options.Patience, func(_ protocol.Message, err error) {
		if err == nil {
			x.countIf(MarkKeyIndexRemoved, !on)
			x.world.trace.Event("catalog", "index", "%s has key.index=%s", t.Name, value)
		}
	})
}

func (x *keyWorkload) trim(t *keyTopic) {
	number, trimmer := x.random.Int32N(t.Partitions), &Trimmer{world: x.world, client: x.admin.client, random: x.random}
	if h := x.world.compaction.histories[t.partition(number)]; h != nil && !h.Unknown && h.start < h.next {
		trimmer.trim(t.Topic, number, h.start+trimmer.upTo(h.next-h.start))
	}
}

// damageFiles damages files of the indexes. No other checker learns of that, so it excuses nothing.
func (x *keyWorkload) damageFiles(within time.Duration) {
	x.after(within, func() {
		brokers := x.world.cluster.brokers
		b := brokers[x.random.IntN(len(brokers))]
		x.countIf(MarkKeyFileDamaged, !b.instance.Over() && b.drive.DamageKeyFile(x.random))
		x.damageFiles(within)
	})
}

// drawKey returns one of two busy keys, a short-lived key, or one that was in use lately.
func (x *keyWorkload) drawKey() []byte {
	now := x.world.scheduler.Now()
	n := int(now/keyEvery) + x.random.IntN(x.world.options.Keys.Keys)
	switch draw := x.random.IntN(100); {
	case draw < 30:
		return fmt.Appendf(nil, "busy-%d-%d", now/busyKeysEvery, draw%2)
	case draw < 45:
		n -= x.random.IntN(20)
	}
	return strconv.AppendInt([]byte("key-"), int64(n), 10)
}

// keyIn returns a key that belongs in a partition. That may be the empty one.
func (x *keyWorkload) keyIn(t *keyTopic, number int32) []byte {
	for range 8 {
		if key := x.drawKey(); t.placement.Partition(key) == number {
			return key
		}
	}
	return []byte{}
}

// placeKey gives a transactional client's record a key of its partition, if the topic needs that. x may be nil.
func (x *keyWorkload) placeKey(p id.Partition, v oracle.Value, r *batch.Record) {
	if x != nil && x.checkers[p] != nil {
		r.Key = x.keyIn(x.topics[slices.IndexFunc(x.topics, func(t *keyTopic) bool { return t.ID == p.Topic })], p.Number)
		x.world.keyed.add(v, r)
	}
}

// sentBeside records a batch of the transactional clients. x may be nil.
func (x *keyWorkload) sentBeside(b *sentBatch) {
	if x != nil && x.checkers[b.partition] != nil {
		x.checkers[b.partition].Sent(&oracle.KeyWrite{Values: b.values, Invoked: x.world.scheduler.Now(), IfVersion: oracle.NoVersion})
	}
}

// acknowledgedBeside records the success of such a batch. Later requests by key must wait for its transaction.
func (x *keyWorkload) acknowledgedBeside(b *sentBatch) {
	if x != nil {
		x.check(b.partition, func(k *oracle.Keys) *oracle.Violation {
			return k.Acknowledged(b.values[0], oracle.NoVersion, x.world.scheduler.Now())
		})
	}
}

// bounds returns what a partition may have lost by now.
func (x *keyWorkload) bounds(p id.Partition) oracle.KeyBounds {
	h := x.world.compaction.histories[p]
	if h == nil {
		return oracle.KeyBounds{}
	}
	return oracle.KeyBounds{Start: h.start, Compacted: h.compacted, Purged: h.point().Purged, Settled: h.point().Settled}
}

// checker returns the checker of a partition, up to date. It returns nil for another topic, or if the only replica may
// have lost its tail.
func (x *keyWorkload) checker(p id.Partition) *oracle.Keys {
	k, h := x.checkers[p], x.world.compaction.histories[p]
	switch {
	case k == nil || h == nil:
	case h.Unknown:
		return nil
	default:
		x.world.violate(k.Follow(&h.KeyedLog, h.next, x.bounds(p), x.world.scheduler.Now()))
	}
	return k
}

func (x *keyWorkload) check(p id.Partition, check func(*oracle.Keys) *oracle.Violation) {
	if k := x.checker(p); k != nil {
		x.world.violate(check(k))
	}
}

// review checks and forgets what was last used before a time.
func (x *keyWorkload) review(before time.Duration) {
	for _, t := range x.topics {
		for n := range t.Partitions {
			x.check(t.partition(n), func(k *oracle.Keys) *oracle.Violation { return k.Finish(before) })
			if x.checker(t.partition(n)) == nil {
				x.checkers[t.partition(n)] = oracle.NewKeys(t.partition(n))
			}
		}
	}
}

// excused reports whether requests to a topic may fail for good. They may depend on any of its partitions.
func (x *keyWorkload) excused(t *keyTopic) bool {
	w := x.world
	for n := range t.Partitions {
		if w.mayBeOffline(t.partition(n)) || w.damageMap.sole(t.partition(n)).Excuses() {
			return true
		}
	}
	return w.isTransactionTopic(t.Name) && w.transactions.excused()
}

// finish runs after the faults. Every key must return its whole history, and accept an append at its version.
func (x *keyWorkload) finish() bool {
	w := x.world
	w.trace.Event("run", "keys", "read every key, and append to it")
	for _, t := range x.topics {
		for n := range t.Partitions {
			c := &keyClient{keyWorkload: x, client: w.newClient(fmt.Sprintf("auditor-%s-%d", t.Name, n)), timeout: 5 * time.Second}
			for _, key := range x.checkers[t.partition(n)].Names() {
				if key != "" && t.placement.Partition([]byte(key)) == n {
					a := &keyAudit{keyClient: c, topic: t, key: []byte(key), newestFirst: engine.Chance(x.random, 50)}
					x.audits = append(x.audits, a)
					a.start()
				}
			}
		}
	}
	if w.reach("keys", func() bool { return x.unfinished() == nil }) {
		x.review(oracle.Never)
	}
	x.audits = nil
	clear(x.checkers)
	return !w.over()
}

// unfinished returns an audit that has yet to succeed, or nil.
func (x *keyWorkload) unfinished() *keyAudit {
	for len(x.audits) > 0 && x.audits[0].done {
		x.audits = x.audits[1:]
	}
	if len(x.audits) == 0 {
		return nil
	}
	return x.audits[0]
}

func (x *keyWorkload) describe() string {
	if a := x.unfinished(); a != nil {
		return fmt.Sprintf("; requests for key %q of %s do not succeed (last error: %v)", a.key, a.topic.Name, a.lastError)
	}
	return ""
}

// keyAudit reads the history of a key and appends to it, until both succeed.
type keyAudit struct {
	*keyClient
	topic       *keyTopic
	key         []byte
	newestFirst bool
	lastError   error
	done        bool
}

func (a *keyAudit) start() {
	req := a.newRead(a.topic, a.key)
	req.NewestFirst = a.newestFirst
	a.readAll(a.topic, req, oracle.NoVersion, func(resp *protocol.ReadKeyResponse, version id.Offset, err error) {
		if err != nil {
			a.ended(err)
			return
		}
		if resp.Misplaced == 0 {
			a.checkNoneMisplaced()
		}
		w := oracle.KeyWrite{IfVersion: version}
		if resp.Misplaced == 0 { // otherwise no key and no ID counts as new
			w.IfNew, w.ID = version == oracle.NoVersion, a.newID()
		}
		a.append(a.topic, a.key, w, a.ended)
	})
}

func (a *keyAudit) ended(err error) {
	if a.lastError, a.done = err, err == nil || a.excused(a.topic); a.done {
		return
	}
	if isAny(err, protocol.CodeNotIndexed) && a == a.unfinished() {
		a.setIndex(a.topic, true)
	}
	a.world.scheduler.At(a.client.instance, 500*time.Millisecond, a.start)
}

// checkNoneMisplaced checks a response that reports no misplaced keys.
func (a *keyAudit) checkNoneMisplaced() {
	for n := range a.topic.Partitions {
		h := a.world.compaction.histories[a.topic.partition(n)]
		if h == nil || h.Unknown || a.topic.misplaced == 0 {
			continue
		}
		for _, r := range h.Range(h.start, h.next) {
			if r.Removed == oracle.Never && a.topic.placement.Misplaced([]byte(r.Key), n) {
				a.world.violate(oracle.NewViolation("key-misplaced-count",
					"offset %d of %v has the misplaced key %q, but a read reports none", r.Offset, h.partition, r.Key))
			}
		}
	}
}
