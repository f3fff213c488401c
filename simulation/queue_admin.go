package simulation

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// queueAdmin does one operation after another on a queue. Each counts as busy in the workload.
type queueAdmin struct {
	workload *queueWorkload
	queue    *simulatedQueue
	client   *Client
	kafka    *KafkaClient
}

func (x *queueWorkload) newQueueAdmin(q *simulatedQueue) *queueAdmin {
	name := q.name + "-admin"
	return &queueAdmin{workload: x, queue: q, client: x.world.newClient(name), kafka: x.world.newKafkaClient(name)}
}

// retryWithin is the longest pause before an administrator repeats a request.
const retryWithin = 300 * time.Millisecond

// done ends an operation, and starts the next one after a pause.
func (a *queueAdmin) done() {
	x, q := a.workload, a.queue
	x.busy, q.paused = x.busy-1, false
	x.after(6*time.Second, func() {
		if !x.world.load {
			return
		}
		x.busy++
		switch draw := x.random.IntN(100); {
		case !x.world.plan.Turn(a.client.name):
			a.done()
		case q.role == briefQueue && draw < 70:
			q.paused = engine.Chance(x.random, 70)
			a.remove()
		case q.role == rewoundQueue && draw < 30:
			q.paused = true
			a.reset(8)
		case q.role == rewoundQueue && draw < 85 && (q.requested.DeadLetters || q.keepsExhausted):
			a.redrive(&protocol.RedriveQueueRequest{Queue: q.name, Missing: protocol.Missing(x.random.IntN(3))})
		case draw%2 == 0:
			if engine.Chance(x.random, 15) && !q.requested.schedule.known {
				q.requested.KeyOrder = !q.requested.KeyOrder
			}
			x.world.marks.count(MarkQueueAltered)
			a.configure(a.done)
		default:
			a.done()
		}
	})
}

// configure draws new settings, and sets them until that succeeds.
func (a *queueAdmin) configure(done func()) {
	x, q := a.workload, a.queue
	q.requested = q.requested.redraw(x.random)
	// Earlier settings stay possible: a late request may restore them.
	q.requested.Since, q.requested.Until = x.world.scheduler.Now(), oracle.Never
	q.settings = append(q.settings, new(q.requested.QueueSettings))
	x.world.trace.Event(a.client.name, "configures", "%+v", q.requested)
	if q.role == briefQueue {
		a.setNatively(q.requested.named(), done)
	} else {
		a.setViaKafka(done)
	}
}

// setViaKafka sets the queue's settings with IncrementalAlterConfigs, and retries until that
// succeeds. Unlike the native requests, it does not touch the dead-letter topic.
func (a *queueAdmin) setViaKafka(done func()) {
	x, settings := a.workload, a.queue.requested.named()
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: a.queue.name,
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		resource.Configs = append(resource.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(settings[name])})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	a.kafka.Ask(a.kafka.Bootstrap(), req, x.timeout(), func(resp kmsg.Response, err error) {
		if err == nil && resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0 {
			done()
			return
		}
		x.after(retryWithin, func() { a.setViaKafka(done) })
	})
}

// setNatively creates the queue, or alters it if it exists.
func (a *queueAdmin) setNatively(settings map[string]string, done func()) {
	x, q := a.workload, a.queue
	finish := func(_ protocol.Message, err error) {
		if err == nil {
			done()
			return
		}
		x.after(retryWithin, func() { a.setNatively(settings, done) })
	}
	req := &protocol.CreateQueueRequest{Queue: q.name, Topics: q.topicNames(), Settings: settings}
	a.client.Call(req, x.timeout(), func(m protocol.Message, err error) {
		if errors.Is(err, protocol.CodeQueueExists) {
			a.client.Call(&protocol.AlterQueueRequest{Queue: q.name, Settings: req.Settings}, x.timeout(), finish)
			return
		}
		finish(m, err)
	})
}

// remove makes one attempt to delete the queue, and then creates it again.
func (a *queueAdmin) remove() {
	x := a.workload
	x.after(time.Second, func() {
		req := &protocol.DeleteQueueRequest{Queue: a.queue.name, Force: engine.Chance(x.random, 50)}
		known := x.logs
		a.client.Call(req, x.timeout(), func(_ protocol.Message, err error) {
			for _, log := range known {
				log.deleted = log.deleted || log.queue == a.queue && err == nil
			}
			x.world.trace.Event(a.client.name, "deletes", "%s: %v", req.Queue, err)
			x.world.checkError(x.jobs, err)
			a.configure(a.done)
		})
	})
}

// reset moves the queue in one partition, as soon as its workers hold no records there.
func (a *queueAdmin) reset(attempts int) {
	x := a.workload
	p := id.Partition{Topic: x.jobs.ID, Number: x.random.Int32N(x.jobs.Partitions)}
	req := &protocol.ResetQueueRequest{
		Queue: a.queue.name, Topic: jobsTopic, Partitions: []int32{p.Number}, To: protocol.ResetOffset,
	}
	if h := x.world.compaction.histories[p]; h != nil {
		req.Offset = max(0, h.next-id.Offset(x.random.IntN(40)))
	}
	if engine.Chance(x.random, 10) {
		req.To, req.Offset = protocol.ResetLatest, 0
	}
	a.client.Call(req, x.timeout(), func(m protocol.Message, err error) {
		if err == nil && m.(*protocol.ResetQueueResponse).Partitions[0].Err == nil || attempts == 1 {
			a.done()
			return
		}
		x.world.checkError(x.jobs, err)
		x.after(retryWithin, func() { a.reset(attempts - 1) })
	})
}

// redrive sends the steps of a redrive up to the first error.
func (a *queueAdmin) redrive(req *protocol.RedriveQueueRequest) {
	a.client.Call(req, a.workload.timeout(), func(m protocol.Message, err error) {
		resp, _ := m.(*protocol.RedriveQueueResponse)
		a.workload.world.trace.Event(a.client.name, "redrives", "%+v: %v", resp, err)
		if err != nil || resp.Err != nil || resp.Done {
			a.done()
			return
		}
		a.redrive(&protocol.RedriveQueueRequest{Queue: req.Queue, Missing: req.Missing, Cursor: resp.Cursor})
	})
}

// deadLettersEnable is the topic setting that a dead-letter topic needs.
const deadLettersEnable = "errors.deadletterqueue.group.enable"

// createDeadLetterTopic ends a busy period in which the topic is missing.
func (x *queueWorkload) createDeadLetterTopic() {
	x.admin.create(deadLetterTopic, 1, func(t *Topic) {
		x.dead = t
		x.world.compaction.topic(t.ID) // keeps a catalog that has the topic
		x.disturbDeadLetters()
	})
}

// disturbDeadLetters ends a busy period. Later it disables or deletes the dead-letter topic for a while.
func (x *queueWorkload) disturbDeadLetters() {
	x.busy--
	x.after(20*time.Second, func() {
		if !x.world.load || !x.world.plan.Turn(x.admin.client.name) {
			return
		}
		x.busy++
		if engine.Chance(x.random, 40) {
			x.removeDeadLetterTopic()
			return
		}
		x.enableDeadLetters(false, func() {
			x.after(3*time.Second, func() { x.enableDeadLetters(true, x.disturbDeadLetters) })
		})
	})
}

func (x *queueWorkload) removeDeadLetterTopic() {
	x.admin.remove(x.dead, func() {
		if x.world.compaction.topic(x.dead.ID) != nil { // the broker did not know the topic yet
			x.after(retryWithin, x.removeDeadLetterTopic)
			return
		}
		x.dead = nil
		x.after(3*time.Second, x.createDeadLetterTopic)
	})
}

// enableDeadLetters makes one attempt to change whether the dead-letter topic accepts dead letters.
func (x *queueWorkload) enableDeadLetters(on bool, done func()) {
	req := &protocol.AlterTopicRequest{
		Topic: deadLetterTopic, TopicID: x.dead.ID, Settings: map[string]string{deadLettersEnable: strconv.FormatBool(on)},
	}
	x.admin.client.Call(req, x.timeout(), func(protocol.Message, error) { done() })
}
