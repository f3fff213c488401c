package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"troupe/gateway/tools/task"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	schemaIDHeader = "__value_schema_id"
	// serdePause is the time between two rounds of a serializer.
	serdePause = 300 * time.Millisecond
)

// schemaRun is the state of the scenario.
type schemaRun struct {
	*trial
	urls        []string
	serializers []*serializer
	producer    *kgo.Client

	mu      sync.Mutex
	written map[string]serdeMessage // by mark, which is the record's key and a part of its schema
	rounds  map[string]int          // completed, by language
	err     error
}

// runSerializers has Confluent's serializers register a new schema for every record, all in the same
// three subjects, while each broker is killed in turn. No call may fail. Then every language must
// decode every record, and each broker must return the schema of each ID.
func runSerializers(ctx context.Context, t *trial) (summary string, err error) {
	r := &schemaRun{trial: t, written: map[string]serdeMessage{}, rounds: map[string]int{}}
	for _, address := range t.cluster.layout.all(registryPort) {
		r.urls = append(r.urls, "http://"+address)
	}
	var topics []string
	for _, f := range serdeFormats {
		topics = append(topics, f.Topic)
	}
	if err := t.cluster.createTopics(ctx, topics, 1, nil); err != nil {
		return "", err
	}
	if r.producer, err = t.cluster.newClient(); err != nil {
		return "", err
	}
	defer r.producer.Close()
	if r.serializers, err = t.startSerializers(r.urls); err != nil {
		return "", err
	}
	var stop atomic.Bool
	var writers sync.WaitGroup
	for _, s := range r.serializers {
		writers.Go(func() { r.writeUntil(ctx, s, &stop) })
	}
	err = r.killInTurn(ctx)
	stop.Store(true)
	writers.Wait()
	if err == nil {
		err = r.err
	}
	if err == nil {
		err = r.checkRecords(ctx, topics)
	}
	if err == nil {
		err = r.checkIDs(ctx)
	}
	return fmt.Sprintf("Python, JavaScript and Go wrote %d records in 3 formats, each with a new schema, through %d "+
		"kills; each language read them all, and each ID has one schema", len(r.written), brokerCount), err
}

// killInTurn keeps each broker down until every serializer has completed whole rounds without it.
func (r *schemaRun) killInTurn(ctx context.Context) error {
	err := r.awaitRounds(ctx)
	for i := 0; i < brokerCount && err == nil; i++ {
		r.logf("killing broker %d", i)
		var whileDown error
		err = r.cluster.restart(ctx, i, syscall.SIGKILL, func() { whileDown = r.awaitRounds(ctx) })
		err = errors.Join(err, whileDown)
	}
	return err
}

// awaitRounds waits until every serializer has completed a round that began after the call.
func (r *schemaRun) awaitRounds(ctx context.Context) error {
	want := map[string]int{}
	err := retry(ctx, r.timeout, func(context.Context) (err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, s := range r.serializers {
			if want[s.language] == 0 {
				want[s.language] = r.rounds[s.language] + 2
			}
			if r.rounds[s.language] < want[s.language] && r.err == nil {
				err = fmt.Errorf("%s has stalled; see %s", s.language, s.logFile)
			}
		}
		return err
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(err, r.err)
}

// writeUntil writes and reads back one record of each format per round. Every other round puts the
// schema's GUID in a header.
func (r *schemaRun) writeUntil(ctx context.Context, s *serializer, stop *atomic.Bool) {
	var err error
	for round := 1; err == nil && !stop.Load(); round++ {
		for _, m := range serdeFormats {
			if s.language == "python" && m.Format == "PROTOBUF" {
				m.Schema = pythonDescriptors
			}
			mark := fmt.Sprintf("%s%s%dx", s.language, m.Topic, round)
			m.Schema, m.UseHeader = strings.ReplaceAll(m.Schema, "MARK", mark), round%2 == 0
			m.Order = &order{Number: round}
			m.Order.Address.City = "Zürich " + mark
			if err == nil {
				err = r.write(ctx, s, mark, m)
			}
		}
		r.mu.Lock()
		r.rounds[s.language], r.err = round, errors.Join(r.err, err)
		r.mu.Unlock()
		err = errors.Join(err, task.Sleep(ctx, serdePause))
	}
}

func (r *schemaRun) write(ctx context.Context, s *serializer, mark string, m serdeMessage) error {
	resp, err := s.call(m)
	if err != nil {
		return err
	}
	m.Value, m.Header = resp.Value, resp.Header
	if m.UseHeader != (m.Header != nil) {
		return fmt.Errorf("%s: the header is %x", mark, m.Header)
	}
	record := &kgo.Record{Topic: m.Topic, Key: []byte(mark), Value: m.Value}
	if m.UseHeader {
		record.Headers = []kgo.RecordHeader{{Key: schemaIDHeader, Value: m.Header}}
	}
	if err := r.producer.ProduceSync(ctx, record).FirstErr(); err != nil {
		return err
	}
	r.mu.Lock()
	r.written[mark] = m
	r.mu.Unlock()
	return s.checkRead(m, m.Value, m.Header)
}

// checkRecords consumes the topics, and has every language decode every record.
func (r *schemaRun) checkRecords(ctx context.Context, topics []string) error {
	var records []*kgo.Record
	for _, topic := range topics {
		some, err := r.cluster.readCommitted(ctx, topic)
		if err != nil {
			return err
		}
		records = append(records, some...)
	}
	if len(records) != len(r.written) {
		return fmt.Errorf("the topics have %d records, want %d", len(records), len(r.written))
	}
	for _, record := range records {
		var header []byte
		for _, h := range record.Headers {
			header = h.Value
		}
		for _, s := range r.serializers {
			if err := s.checkRead(r.written[string(record.Key)], record.Value, header); err != nil {
				return fmt.Errorf("record %s: %w", record.Key, err)
			}
		}
	}
	return nil
}

// checkIDs verifies that each broker resolves each record's ID or GUID to the schema that it was
// written with, and that no two of these schemas have the same ID.
func (r *schemaRun) checkIDs(ctx context.Context) error {
	marks := map[int]string{}
	for mark, m := range r.written {
		var path string
		if h := m.Header; m.UseHeader {
			path = fmt.Sprintf("/schemas/guids/%x-%x-%x-%x-%x", h[1:5], h[5:7], h[7:9], h[9:11], h[11:17])
		} else {
			path = fmt.Sprint("/schemas/ids/", binary.BigEndian.Uint32(m.Value[1:]))
		}
		for _, url := range r.urls {
			var got struct {
				ID         int
				Schema     string
				References []any
			}
			if err := getJSON(ctx, url+path, &got); err != nil {
				return err
			}
			if !strings.Contains(got.Schema, mark) || len(got.References) != 1 {
				return fmt.Errorf("%s%s returns %+v, want the schema of %s with one reference", url, path, got, mark)
			}
			if other := marks[got.ID]; other != "" && other != mark {
				return fmt.Errorf("ID %d has the schemas of both %s and %s", got.ID, other, mark)
			}
			marks[got.ID] = mark
		}
	}
	return nil
}

func getJSON(ctx context.Context, url string, v any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(v)
}
