package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	epochsTopic = "epochs"
	// A consumer reads 3 MB between two leader changes, which is more than it prefetches. Each new
	// leader therefore gets a request for an old offset.
	stageRecords, stageRecordBytes = 6_000, 500
	stages                         = 4
)

// survivorsByEpoch is the number of records that survive compaction in each leader epoch. Two epochs
// are removed entirely.
var survivorsByEpoch = []int{0, stages * stageRecords / 2, 0, stages * stageRecords / 2}

// truncationMessage matches what Java and franz-go log when they detect log truncation.
var truncationMessage = regexp.MustCompile(`(?i).*(truncation detected|data loss|lost records|out of range).*`)

// epochEnd is a leader epoch and the offset after its last record.
type epochEnd struct {
	epoch  int32
	offset int64
}

// readOldEpochs has consumers that validate leader epochs read a compacted partition slowly, while
// its leader is killed three times. None may stall, or conclude that the log was truncated.
func readOldEpochs(ctx context.Context, t *trial) (string, error) {
	log, epochs, err := t.writeEpochs(ctx)
	if err != nil {
		return "", err
	}
	_, ends, err := t.cluster.awaitCompacted(ctx, epochsTopic)
	if err != nil {
		return "", err
	}
	// The runner holds the consumers back by not reading their output. gates[i] admits stage i+1.
	gates := make([]chan struct{}, stages-1)
	for i := range gates {
		gates[i] = make(chan struct{})
	}
	gated, cancel := context.WithCancel(ctx)
	defer cancel()
	from, readings := []int64{epochs[0].offset}, map[*session]*reading{}
	for _, c := range t.clients {
		if c.library != "Java" && c.library != "franz-go" {
			continue
		}
		s, r, events := newSession(c), newReading(), 0
		readings[s] = r
		s.onEvent = func(line string) error {
			if stage := events / stageRecords; stage > 0 && stage < stages {
				select {
				case <-gates[stage-1]:
				case <-gated.Done():
				}
			}
			events++
			return r.apply(line)
		}
		if err := t.cluster.commit(ctx, c.name, epochsTopic, from, epochs[0].epoch); err != nil {
			return "", err
		}
		if err := t.startSession(ctx, s, epochsTopic, 0); err != nil {
			return "", err
		}
		s.command("join " + groupMember)
	}
	if len(readings) == 0 {
		return "", errors.New("-clients selects neither Java nor franz-go")
	}
	awaitStage := func(stage int) {
		end := []int64{log[0][(stage+1)*stageRecords-1].offset + 1}
		step := fmt.Sprintf("reading to offset %d", end[0])
		t.step(step, func(s *session) {
			s.await(ctx, t.timeout, step, func() error { return readings[s].checkReached(groupMember, end) })
		})
	}
	awaitStage(0)
	var failures []error
	for i, gate := range gates {
		if err := t.restartLeader(ctx, syscall.SIGKILL, func() { close(gate); awaitStage(i + 1) }); err != nil {
			return "", err
		}
		failures = append(failures, t.cluster.checkEpochEnds(ctx, epochs))
	}
	for s, r := range readings {
		s.await(ctx, t.timeout, "reading to the end", func() error { return r.checkReached(groupMember, ends) })
		if o := r.compare(groupMember, log, from); o != nil {
			s.fail(o.verdict, o.detail)
		}
		failures = append(failures, t.checkNoTruncation(s))
	}
	return fmt.Sprintf("%d clients each read %d records (compacted from %d, in %d leader epochs) despite %d leader kills",
		len(readings), log.len(), ends[0], len(epochs), len(gates)), errors.Join(failures...)
}

// checkNoTruncation returns a session's failure, which includes a truncation that it has logged.
func (t *trial) checkNoTruncation(s *session) error {
	text, err := os.ReadFile(t.file(s.name + ".log"))
	if line := truncationMessage.Find(text); line != nil {
		s.fail(misread, "the client logged: "+string(line))
	}
	if o := s.failed(); o != nil {
		err = errors.Join(err, fmt.Errorf("%s %s: %s", s.name, o.verdict, o.detail))
	}
	return err
}

// writeEpochs writes one partition under several leaders, and returns what compaction must keep.
// Every epoch begins and ends with a record that compaction removes.
func (t *trial) writeEpochs(ctx context.Context) (keyedLog, []epochEnd, error) {
	if err := t.cluster.createTopics(ctx, []string{epochsTopic}, 1, quickCompaction); err != nil {
		return nil, nil, err
	}
	var written []entry
	var epochs []epochEnd
	overwritten := func() *kgo.Record { return &kgo.Record{Topic: epochsTopic, Key: []byte("last"), Value: []byte("x")} }
	for n, survivors := range survivorsByEpoch {
		if n > 0 {
			if err := t.restartLeader(ctx, syscall.SIGTERM, nil); err != nil {
				return nil, nil, err
			}
		}
		records := []*kgo.Record{overwritten(), overwritten()}
		for i := range survivors {
			value := make([]byte, stageRecordBytes)
			rand.Read(value)
			records = append(records,
				&kgo.Record{Topic: epochsTopic, Key: fmt.Appendf(nil, "%d-%d", n, i), Value: value}, overwritten())
		}
		if err := t.cluster.produce(ctx, records, kgo.ProducerBatchMaxBytes(64<<10)); err != nil {
			return nil, nil, err
		}
		for _, r := range records {
			written = append(written, entryOf(r))
		}
		// The listed epoch may be newer than the records. It then also ends where they do.
		_, epoch, err := t.cluster.leader(ctx, epochsTopic)
		if err != nil {
			return nil, nil, err
		}
		epochs = append(epochs, epochEnd{epoch, records[len(records)-1].Offset + 1})
	}
	return keyedLog{written}.latest(), epochs, nil
}

// leader returns the index of the broker that leads a topic's only partition, and its leader epoch.
func (c *cluster) leader(ctx context.Context, topic string) (broker int, epoch int32, err error) {
	err = retry(ctx, clusterTimeout, func(ctx context.Context) error {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			if *t.Topic == topic && len(t.Partitions) == 1 {
				p := t.Partitions[0]
				broker, epoch = slices.Index(c.layout.all(clientPort), brokerAddress(resp, p.Leader)), p.LeaderEpoch
				if broker >= 0 {
					return nil
				}
			}
		}
		return fmt.Errorf("topic %s has no leader", topic)
	})
	return broker, epoch, err
}

// restartLeader restarts the broker that leads the partition.
func (t *trial) restartLeader(ctx context.Context, signal syscall.Signal, whileDown func()) error {
	leader, epoch, err := t.cluster.leader(ctx, epochsTopic)
	if err != nil {
		return err
	}
	t.logf("stopping broker %d, the leader in epoch %d (%v)", leader, epoch, signal)
	return t.cluster.restart(ctx, leader, signal, whileDown)
}

// checkEpochEnds checks that no epoch appears to end before its last record, which a consumer would
// take for truncation. Troupe returns an upper bound for the epochs that it has compacted.
func (c *cluster) checkEpochEnds(ctx context.Context, epochs []epochEnd) error {
	for _, want := range epochs {
		var got kadm.OffsetForLeaderEpoch
		err := retry(ctx, clusterTimeout, func(ctx context.Context) error {
			var request kadm.OffsetForLeaderEpochRequest
			request.Add(epochsTopic, 0, want.epoch)
			resp, err := kadm.NewClient(c.admin).OffsetForLeaderEpoch(ctx, request)
			got = resp[epochsTopic][0]
			return errors.Join(err, got.Err)
		})
		if err != nil {
			return err
		}
		if got.EndOffset < want.offset {
			return fmt.Errorf("OffsetForLeaderEpoch returns offset %d for epoch %d, which ends at %d",
				got.EndOffset, want.epoch, want.offset)
		}
	}
	return nil
}
