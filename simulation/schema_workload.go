package simulation

import (
	"cmp"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/schemas"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/schemacheck"
	"troupe/simulation/oracle"
)

// SchemaMode selects the seeds that use the schema registry.
type SchemaMode string

// The modes. The zero value lets each seed choose.
const (
	SchemasAuto   SchemaMode = ""
	SchemasAlways SchemaMode = "always"
	SchemasNever  SchemaMode = "never"
)

var schemaEntry = &Workload{
	name: "schemas", subject: "the schema registry", oneIn: 5, stream: "schema registry",
	fields: func(c *Config, r *Report) (_, _ *string) { return (*string)(&c.Schemas), (*string)(&r.Schemas) },
	count:  func(s *Set, o *Options) (*int, bool) { return &s.WithSchemas, o.Schemas.Clients > 0 },
	enable: func(w *World, _ Config) { w.options.enableSchemas(w.streams.Named("schema options")) },
	attach: func(w *World, h *hooks) {
		w.schemas = newSchemaWorkload(w)
		h.start.add(w.schemas.start)
		h.finish.add(w.schemas.finish)
		h.turned.add(func(l *recordedLog, s replica.RaftStatus) { w.schemas.checkReplica(l, s.Applied) })
		h.opened.add(func(l *recordedLog) {
			w.schemas.countSnapshot(MarkSchemaRestored, l.partition, cmp.Or(l.Recovered().Newest, l.Recovered().Base))
		})
		h.installed.add(func(l *recordedLog, s *partitions.Checkpoint) {
			w.schemas.countSnapshot(MarkSchemaInstalled, l.partition, s)
		})
	},
}

// SchemaOptions are what a seed draws for the schema registry. The zero value means that it is not used.
type SchemaOptions struct {
	Clients  int
	LogBytes int // the retention.bytes of the registry's topic
}

// enableSchemas adapts the options of a run to the schema registry.
func (o *Options) enableSchemas(r *rand.Rand) {
	o.Schemas = SchemaOptions{Clients: engine.Between(r, 4, 8), LogBytes: 1 << engine.Between(r, 9, 12)}
	// The registry's log must be trimmed often, so that restarts and lagging replicas need snapshots.
	o.SegmentBytes, o.Checkpoint = min(o.SegmentBytes, 8<<10), min(o.Checkpoint, 16<<10)
	o.UpgradeEvery = min(o.UpgradeEvery, time.Second) // most of the run is at the newest level
	if engine.Chance(r, 50) {
		o.Earlier = nil
	}
}

// registryPartition is the only partition of the schema registry.
var registryPartition = id.Partition{Topic: schemas.TopicID}

// schemaWorkload holds what the registry's clients share.
type schemaWorkload struct {
	world   *World
	random  *rand.Rand
	scope   *engine.Life // never ends: clients do not crash
	history *schemacheck.History

	operations int
	invented   int                         // schemas
	recent     []schemas.Schema            // the latest of them
	views      map[string]schemas.Response // the latest response to GetSubject, by subject
	highestID  schemas.ID                  // that any client has seen
	purged     []schemas.ID                // of the versions that were deleted permanently

	states map[id.Index]uint32 // the checksum of the state after each entry

	retirement subjectRetirement
}

func newSchemaWorkload(w *World) *schemaWorkload {
	x := &schemaWorkload{
		world: w, random: w.streams.Named("schema workload"), scope: &engine.Life{},
		views: map[string]schemas.Response{}, states: map[id.Index]uint32{},
	}
	x.history = schemacheck.New(func(v *oracle.Violation) {
		if !x.excused() {
			w.violate(v)
		}
	})
	return x
}

// excused reports whether the registry's only replica was damaged, and so may have lost its tail.
func (x *schemaWorkload) excused() bool { return x.world.damageMap.sole(registryPartition) != nil }

// exists reports whether the registry's topic has been created.
func (x *schemaWorkload) exists() bool {
	s := x.world.operator.catalog()
	return s != nil && s.Topics.At(schemas.TopicID) != nil
}

// after calls f after a random time of up to limit.
func (x *schemaWorkload) after(limit time.Duration, f func()) {
	x.world.scheduler.At(x.scope, time.Duration(x.random.Int64N(int64(limit))), f)
}

// start starts the clients.
func (x *schemaWorkload) start() {
	for i := range x.world.options.Schemas.Clients {
		c := &schemaClient{schemaWorkload: x, name: "schema-client-" + strconv.Itoa(i)}
		c.repeat()
	}
}

// finish runs after the faults. The registry must accept a new schema, and return all that was
// acknowledged, by subject and by ID.
func (x *schemaWorkload) finish() bool {
	if !x.exists() || x.excused() {
		return true
	}
	x.world.trace.Event("run", "schemas", "register one, and read all")
	c, done := &schemaClient{schemaWorkload: x, name: "schema-auditor"}, false
	all := &schemas.GetSchemas{}
	c.insist(&schemas.Register{Subject: "last", Schema: x.invent(nil)}, func() {
		c.insist(&schemas.Export{}, func() {
			for n := range x.highestID {
				all.IDs = append(all.IDs, n+1)
			}
			c.insist(all, func() { done = true })
		})
	})
	return x.world.reach("schemas", func() bool { return done })
}

// checkReplica compares a replica's state with that of all replicas that have applied the same entries.
func (x *schemaWorkload) checkReplica(l *recordedLog, applied id.Index) {
	if l.partition != registryPartition || applied == l.checkedSchemas || x.excused() {
		return
	}
	l.checkedSchemas = applied
	if applied > 256 && applied%16 != 0 {
		return // encoding a large state after every entry would dominate the run
	}
	sum := crc32.Checksum(l.owner.StateMachine().Snapshot(), engine.Castagnoli)
	if other, known := x.states[applied]; known && other != sum {
		x.world.violate(oracle.NewViolation("schema-state-differs",
			"after entry %d of %v, replica %d has another state than a replica had before", applied, l.partition, l.replica))
	}
	x.states[applied] = sum
}

// countSnapshot counts a mark if a replica takes its state from a checkpoint that has schemas.
func (x *schemaWorkload) countSnapshot(mark Mark, p id.Partition, c *partitions.Checkpoint) {
	if p != registryPartition || c == nil {
		return
	}
	if m := schemas.NewStateMachine(); m.Restore(c.Fold) == nil && m.Read(&schemas.GetSubject{}).NextID > 1 {
		x.world.marks.count(mark)
	}
}
