package simulation

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// shareMember is one run of a Kafka share consumer, with one member ID. It has one share session at a
// time, on any broker. When it stops or vanishes, another run with a new ID replaces it.
type shareMember struct {
	queueWorker
	slot, run           int
	heartbeats, fetches *KafkaClient
	over                bool
	// stalls is set if the member expires while it still fetches. It then keeps its ID for the whole run.
	stalls bool

	epoch    int32
	assigned []kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition
	// expiry and sessionLoss start at the earliest time at which the member may have expired, and at
	// which its session may have ended. Each success moves them on.
	expiry, sessionLoss *oracle.QueueRelease

	at           catalog.Listener
	link         *kafkaLink // that the session was opened on
	sessionEpoch int32
}

// Special epochs of members and share sessions.
const (
	openingEpoch = 0
	closingEpoch = -1
)

// kafkaError is an error code in a Kafka response.
type kafkaError int16

const (
	errKafkaServer         kafkaError = -1
	errKafkaInvalidRequest kafkaError = 42
	errKafkaRecordState    kafkaError = 121
)

func (e kafkaError) Error() string { return fmt.Sprintf("error code %d", int16(e)) }

func kafkaErrorOf(code int16) error {
	if code == 0 {
		return nil
	}
	return kafkaError(code)
}

func (x *queueWorkload) startMember(q *simulatedQueue, slot, run int) {
	w, name := x.world, fmt.Sprintf("share-member-%d.%d", slot, run)
	m := &shareMember{
		queueWorker: queueWorker{workload: x, queue: q, name: name, random: w.streams.Named(name)}, slot: slot, run: run,
		heartbeats: w.newKafkaClient(name + "-heartbeats"), fetches: w.newKafkaClient(name),
	}
	m.stalls = engine.Chance(m.random, 15)
	m.expiry = m.mayRelease(w.scheduler.Now() + earliestExpiry)
	m.heartbeat(m.heartbeats.Bootstrap())
	m.work()
}

// earliestExpiry allows for brokers whose timers run fast.
const earliestExpiry = shareSessionTimeout * 8 / 10

// mayRelease records that the member's locks may be released from a time on.
func (m *shareMember) mayRelease(since time.Duration) *oracle.QueueRelease {
	r := &oracle.QueueRelease{Worker: m.name, Since: since, Until: oracle.Never}
	m.queue.releases = append(m.queue.releases, r)
	return r
}

// restart ends this run without notifying the brokers, and starts the next.
func (m *shareMember) restart() {
	if !m.over {
		m.over = true
		m.workload.after(500*time.Millisecond, func() { m.workload.startMember(m.queue, m.slot, m.run+1) })
	}
}

func (m *shareMember) heartbeat(at catalog.Listener) {
	x, w := m.workload, m.workload.world
	if m.over || x.stopped {
		return
	}
	req, invoked := kmsg.NewPtrShareGroupHeartbeatRequest(), w.scheduler.Now()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, m.queue.name, m.name, m.epoch
	if m.epoch == openingEpoch {
		req.SubscribedTopicNames = m.queue.topicNames()
	}
	m.heartbeats.Ask(at, req, x.timeout(), func(r kmsg.Response, err error) {
		if err == nil {
			err = kafkaErrorOf(r.(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
		}
		switch err {
		case nil:
			resp := r.(*kmsg.ShareGroupHeartbeatResponse)
			m.epoch = resp.MemberEpoch
			if resp.Assignment != nil {
				m.assigned = resp.Assignment.TopicPartitions
			}
			if w.scheduler.Now() < m.expiry.Since {
				m.expiry.Since = invoked + earliestExpiry
			}
			pause := time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
			if w.load && m.stalls {
				// A new coordinator restarts the timeout, so most members expire only after the faults.
				pause += 2 * shareSessionTimeout
				x.busy++
				w.scheduler.At(m.heartbeats.instance, pause, func() { x.busy-- })
			}
			w.scheduler.At(m.heartbeats.instance, pause, func() { m.heartbeat(at) })
			return
		case kafkaError(kafkaUnknownMember), kafkaError(kafkaFencedEpoch), kafkaError(kafkaGroupNotFound):
			w.marks.count(MarkQueueMemberExpired)
			m.epoch = openingEpoch
		case errKafkaInvalidRequest, errKafkaServer:
			why := *cmp.Or(r.(*kmsg.ShareGroupHeartbeatResponse).ErrorMessage, new(""))
			w.violate(oracle.NewViolation("refused", "a valid heartbeat from %s failed: %v: %s", m.name, err, why))
		}
		x.after(200*time.Millisecond, func() { m.heartbeat(m.heartbeats.Bootstrap()) })
	})
}

// work processes the records that the member holds, and then takes more.
func (m *shareMember) work() {
	x, w := m.workload, m.workload.world
	duration, renew := m.workTime()
	w.scheduler.At(m.fetches.instance, duration, func() {
		switch draw := m.random.IntN(100); {
		case m.over || x.stopped:
		case len(m.assigned) == 0 || !x.draining && !(w.load && w.plan.Turn(fmt.Sprint("share-member-", m.slot))):
			x.after(200*time.Millisecond, m.work)
		case m.sessionEpoch == openingEpoch:
			m.fetch(nil)
		case renew:
			m.acknowledge(m.acknowledgements(true), m.sessionEpoch)
		case draw < 1 && w.load && !m.stalls:
			m.restart()
		case draw < 3 && w.load:
			m.acknowledge(m.acknowledgements(false), closingEpoch)
		case draw < 5 && m.fetches.link(m.at) == m.link: // reopening the session keeps the locks
			m.sessionEpoch = openingEpoch
			m.fetch(nil)
		case draw < 40 && len(m.held) > 0:
			m.acknowledge(m.acknowledgements(false), m.sessionEpoch)
		default:
			m.fetch(m.acknowledgements(false))
		}
	})
}

// uuid returns Kafka's ID of a topic.
func (m *shareMember) uuid(t id.TopicID) [16]byte {
	return [16]byte(binary.BigEndian.AppendUint64(slices.Clone(m.assigned[0].TopicID[:8]), uint64(t)))
}

func partitionOf(uuid [16]byte, number int32) id.Partition {
	return id.Partition{Topic: id.TopicID(binary.BigEndian.Uint64(uuid[8:])), Number: number}
}

// ackBatches returns the acknowledgement batches of one partition.
func ackBatches(acks []pendingAck, p id.Partition) (all []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) {
	for _, g := range runs(acks, pendingAck.continues) {
		if g[0].log.partition != p {
			continue
		}
		b := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: int64(g[0].Offset), LastOffset: int64(g[len(g)-1].Offset),
		}
		for _, a := range g {
			b.AcknowledgeTypes = append(b.AcknowledgeTypes, int8(a.Type))
		}
		all = append(all, b)
	}
	return all
}

// send sends a request of the share session. done gets nil after an error, which ends the session.
func (m *shareMember) send(req kmsg.Request, wait time.Duration, code func(kmsg.Response) int16, done func(kmsg.Response)) {
	w, invoked := m.workload.world, m.workload.world.scheduler.Now()
	if m.sessionLoss == nil {
		m.at, m.sessionLoss = m.fetches.Bootstrap(), m.mayRelease(invoked)
	}
	m.fetches.Ask(m.at, req, m.workload.timeout()+wait, func(r kmsg.Response, err error) {
		if err == nil {
			err = kafkaErrorOf(code(r))
		}
		if err == errKafkaInvalidRequest || err == errKafkaServer {
			w.violate(oracle.NewViolation("refused", "a valid %T from %s failed: %v", req, m.name, err))
		}
		if err == nil {
			m.sessionEpoch, m.sessionLoss.Since, m.link = m.sessionEpoch+1, invoked, m.fetches.link(m.at)
			done(r)
			return
		}
		w.trace.Event(m.name, "session lost", "%v", err)
		m.leaveSession()
		done(nil)
	})
}

// leaveSession makes the next fetch open a new session. Like Kafka's clients, the member forgets the
// records that it holds.
func (m *shareMember) leaveSession() {
	if m.sessionEpoch > openingEpoch && !m.stalls && engine.Chance(m.random, 60) {
		m.restart()
	}
	m.sessionEpoch, m.sessionLoss, m.held = openingEpoch, nil, nil
}

// acknowledged records the result of the acknowledgements for one partition.
func (m *shareMember) acknowledged(acks []pendingAck, p id.Partition, code int16, lockMillis int32) {
	outcome, err := oracle.OutcomeUnknown, kafkaErrorOf(code)
	switch err {
	case nil:
		outcome = oracle.OutcomeAcknowledged
	case errKafkaRecordState:
		outcome = oracle.OutcomeFailed
	case errKafkaInvalidRequest:
		m.workload.world.violate(oracle.NewViolation("refused", "valid acknowledgements from %s for %v failed: %v",
			m.name, p, err))
	}
	for _, a := range acks {
		if a.log.partition == p {
			a.LockDuration = time.Duration(lockMillis) * time.Millisecond
			m.complete(a, outcome, err)
		}
	}
}

func (m *shareMember) acknowledge(acks []pendingAck, epoch int32) {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &m.queue.name, &m.name, epoch
	req.IsRenewAck = len(acks) > 0 && acks[0].Type == queues.AckRenew
	for _, t := range m.queue.topics {
		topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: m.uuid(t.ID)}
		for n := range t.Partitions {
			p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: n}
			for _, b := range ackBatches(acks, id.Partition{Topic: t.ID, Number: n}) {
				p.AcknowledgementBatches = append(p.AcknowledgementBatches,
					kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
			}
			if len(p.AcknowledgementBatches) > 0 {
				topic.Partitions = append(topic.Partitions, p)
			}
		}
		if len(topic.Partitions) > 0 {
			req.Topics = append(req.Topics, topic)
		}
	}
	code := func(r kmsg.Response) int16 { return r.(*kmsg.ShareAcknowledgeResponse).ErrorCode }
	m.send(req, 0, code, func(r kmsg.Response) {
		if resp, ok := r.(*kmsg.ShareAcknowledgeResponse); ok {
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					m.acknowledged(acks, partitionOf(t.TopicID, p.Partition), p.ErrorCode, resp.AcquisitionLockTimeoutMillis)
				}
			}
			if epoch == closingEpoch {
				m.leaveSession()
			}
		}
		m.work()
	})
}

// fetch sends acknowledgements, and takes more records. A share group gives every member all of up
// to 8 partitions, so the member asks for all.
func (m *shareMember) fetch(acks []pendingAck) {
	x, req, invoked := m.workload, kmsg.NewPtrShareFetchRequest(), m.workload.world.scheduler.Now()
	req.Version, req.GroupID, req.MemberID = int16(engine.Between(m.random, 1, 2)), &m.queue.name, &m.name
	req.ShareSessionEpoch, req.ShareAcquireMode = m.sessionEpoch, int8(m.random.IntN(2))
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, 1<<engine.Between(m.random, 7, 14), m.random.Int32N(400)
	req.MaxRecords = int32(engine.Between(m.random, 1, 12))
	req.BatchSize = int32(engine.Between(m.random, 1, int(req.MaxRecords)))
	if m.random.IntN(4) == 0 {
		req.MinBytes += m.random.Int32N(req.MaxBytes)
	}
	for _, t := range m.queue.topics {
		topic := kmsg.ShareFetchRequestTopic{TopicID: m.uuid(t.ID)}
		for n := range t.Partitions {
			batches := ackBatches(acks, id.Partition{Topic: t.ID, Number: n})
			if len(batches) > 0 || m.sessionEpoch == openingEpoch {
				topic.Partitions = append(topic.Partitions,
					kmsg.ShareFetchRequestTopicPartition{Partition: n, AcknowledgementBatches: batches})
			}
		}
		if len(topic.Partitions) > 0 {
			req.Topics = append(req.Topics, topic)
		}
	}
	code := func(r kmsg.Response) int16 { return r.(*kmsg.ShareFetchResponse).ErrorCode }
	m.send(req, time.Duration(req.MaxWaitMillis)*time.Millisecond, code, func(r kmsg.Response) {
		resp, ok := r.(*kmsg.ShareFetchResponse)
		if !ok {
			x.after(200*time.Millisecond, m.work)
			return
		}
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				p := &t.Partitions[i]
				m.acknowledged(acks, partitionOf(t.TopicID, p.Partition), p.AcknowledgeErrorCode, 0)
				m.delivered(partitionOf(t.TopicID, p.Partition), p, oracle.Delivery{
					Invoked: invoked, LockDuration: time.Duration(resp.AcquisitionLockTimeoutMillis) * time.Millisecond,
				})
			}
		}
		m.work()
	})
}

func (m *shareMember) delivered(p id.Partition, resp *kmsg.ShareFetchResponseTopicPartition, template oracle.Delivery) {
	var batches [][]byte
	for rest := resp.Records; len(rest) >= batch.HeaderSize; {
		size := min(len(rest), 12+int(binary.BigEndian.Uint32(rest[8:]))) // the length follows the base offset
		batches, rest = append(batches, rest[:size]), rest[size:]
	}
	for _, a := range resp.AcquiredRecords {
		log := m.workload.log(m.queue, m.queue.ids[p.Topic], p)
		span := queues.Span{First: id.Offset(a.FirstOffset), Next: id.Offset(a.LastOffset + 1)}
		// A record whose lock was lost may be delivered again. Batches of acknowledgements must not overlap.
		m.held = slices.DeleteFunc(m.held, func(h heldRecord) bool {
			return h.log == log && span.First <= h.Offset && h.Offset < span.Next
		})
		template.Count = int(a.DeliveryCount)
		m.receive(log, template, span, batches)
		m.workload.world.marks.count(MarkQueueMemberServed)
	}
}
