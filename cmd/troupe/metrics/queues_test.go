package metrics

import (
	"fmt"
	"testing"
	"time"

	"troupe/actors/admin"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// queueScene feeds a queueCollector with made-up statuses. The batch at offset n has the time of n seconds.
type queueScene struct {
	queueCollector
	state   *catalog.State
	all     []partitions.Status
	fetches int
}

func (s *queueScene) Describe(to chan<- *prometheus.Desc) {
	for _, d := range queueDescs {
		to <- d
	}
}

func (s *queueScene) Collect(to chan<- prometheus.Metric) {
	s.collect(to, s.all, s.state, time.Unix(100, 0), func(_ id.Partition, q *queues.Status, done func(id.Timestamp)) {
		s.fetches++
		done(id.Timestamp(q.Start * 1000))
	})
}

// openQueue opens a queue in the catalog, and returns its ID.
func openQueue(t *testing.T, node *actors.Node, name string, topic id.TopicID) queues.ID {
	t.Helper()
	done := make(chan error, 1)
	admin.New(node.Router()).ChangeQueues(catalog.OpenQueue{Name: name, Topics: []id.TopicID{topic}}, func(err error) { done <- err })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return node.Router().Catalog().QueueID(name, topic)
}

// startQueue opens a queue, and starts it at the beginning of a partition.
func startQueue(t *testing.T, node *actors.Node, name string, p id.Partition) {
	t.Helper()
	done := make(chan error, 1)
	start := queues.Request{Op: queues.OpStart, Queue: openQueue(t, node, name, p.Topic)}
	node.Router().Queue(p, start, func(a queues.Answer) { done <- a.Err })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// scheduleRecord gives a partition a scheduled queue that holds a record back.
func scheduleRecord(t *testing.T, node *actors.Node, p id.Partition) {
	t.Helper()
	router, done := node.Router(), make(chan error, 1)
	wait := func() {
		t.Helper()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	admin.New(router).AlterSettings(catalog.AlterSettings{
		Scope: catalog.ScopeGroup, Name: "later", Set: map[string]string{catalog.QueueDelay: "1h"},
	}, func(err error) { done <- err })
	wait()
	startQueue(t, node, "later", p)
	builder := batch.NewBuilder(batch.None)
	builder.Append(router.Now().Time, nil, nil, nil)
	built, _ := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	router.Produce(p, partitions.Produce{Batch: built, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation},
		func(a partitions.ProduceAnswer) { done <- a.Err })
	wait()
	acquire := queues.Request{Op: queues.OpAcquire, Queue: router.Catalog().QueueID("later", p.Topic), MaxRecords: 1}
	router.Queue(p, acquire, func(a queues.Answer) { done <- a.Err }) // it examines the record
	wait()
}

func TestQueueMetrics(t *testing.T) {
	t.Parallel()
	node := running(t, New("test", 0))
	topic := create(t, node, "jobs", 1).ID
	redrive, mail := openQueue(t, node, catalog.RedrivePrefix+"x", topic), openQueue(t, node, "mail", topic)
	s := &queueScene{queueCollector: queueCollector{series: 1}, state: node.Router().Catalog()}
	m := &Metrics{registry: prometheus.NewRegistry()}
	m.registry.MustRegister(s)
	replica := func(number int32, all ...queues.Status) partitions.Status {
		return partitions.Status{Partition: id.Partition{Topic: topic, Number: number}, Queues: all}
	}
	expect := func(when string, want map[string]string) {
		t.Helper()
		got, _ := scrape(t, m)
		for name, value := range want {
			if got[name] != value {
				t.Errorf("%s: %s is %q, want %q", when, name, got[name], value)
			}
		}
	}
	name := func(metric, labels string) string {
		return fmt.Sprintf("troupe_partitions_queue_%s{%s}", metric, labels)
	}
	const pair, other = `queue="mail",topic="jobs"`, `queue="(other)",topic="(other)"`
	accepted, age := name("events_total", `event="accepted",`+pair), name("oldest_record_age_seconds", pair)

	s.all = []partitions.Status{
		replica(0, queues.Status{Queue: redrive, Started: true, Waiting: 1000},
			queues.Status{Queue: mail, Started: true, Start: 40, Waiting: 1, Locked: 2, Delayed: 3, Dead: 4, Kept: 5,
				Limit: catalog.QueueMaxLocks, Problem: "no topic", Totals: queues.Totals{Accepted: 500}}),
		replica(1, queues.Status{Queue: mail, Totals: queues.Totals{Accepted: 7000}}),
		replica(2, queues.Status{Queue: mail, Started: true, Start: 70, Waiting: 10, Kept: 1, Limit: "max 20000"}),
		replica(3, queues.Status{Queue: mail, Started: true, Start: 5}),
	}
	expect("first scrape", map[string]string{
		name("unfinished_records", `queue="mail",state="waiting",topic="jobs"`):   "11",
		name("unfinished_records", `queue="mail",state="in_flight",topic="jobs"`): "2",
		name("unfinished_records", `queue="mail",state="delayed",topic="jobs"`):   "3",
		name("unfinished_records", `queue="mail",state="dead",topic="jobs"`):      "4",
		name("limited_partitions", `limit="locks",`+pair):                         "1",
		name("limited_partitions", `limit="size",`+pair):                          "1",
		name("stuck_dead_letter_partitions", pair):                                "1",
		name("kept_dead_records", pair):                                           "6",
		age:                                                                       "60", accepted: "0", "troupe_cmd_omitted_queues": "0",
	})

	late := openQueue(t, node, "late", topic)
	s.state, s.all = node.Router().Catalog(), []partitions.Status{
		replica(0, queues.Status{Queue: mail, Totals: queues.Totals{Accepted: 600}}),
		replica(1, queues.Status{Queue: mail, Started: true, Totals: queues.Totals{Accepted: 7030, Trimmed: 2}}),
		replica(2, queues.Status{Queue: mail, Started: true, Start: 70, Waiting: 10},
			queues.Status{Queue: late, Started: true, Totals: queues.Totals{Trimmed: 9}}),
	}
	want := map[string]string{
		age: "30", accepted: "30", name("lost_records_total", pair): "2", name("lost_records_total", other): "9",
		"troupe_cmd_omitted_queues": "1",
	}
	expect("after a change of leaders", want)
	expect("without a change", want)
	if s.fetches != 2 {
		t.Errorf("read %d batches for 2 positions", s.fetches)
	}

	scheduled := func(number int32, due id.Timestamp) partitions.Status {
		return replica(number, queues.Status{Queue: mail, Started: true, Start: 1, HighWatermark: 9,
			Schedule: &queues.ScheduleStatus{Scheduled: 4, NextDue: due, Head: 9, HeldBytes: 100}})
	}
	nextDue, overdue := name("next_due_timestamp_seconds", pair), name("overdue_seconds", pair)
	s.all = []partitions.Status{scheduled(0, 500_000), scheduled(1, 300_000)}
	expect("with records that wait", map[string]string{
		name("scheduled_records", pair): "8", name("held_bytes", pair): "200", nextDue: "300", overdue: "0", age: "0",
	})
	s.all[1] = scheduled(1, 80_000)
	expect("with an overdue record", map[string]string{nextDue: "80", overdue: "20", age: "20"})
}
