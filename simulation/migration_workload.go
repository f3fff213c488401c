package simulation

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
)

// MirrorMode selects the seeds that have mirrored topics.
type MirrorMode string

// The modes. The zero value lets each seed choose.
const (
	MirrorsAuto   MirrorMode = ""
	MirrorsAlways MirrorMode = "always"
	MirrorsNever  MirrorMode = "never"
)

var mirrorEntry = &Workload{
	name: "mirrors", subject: "mirrored topics", oneIn: 5, stream: "mirrors",
	fields: func(c *Config, r *Report) (_, _ *string) { return (*string)(&c.Mirrors), (*string)(&r.Mirrors) },
	count:  func(s *Set, o *Options) (*int, bool) { return &s.Mirrored, o.Mirrors },
	enable: func(w *World, c Config) { w.options.Mirrors, w.movesConsumer = true, c.movesConsumer() },
	attach: func(w *World, h *hooks) {
		w.migration = newMigrationWorkload(w)
		h.start.add(w.migration.start)
		h.finish.add(w.migration.finish)
		h.owners.add(topicOwner{w.isMirrorTopic, &w.migration.topics})
	},
}

const (
	mirrorTopicPrefix     = "mirror-"
	mirrorRetentionMillis = 100
)

// isMirrorTopic reports whether a topic belongs to the migration workload. Other clients do not use it.
func (w *World) isMirrorTopic(name string) bool {
	return w.options.Mirrors && strings.HasPrefix(name, mirrorTopicPrefix)
}

// migrationWorkload migrates one topic after another from an imaginary source cluster. Two copiers,
// producers and readers use each mirror from its creation until some time after its cut-over, and none
// of them waits for the cut-over or stops for it.
type migrationWorkload struct {
	world   *World
	random  *rand.Rand
	admin   *Client
	topics  []*Topic
	mirrors []*mirroredTopic
	current *mirroredTopic // nil until the first one exists

	copiers []*mirrorCopier
	writers []*Client
	readers []*Client
}

func newMigrationWorkload(w *World) *migrationWorkload {
	return &migrationWorkload{world: w, random: w.streams.Named("migration workload")}
}

// after calls f after a random time of up to limit.
func (x *migrationWorkload) after(limit time.Duration, f func()) {
	x.world.scheduler.At(x.admin.instance, time.Duration(x.random.Int64N(int64(limit))), f)
}

func (x *migrationWorkload) timeout() time.Duration {
	return x.world.options.Patience + 200*time.Millisecond
}

// start starts the clients.
func (x *migrationWorkload) start() {
	w := x.world
	if !w.options.Mirrors {
		return
	}
	x.admin = w.newClient("mirror-admin")
	for i := range 2 {
		suffix := "-" + strconv.Itoa(i)
		copier := &mirrorCopier{workload: x, client: w.newClient("mirror-copier" + suffix)}
		writer, reader := w.newClient("mirror-writer"+suffix), w.newClient("mirror-reader"+suffix)
		if i == 1 {
			writer.speakKafka()
			reader.speakKafka()
			reader.kafka.transactions = kafkaV2 // for read_committed
		}
		reader.joinRack()
		x.copiers, x.writers, x.readers = append(x.copiers, copier), append(x.writers, writer), append(x.readers, reader)
		x.repeat(copier.client, copier.step)
		x.repeat(writer, func(p *mirroredPartition, done func()) { x.write(writer, p, func(bool) { done() }) })
		x.repeat(reader, func(p *mirroredPartition, done func()) { x.readSome(reader, p, done) })
	}
	if w.movesConsumer {
		consumer := &movedConsumer{workload: x, client: w.newClient("mirror-consumer")}
		x.repeat(consumer.client, consumer.step)
	}
	x.create()
}

// repeat runs a client's operation on random partitions of the current mirror until the load ends.
func (x *migrationWorkload) repeat(c *Client, operation func(p *mirroredPartition, done func())) {
	w, again := x.world, func() { x.repeat(c, operation) }
	x.after(3*w.options.Pace, func() {
		switch m := x.current; {
		case !w.load:
		case m == nil || !w.plan.Turn(c.name):
			again()
		default:
			operation(m.partitions[x.random.IntN(len(m.partitions))], again)
		}
	})
}

// create creates the next mirror and schedules its cut-over. Its retention.ms is so low that the
// retention checks notice if that applies.
func (x *migrationWorkload) create() {
	w, number := x.world, len(x.topics)+1
	if !w.load {
		return
	}
	name, replicas := mirrorTopicPrefix+strconv.Itoa(number), maxReplicas(min(len(w.cluster.present()), 3))
	w.requested[name] = requestedCompaction{}
	if replicas == 1 {
		w.unseenTopicUntil = w.scheduler.Now() + commandTime
	}
	req := &protocol.RestoreTopicRequest{ExportedTopic: protocol.ExportedTopic{
		Topic: name, Partitions: int32(1 + number%2), Backup: uint64(number), Mirror: true,
		Settings: map[string]string{"retention.ms": strconv.Itoa(mirrorRetentionMillis), "replicas": strconv.Itoa(replicas)},
	}}
	x.admin.Call(req, x.timeout()+time.Second, func(resp protocol.Message, err error) {
		if err != nil {
			x.after(400*time.Millisecond, x.create)
			return
		}
		m := newMirroredTopic(w, w.newTopic(name, resp.(*protocol.RestoreTopicResponse).TopicID, req.Partitions, replicas))
		if w.long != nil && x.current != nil {
			x.retire(x.current)
		}
		x.mirrors, x.current = append(x.mirrors, m), m
		x.after(6*time.Second, func() {
			if w.load && w.plan.Turn(x.admin.name) {
				x.cutOver(m, func() { x.after(4*time.Second, x.create) })
			}
		})
	})
}

// retire checks a mirror after its cut-over as finish does, and then deletes it.
func (x *migrationWorkload) retire(m *mirroredTopic) {
	unfinished := len(m.partitions) * len(x.readers)
	for _, p := range m.partitions {
		x.writeAndReadAll(p, func() {
			if unfinished--; unfinished == 0 && x.world.load {
				x.mirrors = slices.DeleteFunc(x.mirrors, func(other *mirroredTopic) bool { return other == m })
				(&Admin{world: x.world, client: x.admin, random: x.random}).remove(m.Topic, func() {})
			}
		})
	}
}

// cutOver opens a mirror for writes, and retries until that is acknowledged.
func (x *migrationWorkload) cutOver(m *mirroredTopic, done func()) {
	m.cutoverRequested = true
	req := &protocol.AdvanceRestoreRequest{Topic: m.Name, TopicID: m.ID, Phase: protocol.RestoreLoaded}
	x.admin.Call(req, x.timeout(), func(_ protocol.Message, err error) {
		if err != nil {
			x.world.checkError(m.Topic, err)
			x.after(200*time.Millisecond, func() { x.cutOver(m, done) })
			return
		}
		x.world.trace.Event("migration", "cut-over", "%s accepts writes", m.Name)
		done()
	})
}

// finish runs after the faults. It completes the migration of each mirror. Then every partition must
// accept a write, and both protocols must return all that was acknowledged.
func (x *migrationWorkload) finish() bool {
	if len(x.mirrors) == 0 {
		return true
	}
	x.world.trace.Event("run", "migrate", "all mirrors")
	unfinished := 0
	for _, m := range x.mirrors {
		unfinished += len(m.partitions) * len(x.readers)
		x.copyRest(m.partitions, func() {
			x.cutOver(m, func() {
				for _, p := range m.partitions {
					x.writeAndReadAll(p, func() { unfinished-- })
				}
			})
		})
	}
	return x.world.reach("migration", func() bool { return unfinished == 0 })
}

// copyRest copies what the source has left in some partitions, unless their cut-over has begun.
func (x *migrationWorkload) copyRest(left []*mirroredPartition, done func()) {
	if len(left) == 0 {
		done()
		return
	}
	if p := left[0]; p.topic.cutoverRequested || p.excused() || p.copied >= p.source.end() {
		x.copyRest(left[1:], done)
		return
	}
	x.copiers[0].copy(left[0], func() { x.after(x.world.options.Pace, func() { x.copyRest(left, done) }) })
}

// writeAndReadAll writes one record, and then calls done once for each reader that has reached it.
func (x *migrationWorkload) writeAndReadAll(p *mirroredPartition, done func()) {
	x.write(x.writers[0], p, func(acknowledged bool) {
		if !acknowledged && !p.excused() {
			x.after(200*time.Millisecond, func() { x.writeAndReadAll(p, done) })
			return
		}
		for _, reader := range x.readers {
			x.readAll(reader, p, 0, done)
		}
	})
}
