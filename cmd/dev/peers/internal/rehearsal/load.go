package rehearsal

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
)

const (
	plainTopic         = "access-plain"
	compactedTopic     = "access-compacted"
	transactionalTopic = "access-transactional"
	trimmedTopic       = "access-trimmed"

	rehearsalPartitions = 3
)

// accessRecords returns n lines of the access log, which repeats, keyed by the client's address. In
// the compacted topic, a 404 response deletes its key.
func (r *rehearsal) accessRecords(topic string, first, n int) (records []*kgo.Record) {
	for i := first; i < first+n; i++ {
		line := r.lines[i%len(r.lines)]
		record := &kgo.Record{Topic: topic, Key: line.Client, Value: line.Text, Headers: []kgo.RecordHeader{
			{Key: "line", Value: strconv.AppendInt(nil, int64(i), 10)}, {Key: "null"},
		}}
		if topic == compactedTopic && bytes.Contains(line.Text, []byte(`" 404 `)) {
			record.Value = nil
		}
		records = append(records, record)
	}
	return records
}

// produceLines writes lines of the access log as the application.
func (r *rehearsal) produceLines(ctx context.Context, to side, topic string, first, n int) error {
	c, err := to.client()
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, rig.ClientTimeout)
	defer cancel()
	return c.ProduceSync(ctx, r.accessRecords(topic, first, n)...).FirstErr()
}

// accessLoad writes the access log to the four topics of Kafka. Every fourth transaction is aborted.
type accessLoad struct {
	*rehearsal
	plain, transactional *kgo.Client
	written, rounds      int
}

// write writes the next n lines. It fails only if Kafka stays down.
func (l *accessLoad) write(ctx context.Context, n int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, rig.ClientTimeout)
	defer cancel()
	if l.plain == nil {
		if l.plain, err = l.source.client(kgo.ProducerBatchCompression(kgo.ZstdCompression())); err != nil {
			return err
		}
	}
	var records []*kgo.Record
	for _, topic := range []string{plainTopic, compactedTopic, trimmedTopic} {
		records = append(records, l.accessRecords(topic, l.written, n)...)
	}
	if err := l.plain.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	l.rounds++
	err = eventually(ctx, rig.ClientTimeout, func() error { return l.transact(ctx, n, l.rounds%4 != 0) })
	l.written += n
	return err
}

func (l *accessLoad) transact(ctx context.Context, n int, commit bool) (err error) {
	if l.transactional == nil {
		if l.transactional, err = l.source.client(kgo.TransactionalID("load")); err != nil {
			return err
		}
	}
	if err = l.transactional.BeginTransaction(); err == nil {
		err = l.transactional.ProduceSync(ctx, l.accessRecords(transactionalTopic, l.written, n)...).FirstErr()
	}
	if err == nil {
		err = l.transactional.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	}
	if err != nil { // the next client aborts the transaction
		l.transactional.Close()
		l.transactional = nil
	}
	return err
}

// keepWriting writes about 400 lines per second to each topic, until the returned function is called.
func (l *accessLoad) keepWriting(ctx context.Context) (stop func() error) {
	stopped, result := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			select {
			case <-stopped:
				result <- nil
				return
			case <-time.After(200 * time.Millisecond):
			}
			if err := l.write(ctx, 100); err != nil {
				result <- err
				return
			}
		}
	}()
	return func() error {
		close(stopped)
		return <-result
	}
}

func (l *accessLoad) close() {
	for _, c := range []*kgo.Client{l.plain, l.transactional} {
		if c != nil {
			c.Close()
		}
	}
}

// trim deletes the records below an offset in every partition of the trimmed topic.
func (r *rehearsal) trim(ctx context.Context, offset int64) error {
	var offsets kadm.Offsets
	for p := range int32(rehearsalPartitions) {
		offsets.AddOffset(trimmedTopic, p, offset, -1)
	}
	return r.asSuperUser(func(c *kgo.Client) error {
		deleted, err := kadm.NewClient(c).DeleteRecords(ctx, offsets)
		return errors.Join(err, deleted.Error())
	})
}
