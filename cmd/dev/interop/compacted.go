package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// codecs begins with the two that every client can read.
var codecs = []kgo.CompressionCodec{
	kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
}

// knownTopic is a topic whose records are known, and where its consumers start.
type knownTopic struct {
	name string
	log  keyedLog // It is derived from the writes, not read from the brokers.
	ends []int64
	// starts holds, by consumer, the offset to start at in each partition.
	starts map[string][]int64
}

// groupMember is the consumer that starts at its group's committed offsets.
const groupMember = "group"

// readCompacted has each client read the compacted access log in three ways at once: from the start,
// from removed offsets, and in a group. Then the client sends a record without a key.
func readCompacted(ctx context.Context, t *trial) ([]outcome, error) {
	byGzipOnly := map[bool]*knownTopic{}
	topics, readings := map[*session]*knownTopic{}, map[*session]*reading{}
	for _, c := range t.clients {
		topic := byGzipOnly[c.gzipOnly]
		if topic == nil {
			var err error
			if topic, err = t.prepareCompacted(ctx, c.gzipOnly); err != nil {
				return nil, err
			}
			byGzipOnly[c.gzipOnly] = topic
		}
		s, r := newSession(c), newReading()
		s.onEvent, topics[s], readings[s] = r.apply, topic, r
		if err := t.startReaders(ctx, s, topic); err != nil {
			return nil, err
		}
	}
	t.step("reading to the end", func(s *session) { t.checkReads(ctx, s, topics[s], readings[s]) })
	t.step("sending a record without a key", func(s *session) { t.checkKeyless(ctx, s, readings[s]) })
	var outcomes []outcome
	for _, s := range t.sessions {
		if o := s.failed(); o != nil {
			outcomes = append(outcomes, *o)
			continue
		}
		detail := fmt.Sprintf("%d records; error for a record without a key: %s",
			topics[s].log.len(), readings[s].result(null).err)
		outcomes = append(outcomes, outcome{pass, detail})
	}
	return outcomes, nil
}

// startReaders starts a client's program, and a consumer for each of the topic's starts.
func (t *trial) startReaders(ctx context.Context, s *session, topic *knownTopic) error {
	if err := t.cluster.commit(ctx, s.name, topic.name, topic.starts[groupMember], -1); err != nil {
		return err
	}
	if err := t.startSession(ctx, s, topic.name, 0); err != nil {
		return err
	}
	for member, offsets := range topic.starts {
		if member == groupMember {
			s.command("join " + member)
		} else {
			s.command("read " + member + " " + strings.Trim(fmt.Sprint(offsets), "[]"))
		}
	}
	return nil
}

// prepareCompacted writes the access log to a new topic and waits for compaction. There is one
// partition per codec, and one more in which the codecs alternate.
func (t *trial) prepareCompacted(ctx context.Context, gzipOnly bool) (*knownTopic, error) {
	topic, codecs := &knownTopic{name: "access-log"}, codecs
	if gzipOnly {
		topic.name, codecs = "access-log-gzip", codecs[:2]
	}
	if err := t.cluster.createTopics(ctx, []string{topic.name}, len(codecs)+1, quickCompaction); err != nil {
		return nil, err
	}
	lines, err := readAccessLog(t.dirs)
	if err != nil {
		return nil, err
	}
	records := make([][]*kgo.Record, len(codecs)+1)
	for _, line := range lines {
		p := int(crc32.ChecksumIEEE([]byte(line.address))) % len(records)
		r := &kgo.Record{Topic: topic.name, Partition: int32(p), Key: []byte(line.address)}
		if !line.notFound() {
			r.Value = []byte(line.text)
		}
		records[p] = append(records[p], r)
	}
	mixed := records[len(codecs)]
	for i, codec := range codecs {
		part := slices.Concat(records[i], mixed[i*len(mixed)/len(codecs):(i+1)*len(mixed)/len(codecs)])
		err := t.cluster.produce(ctx, part,
			manualPartitions, kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(16<<10))
		if err != nil {
			return nil, err
		}
	}
	written := keyedLogOf(slices.Concat(records...), len(records))
	topic.log = written.latest()
	if _, topic.ends, err = t.cluster.awaitCompacted(ctx, topic.name); err != nil {
		return nil, err
	}
	t.logf("%s: %d records were compacted to %d", topic.name, written.len(), topic.log.len())
	removed, err := removedOffsets(topic.log)
	if err != nil {
		return nil, err
	}
	committed := slices.Clone(removed)
	for p := 0; p < len(committed); p += 2 {
		committed[p] = 0
	}
	topic.starts = map[string][]int64{"start": make([]int64, len(removed)), "removed": removed, groupMember: committed}
	return topic, nil
}

// removedOffsets returns, for each partition, an offset in its second half that has no record.
func removedOffsets(log keyedLog) ([]int64, error) {
	var offsets []int64
	for p, entries := range log {
		for i := len(entries) / 2; i+1 < len(entries) && len(offsets) == p; i++ {
			if next := entries[i].offset + 1; next < entries[i+1].offset {
				offsets = append(offsets, next)
			}
		}
		if len(offsets) == p {
			return nil, fmt.Errorf("compaction removed no record from the second half of partition %d", p)
		}
	}
	return offsets, nil
}

// checkReads waits until all consumers of a client are at the end and its group has committed that,
// and checks what they received.
func (t *trial) checkReads(ctx context.Context, s *session, topic *knownTopic, r *reading) {
	for member, from := range topic.starts {
		s.await(ctx, t.timeout, "reading", func() error { return r.checkReached(member, topic.ends) })
		if o := r.compare(member, topic.log, from); o != nil {
			s.fail(o.verdict, o.detail)
		}
	}
	s.await(ctx, t.timeout, "committing", func() error {
		return t.cluster.checkCommitted(ctx, s.name, topic.name, topic.ends)
	})
}

// invalidRecord matches the names and descriptions that the libraries have for INVALID_RECORD.
var invalidRecord = regexp.MustCompile(`(?i)invalid.?record|validat`)

// checkKeyless checks that a record without a key fails, and that the producer works afterwards.
func (t *trial) checkKeyless(ctx context.Context, s *session, r *reading) {
	sendAndWait := func(key string) send {
		s.command(fmt.Sprintf("send 0 %s %d", key, steadyBytes))
		s.await(ctx, t.timeout, "sending key "+key, func() error {
			if r.result(key).state == pending {
				return errors.New("the record was neither acknowledged nor failed")
			}
			return nil
		})
		return r.result(key)
	}
	switch keyless, keyed := sendAndWait(null), sendAndWait("0"); {
	case keyless.state == acked:
		s.fail(acceptsKeyless, "a record without a key was acknowledged")
	case keyed.state != acked && !s.invalidIsFatal:
		s.fail(sendFailed, "the record after the one without a key failed: "+keyed.err)
	case !invalidRecord.MatchString(keyless.err) && !s.invalidIsUnknown:
		s.fail(unclearError, "a record without a key failed with "+keyless.err)
	}
}
