package memory

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Kafka's clients here share encoded requests and discard large responses. Those of a library would
// each hold a copy of a large record.

// kafkaWriter writes a batch of count records at a time.
func kafkaWriter(d dataset, count int, value func() []byte, codec batch.Codec) connector {
	const version = 11
	// Two partitions get the writes, because each needs a frame of its own.
	frames := sync.OnceValues(func() (frames [2][]byte, err error) {
		builder := batch.NewBuilder(codec)
		for range count {
			builder.Append(id.Timestamp(time.Now().UnixMilli()), nil, value(), nil)
		}
		records, err := builder.Build(batch.NoProducer, -1, -1)
		for n := range frames {
			frames[n] = encodeKafka(&kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: 30_000,
				Topics: []kmsg.ProduceRequestTopic{{Topic: d.topic,
					Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: d.partition(n), Records: records}}}}})
		}
		return frames, err
	})
	return func(_ context.Context, b *broker, n int) (step, error) {
		frames, err := frames()
		return func(ctx context.Context) error {
			response := &kmsg.ProduceResponse{Version: version}
			if _, err := b.exchangeKafka(ctx, frames[n%len(frames)], response); err != nil {
				return err
			}
			if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
				return errors.New("the response to a write lacks its partition")
			}
			return kafkaOutcome(response.Topics[0].Partitions[0].ErrorCode)
		}, err
	}
}

// kafkaReader fetches the large record of its partition, with the limits of Java's consumer.
func kafkaReader(d dataset) connector {
	const version = 12
	return func(_ context.Context, b *broker, n int) (step, error) {
		fetch, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		partition.Partition, partition.PartitionMaxBytes = d.partition(n), 1<<20
		fetch.Version, fetch.MaxBytes, fetch.MinBytes, fetch.MaxWaitMillis = version, 50<<20, 1, 500
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: d.topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		frame := encodeKafka(fetch)
		return func(ctx context.Context) error {
			response := &kmsg.FetchResponse{Version: version}
			if large, err := b.exchangeKafka(ctx, frame, response); large || err != nil {
				return err
			}
			code := response.ErrorCode
			for _, t := range response.Topics {
				for _, p := range t.Partitions {
					code = cmp.Or(code, p.ErrorCode)
				}
			}
			return cmp.Or(kafkaOutcome(code), errEmpty)
		}, nil
	}
}

func kafkaOutcome(code int16) error {
	err := kerr.ErrorForCode(code)
	if kerr.IsRetriable(err) {
		return retriable(err)
	}
	return err
}

func encodeKafka(r kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("memory")).AppendRequest(nil, r, 1)
}

// exchangeKafka sends a frame on a new connection, and decodes the response, whose version must be flexible.
// A response with room for a large record is only read, and reported as large. As for Kafka's clients, a
// lost connection is retriable.
func (b *broker) exchangeKafka(ctx context.Context, frame []byte, response kmsg.Response) (large bool, err error) {
	const headerBytes = 5 // the correlation ID, and an empty list of tags
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", b.Kafka)
	if err != nil {
		return false, retriable(err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var size uint32
	if _, err = conn.Write(frame); err == nil {
		err = binary.Read(conn, binary.BigEndian, &size)
	}
	switch {
	case err != nil:
		return false, retriable(err)
	case size < headerBytes:
		return false, fmt.Errorf("invalid response length %d", size)
	case size >= largeBytes:
		if _, err := io.CopyN(io.Discard, conn, int64(size)); err != nil {
			return false, retriable(err)
		}
		return true, nil
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(conn, body); err != nil {
		return false, retriable(err)
	}
	return false, response.ReadFrom(body[headerBytes:])
}
