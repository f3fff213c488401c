package crowd

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/task"
)

const (
	addresses       = 20
	fetcherEvery    = 10
	fetchPartitions = 4
	topicPartitions = 100
	retryBackoff    = time.Second
)

func topicName(i int) string { return fmt.Sprint("crowd-", i) }

// client is one connection. Unlike a client library it never reconnects, which would hide a refusal.
type client struct {
	conn    net.Conn
	source  net.IP
	topic   string
	first   int // of the partitions that it fetches
	fetches bool
}

// newClient returns the client with a number. Together, the fetchers cover all partitions.
func newClient(i, topics int) *client {
	group := i / fetcherEvery
	return &client{
		source: net.IPv4(127, 0, 1, byte(1+group%addresses)), fetches: i%fetcherEvery == 0,
		topic: topicName(group % topics), first: group / topics * fetchPartitions % topicPartitions,
	}
}

// join connects, and returns when the topic has leaders and, for a fetcher, a fetch has succeeded. The
// connection closes when ctx ends.
func (c *client) join(ctx context.Context, broker string) (err error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: c.source}}
	if c.conn, err = dialer.DialContext(ctx, "tcp", broker); err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { c.conn.Close() })
	if err := c.ping(); err != nil {
		return err
	}
	for {
		ok, err := c.hasLeaders()
		if ok && c.fetches {
			ok, err = c.fetch(0)
		}
		if ok || err != nil {
			return err
		}
		if err := task.Sleep(ctx, retryBackoff); err != nil {
			return err
		}
	}
}

// stay fetches or idles until a context ends, and then checks that the connection still works.
func (c *client) stay(until context.Context) error {
	for c.fetches && until.Err() == nil {
		if ok, err := c.fetch(500); err != nil {
			return err
		} else if !ok {
			return fmt.Errorf("a fetch from %s returned an error code", c.topic)
		}
	}
	<-until.Done()
	return c.ping()
}

func (c *client) ping() error {
	return c.call(&kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{})
}

func (c *client) hasLeaders() (bool, error) {
	var resp kmsg.MetadataResponse
	err := c.call(&kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: &c.topic}}}, &resp)
	led := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Leader >= 0 {
				led++
			}
		}
	}
	return led == topicPartitions, err
}

// fetch reports whether all partitions responded without an error. It has the Java client's limits.
func (c *client) fetch(waitMillis int32) (bool, error) {
	topic := kmsg.FetchRequestTopic{Topic: c.topic}
	for i := range fetchPartitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes = int32(c.first+i), 1<<20
		topic.Partitions = append(topic.Partitions, p)
	}
	var resp kmsg.FetchResponse
	err := c.call(&kmsg.FetchRequest{
		Version: 11, ReplicaID: -1, SessionEpoch: -1, MaxWaitMillis: waitMillis, MinBytes: 1, MaxBytes: 50 << 20,
		Topics: []kmsg.FetchRequestTopic{topic},
	}, &resp)
	served := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				served++
			}
		}
	}
	return served == fetchPartitions, err
}

// call sends a request of a version without tagged fields, and reads its response.
func (c *client) call(req kmsg.Request, resp kmsg.Response) error {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("crowd"))
	if _, err := c.conn.Write(formatter.AppendRequest(nil, req, 1)); err != nil {
		return err
	}
	var header [8]byte // length and correlation ID
	if _, err := io.ReadFull(c.conn, header[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint32(header[:])-4)
	if _, err := io.ReadFull(c.conn, body); err != nil {
		return err
	}
	resp.SetVersion(req.GetVersion())
	return resp.ReadFrom(body)
}
