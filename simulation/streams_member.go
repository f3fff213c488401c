package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// streamsMember is one thread of a process, until that ends. It sends heartbeats like Kafka
// Streams: one at a time, with its topology, process and endpoint only in a join. It lists its
// tasks once after each change, and again after an error.
type streamsMember struct {
	process *streamsProcess
	world   *World
	client  *KafkaClient
	id      string
	version int16 // of its heartbeats
	stopped bool

	coordinator catalog.Listener
	epoch       int32
	inFlight    bool   // a heartbeat is being sent or retried
	cancelBeat  func() // cancels the next periodic heartbeat, if one is scheduled
	listed      bool   // the coordinator has confirmed a list of its current tasks

	// target is the last assignment that it has received, and current the one that it runs.
	target, current taskAssignment
	// closing is set while it commits before it gives up active tasks. closed is set afterwards.
	closing, closed bool
	stay            *taskStay

	statuses      []kmsg.StreamsGroupHeartbeatResponseStatus
	endpoints     []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	endpointEpoch int32
}

// More error codes that such a member handles.
const (
	kafkaUnknownTopic       = 3
	kafkaCoordinatorLoading = 14
	kafkaStaleEpoch         = 113
)

// streamsRebalanceTimeout is how long a member may take to give up a task.
const streamsRebalanceTimeout = 3 * time.Second

func newStreamsMember(p *streamsProcess, c *KafkaClient) *streamsMember {
	m := &streamsMember{
		process: p, world: p.workload.world, client: c, id: fmt.Sprintf("%s-%d", c.name, p.starts),
		version: int16(p.random.IntN(2)), cancelBeat: func() {},
	}
	m.stay = p.workload.history.newStay(m.id, p.id)
	return m
}

func (m *streamsMember) start() {
	m.findCoordinator()
	m.commitPeriodically()
}

func (m *streamsMember) stop() {
	m.stopped = true
	m.stay.run(taskAssignment{})
}

// after calls f after a random time of up to limit, unless the member has stopped by then.
func (m *streamsMember) after(limit time.Duration, f func()) {
	m.process.after(limit, func() {
		if !m.stopped {
			f()
		}
	})
}

// findCoordinator chooses the broker for the next heartbeat, and sends that. At times it takes any
// broker, as a client does whose lookup is outdated.
func (m *streamsMember) findCoordinator() {
	m.inFlight, m.coordinator = true, m.client.Bootstrap()
	if engine.Chance(m.process.random, 30) {
		m.beat()
		return
	}
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKey = 3, streamsGroup
	m.client.Ask(m.coordinator, req, memberTimeout, func(r kmsg.Response, err error) {
		if resp, _ := r.(*kmsg.FindCoordinatorResponse); err != nil || resp.ErrorCode != 0 {
			m.retry()
		} else if !m.stopped {
			m.coordinator = catalog.Listener{Host: resp.Host, Port: uint16(resp.Port), Advertised: true}
			m.beat()
		}
	})
}

func (m *streamsMember) retry() { m.after(retryWithin, m.findCoordinator) }

// request returns a heartbeat with the fields that are always sent.
func (m *streamsMember) request(epoch int32) *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch = m.version, streamsGroup, m.id, epoch
	req.InstanceID, req.EndpointInformationEpoch = m.instance(), m.endpointEpoch
	return req
}

func (m *streamsMember) instance() *string {
	if !m.process.static {
		return nil
	}
	return &m.client.name
}

// beat sends a heartbeat, once the process does not stall.
func (m *streamsMember) beat() {
	m.cancelBeat()
	if stall := m.process.stalledUntil - m.world.scheduler.Now(); stall > 0 {
		m.beatAfter(stall)
		return
	}
	if m.closed {
		m.apply()
	}
	p, req := m.process, m.request(m.epoch)
	if m.epoch == 0 {
		req.Topology, req.ProcessID = p.workload.topology(), new(m.stay.process)
		req.UserEndpoint = (*kmsg.StreamsGroupHeartbeatRequestUserEndpoint)(p.endpoint)
		req.RebalanceTimeoutMillis = int32(streamsRebalanceTimeout.Milliseconds())
	}
	if !m.listed {
		req.ActiveTasks, req.StandbyTasks = encodeTasks(m.current.active), encodeTasks(m.current.standby)
		req.WarmupTasks = encodeTasks(nil)
	}
	sent := m.world.scheduler.Now()
	m.inFlight, m.listed = true, false
	m.client.Ask(m.coordinator, req, memberTimeout, func(r kmsg.Response, err error) {
		switch resp, _ := r.(*kmsg.StreamsGroupHeartbeatResponse); {
		case m.stopped:
		case err == errRefused:
			m.retry()
		case err != nil:
			m.stay.lose(sent)
			m.retry()
		case resp.ErrorCode == 0:
			m.succeeded(sent, resp)
		default:
			m.failed(sent, resp)
		}
	})
}

// succeeded handles the response to a heartbeat that was sent at a time.
func (m *streamsMember) succeeded(sent time.Duration, resp *kmsg.StreamsGroupHeartbeatResponse) {
	if resp.MemberEpoch < max(m.epoch, 1) {
		m.world.violate(oracle.NewViolation("epoch-fell", "%s received epoch %d of %s, and later the epoch %d",
			m.id, m.epoch, streamsGroup, resp.MemberEpoch))
	}
	m.inFlight, m.listed, m.epoch, m.endpointEpoch = false, true, resp.MemberEpoch, resp.EndpointInformationEpoch
	if resp.Status != nil {
		m.statuses = resp.Status
	}
	if resp.PartitionsByUserEndpoint != nil {
		m.endpoints = resp.PartitionsByUserEndpoint
	}
	if resp.ActiveTasks != nil {
		m.target = taskAssignment{decodeTasks(resp.ActiveTasks), decodeTasks(resp.StandbyTasks)}
	}
	m.stay.answered(sent, m.target)
	if m.reconcile(); m.closed || !m.listed {
		m.beat()
		return
	}
	m.beatAfter(time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond)
}

func (m *streamsMember) beatAfter(wait time.Duration) {
	m.cancelBeat = m.world.scheduler.At(m.process.instance, wait, func() {
		if !m.stopped {
			m.beat()
		}
	})
}

// failed handles an error code. Kafka Streams stops at all that it neither retries nor rejoins
// after, so these need a cause.
func (m *streamsMember) failed(sent time.Duration, resp *kmsg.StreamsGroupHeartbeatResponse) {
	p, code := m.process, resp.ErrorCode
	switch {
	case code == kafkaNotCoordinator, code == kafkaCoordinatorLoading:
		m.retry()
	case code == kafkaCoordinatorNotAvailable: // also if a forwarded request got no response
		m.stay.lose(sent)
		m.retry()
	case code == kafkaFencedEpoch, code == kafkaUnknownMember:
		m.world.trace.Event(m.client.name, "removed", "from group %s: error code %d", streamsGroup, code)
		m.world.marks.count(MarkStreamsFenced)
		m.epoch, m.target, m.current, m.closing, m.closed = 0, taskAssignment{}, taskAssignment{}, false, false
		m.stay = m.stay.next()
		m.after(m.world.options.Pace, m.beat)
	case (code == kafkaUnreleasedInstance || code == kafkaFencedInstance) && p.static && p.starts > 1:
		// An earlier member with its instance id may still seem alive, or its join may have been delayed.
		m.world.trace.Event(p.name, "fails", "with error code %d", code)
		p.crash(2 * time.Second)
	default:
		m.world.violate(oracle.NewViolation("refused",
			"a valid heartbeat from %s to %s in epoch %d failed with error code %d, which stops Kafka Streams: %s",
			m.id, streamsGroup, m.epoch, code, errorMessage(resp.ErrorMessage)))
	}
}

func errorMessage(message *string) string {
	if message == nil {
		return "no message"
	}
	return *message
}

// reconcile applies the target at once, unless it revokes active tasks. The member then commits
// first, which takes a while and, under load, at times too long. Its heartbeats go on meanwhile.
func (m *streamsMember) reconcile() {
	if m.closing || m.target.equal(m.current) {
		return
	}
	revoked := slices.IndexFunc(m.current.active, func(t streamsTask) bool { return !m.target.has(t, true) })
	if revoked < 0 {
		m.apply()
		return
	}
	task, stay, takes := m.current.active[revoked], m.stay, 600*time.Millisecond
	if m.world.load && engine.Chance(m.process.random, 10) {
		takes = 3 * streamsRebalanceTimeout
	}
	m.closing = true
	m.after(takes, func() {
		if m.stay != stay {
			return
		}
		m.commit(task, func() {
			if m.stay != stay {
				return
			}
			if m.closed = true; !m.inFlight {
				m.beat()
			}
		})
	})
}

// apply makes the member run its target.
func (m *streamsMember) apply() {
	if !m.target.equal(m.current) {
		m.current, m.listed = m.target, false
		m.world.trace.Event(m.client.name, "runs", "%v, standbys %v, in epoch %d",
			m.current.active, m.current.standby, m.epoch)
		m.stay.run(m.current)
	}
	m.closing, m.closed = false, false
}

func (m *streamsMember) commitPeriodically() {
	m.after(4*commitEvery, func() {
		if active := m.current.active; len(active) > 0 {
			m.commit(active[m.process.random.IntN(len(active))], m.commitPeriodically)
			return
		}
		m.commitPeriodically()
	})
}

// commit commits an offset for an input of an active task. It calls then whether or not that
// succeeds, unless the member has stopped.
func (m *streamsMember) commit(task streamsTask, then func()) {
	inputs := m.process.workload.inputs(task.subtopology)
	topic := inputs[m.process.random.IntN(len(inputs))]
	tenure, sent := m.stay.running(task, true), m.world.scheduler.Now()
	req, offset := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopicPartition()
	req.Version, req.Group, req.MemberID, req.Generation, req.InstanceID = 9, streamsGroup, m.id, m.epoch, m.instance()
	offset.Partition = task.partition
	req.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{offset}},
	}
	m.client.Ask(m.coordinator, req, memberTimeout, func(r kmsg.Response, err error) {
		if err == nil {
			tenure.committed(topic, sent, r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		}
		if !m.stopped {
			then()
		}
	})
}

// leave stops the member, and makes one attempt to tell the group. A static member keeps its place.
func (m *streamsMember) leave(done func()) {
	m.world.trace.Event(m.client.name, "leaves", "group %s", streamsGroup)
	m.stop()
	req := m.request(-1)
	if m.process.static {
		req.MemberEpoch = -2
	}
	m.client.Ask(m.coordinator, req, memberTimeout, func(kmsg.Response, error) { done() })
}
