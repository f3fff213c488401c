package bench

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
)

// keyedClient is a minimal Kafka client for partition 0 of KeyedTopic. It pipelines produce requests
// without limit, which client libraries do not, so millions of one-record batches load quickly.
type keyedClient struct {
	net.Conn
	from         *bufio.Reader
	stop         func() bool // cancels the close at the end of the context
	decompressor batch.Decompressor
}

// leaderTimeout is how long dialKeyed waits for the broker to serve the partition.
const leaderTimeout = time.Minute

// dialKeyed connects to a broker and waits until it serves the partition.
func dialKeyed(ctx context.Context, address string) (*keyedClient, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := &keyedClient{Conn: conn, from: bufio.NewReaderSize(conn, 64<<10)}
	c.stop = context.AfterFunc(ctx, func() { conn.Close() })
	for began := time.Now(); ; {
		resp, err := c.call(fetchKafka(KeyedTopic, 0, 1))
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		if _, err = fetchedKafka(resp); err == nil {
			return c, nil
		}
		if time.Since(began) > leaderTimeout || wait(ctx, 20*time.Millisecond) != nil {
			return nil, errors.Join(fmt.Errorf("%s does not serve topic %s: %w", address, KeyedTopic, err), c.Close())
		}
	}
}

// Close closes the connection.
func (c *keyedClient) Close() error {
	c.stop()
	return c.Conn.Close()
}

func (c *keyedClient) call(request []byte) ([]byte, error) {
	if _, err := c.Write(request); err != nil {
		return nil, err
	}
	return readFrame(c.from)
}

// produceAll sends n batches in order, and returns when all are acknowledged.
func (c *keyedClient) produceAll(n int64, build func(i int64) ([]byte, error)) error {
	failed := make(chan error, 2) // the first error is the cause: closing the connection ends the other side
	finish := func(err error) {
		failed <- err
		if err != nil {
			c.Conn.Close()
		}
	}
	go func() {
		to := bufio.NewWriterSize(c.Conn, 64<<10)
		for i := range n {
			records, err := build(i)
			if err == nil {
				_, err = to.Write(produceKafka(KeyedTopic, 0, records))
			}
			if err != nil {
				finish(err)
				return
			}
		}
		finish(to.Flush())
	}()
	var err error
	for i := int64(0); i < n && err == nil; i++ {
		var resp []byte
		if resp, err = readFrame(c.from); err == nil {
			_, err = writtenKafka(resp)
		}
	}
	finish(err)
	return cmp.Or(<-failed, <-failed)
}

// fetch visits the records of one fetch response and returns the offset after its last batch.
func (c *keyedClient) fetch(offset int64, maxBytes int32, visit func(*batch.Record)) (next int64, err error) {
	resp, err := c.call(fetchKafka(KeyedTopic, offset, maxBytes))
	if err != nil {
		return 0, err
	}
	r := kmsg.NewPtrFetchResponse()
	if err := decodeKafka(resp, kafkaFetchVersion, r); err != nil {
		return 0, err
	}
	p := &r.Topics[0].Partitions[0]
	if err := kafkaError(p.ErrorCode); err != nil {
		return 0, fmt.Errorf("fetch at offset %d: %w", offset, err)
	}
	next = offset
	for rest := p.RecordBatches; len(rest) > 0; {
		h, err := batch.ParseHeader(rest)
		if err != nil || h.Size() > len(rest) {
			break // Kafka may truncate the last batch
		}
		err = c.decompressor.Walk(rest, h.Size(), 0, func(r *batch.Record) bool { visit(r); return true })
		if err != nil {
			return 0, err
		}
		next, rest = int64(h.NextOffset()), rest[h.Size():]
	}
	return next, nil
}

// alter sets topic settings, given as pairs of name and value.
func (c *keyedClient) alter(pairs ...string) error {
	const version = 1
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: KeyedTopic,
	}
	for i := 0; i < len(pairs); i += 2 {
		resource.Configs = append(resource.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pairs[i], Value: &pairs[i+1]})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Version, request.Resources = version, append(request.Resources, resource)
	resp, err := c.call(kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, request, 1))
	if err != nil {
		return err
	}
	response := kmsg.NewPtrIncrementalAlterConfigsResponse()
	if err := decodeKafka(resp, version, response); err != nil {
		return err
	}
	if err := kafkaError(response.Resources[0].ErrorCode); err != nil {
		return fmt.Errorf("set %v: %w", pairs, err)
	}
	return nil
}
