package workload

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"

	"troupe/gateway/tools/task"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxResponseBytes is twice the limit of a fetch.
const maxResponseBytes = 2 * fetchBytes

// A connection sends encoded requests to one broker, without a client library. Requests and
// responses must have flexible versions.
type connection struct {
	net.Conn
	partitions []int32 // those that the broker leads
	buffer     []byte  // the last response
}

// dialLeaders opens n connections to each broker that leads a partition of the topic. They are
// closed when ctx ends.
func (t *target) dialLeaders(ctx context.Context, n int) ([]*connection, error) {
	var leaders map[string][]int32
	err := withAdmin(ctx, t.seeds, t.TLS, func(ctx context.Context, c *kgo.Client) error {
		return retry(ctx, func() (err error) {
			leaders, err = t.leaders(ctx, c)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	dial := new(net.Dialer).DialContext
	if t.TLS != nil {
		dial = (&tls.Dialer{Config: t.TLS}).DialContext
	}
	var all []*connection
	for _, address := range slices.Sorted(maps.Keys(leaders)) {
		for range n {
			conn, err := dial(ctx, "tcp", address)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { conn.Close() })
			all = append(all, &connection{Conn: conn, partitions: leaders[address]})
		}
	}
	return all, nil
}

// leaders returns the topic's partitions by the address of their leader.
func (t *target) leaders(ctx context.Context, c *kgo.Client) (map[string][]int32, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.topic}}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != t.Partitions {
		return nil, fmt.Errorf("topic %s does not have %d partitions", t.topic, t.Partitions)
	}
	addresses, leaders := map[int32]string{}, map[string][]int32{}
	for _, b := range response.Brokers {
		addresses[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, p := range response.Topics[0].Partitions {
		address, ok := addresses[p.Leader]
		if !ok {
			return nil, fmt.Errorf("partition %d of %s has no leader", p.Partition, t.topic)
		}
		leaders[address] = append(leaders[address], p.Partition)
	}
	return leaders, nil
}

// encode returns a request's frame. A broker responds in order, so all requests have the same
// correlation ID.
func encode(r kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("replay")).AppendRequest(nil, r, 1)
}

// receive decodes the next response. Its byte slices are valid until the next call.
func (c *connection) receive(r kmsg.Response) error {
	const headerBytes = 5 // the correlation ID, and an empty list of tags
	var prefix [4]byte
	if _, err := io.ReadFull(c, prefix[:]); err != nil {
		return err
	}
	n := int(binary.BigEndian.Uint32(prefix[:]))
	if n < headerBytes || n > maxResponseBytes {
		return fmt.Errorf("invalid response length %d", n)
	}
	c.buffer = slices.Grow(c.buffer[:0], n)[:n]
	if _, err := io.ReadFull(c, c.buffer); err != nil {
		return err
	}
	return r.ReadFrom(c.buffer[headerBytes:])
}

// eachConnection calls do for all connections concurrently, and returns the first error.
func eachConnection(all []*connection, do func(*connection) error) (err error) {
	return task.All(all, len(all), do)
}
