package simtest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
)

// kafkaConn is a minimal Kafka client. It supports only versions without tagged fields.
type kafkaConn struct{ net.Conn }

func dial(p *Process, broker int) kafkaConn {
	return kafkaConn{must(p.Dial(p.Context(), "tcp", p.Brokers()[broker]))}
}

func (c kafkaConn) send(r kmsg.Request) error {
	_, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1))
	return err
}

func (c kafkaConn) receive() ([]byte, error) {
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(c, frame)
	return frame[4:], err
}

func (c kafkaConn) call(r kmsg.Request) (kmsg.Response, error) {
	if err := c.send(r); err != nil {
		return nil, err
	}
	body, err := c.receive()
	if err != nil {
		return nil, err
	}
	response := r.ResponseKind()
	return response, response.ReadFrom(body)
}

func metadata(topic string, create bool) *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Version: 4, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: create}
}

func TestWhatAClientSeesOfFaults(t *testing.T) {
	call := func(_ *Process, c kafkaConn) error { _, err := c.call(metadata("x", false)); return err }
	read := func(_ *Process, c kafkaConn) error { _, err := c.receive(); return err }
	redial := func(p *Process, _ kafkaConn) error {
		ctx, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		_, err := p.Dial(ctx, "tcp", p.Brokers()[1])
		return err
	}
	// The fault lasts from 1s to 4s. The client is beside broker a, and uses broker b from 2s on.
	for _, c := range []struct {
		fault string
		use   func(*Process, kafkaConn) error
		err   error
		at    time.Duration
	}{
		{"kill b", read, syscall.ECONNRESET, 2 * time.Second},
		{"kill b", redial, syscall.ECONNREFUSED, 2 * time.Second},
		{"unplug b", call, syscall.ECONNRESET, 4 * time.Second},
		{"unplug b", read, syscall.ECONNRESET, 16 * time.Second},
		{"unplug b", redial, context.DeadlineExceeded, 3 * time.Second},
		{"pause b", call, nil, 4 * time.Second},
		{"partition a from b", call, nil, 4 * time.Second},
		{"partition b to a", call, nil, 4 * time.Second},
		{"partition c from b", call, nil, 2 * time.Second},
		{"isolate app", call, nil, 4 * time.Second},
		{"lose-responses app", call, syscall.ECONNRESET, 4 * time.Second},
	} {
		pass(t, "brokers 3\n1s "+c.fault+" for 3s", await(4500*time.Millisecond, func(p *Process) error {
			start, conn := time.Now(), dial(p, 1)
			time.Sleep(2 * time.Second)
			err := c.use(p, conn)
			if at := time.Since(start).Round(time.Second); !errors.Is(err, c.err) || at != c.at {
				return fmt.Errorf("got %v at %v, want %v at %v", err, at, c.err, c.at)
			}
			return nil
		}))
	}
}

func TestRequestsTakeEffectWhileResponsesAreLost(t *testing.T) {
	pass(t, "0s lose-responses app for 1s", await(2*time.Second, func(p *Process) error {
		if _, err := dial(p, 0).call(metadata("created", true)); err == nil {
			return errors.New("the response arrived")
		}
		found := must(dial(p, 0).call(metadata("created", false))).(*kmsg.MetadataResponse).Topics[0]
		if found.ErrorCode != 0 {
			return fmt.Errorf("the topic was not created: error code %d", found.ErrorCode)
		}
		return nil
	}))
}

func TestKafkaClientsAreRedirectedToTheLeader(t *testing.T) {
	const notLeader = 6
	pass(t, "brokers 3\ntopic orders", await(0, func(p *Process) error {
		m := must(dial(p, 0).call(metadata("orders", false))).(*kmsg.MetadataResponse)
		produce := &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: oneRecord()}}},
		}}
		for _, b := range m.Brokers {
			conn := kafkaConn{must(p.Dial(p.Context(), "tcp", fmt.Sprint(b.Host, ":", b.Port)))}
			code := must(conn.call(produce)).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
			if leads := b.NodeID == m.Topics[0].Partitions[0].Leader; leads && code != 0 || !leads && code != notLeader {
				return fmt.Errorf("%s (leader: %v) returned error code %d", b.Host, leads, code)
			}
		}
		if len(m.Brokers) != 3 {
			return fmt.Errorf("brokers: %+v", m.Brokers)
		}
		return nil
	}))
}

func TestWritesBlockWhileTheBrokerDoesNotRead(t *testing.T) {
	pass(t, "100ms pause a for 2s", await(3*time.Second, func(p *Process) error {
		conn, large := dial(p, 0), metadata(strings.Repeat("x", 30_000), false)
		time.Sleep(200 * time.Millisecond)
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		sent, err := 0, error(nil)
		for ; err == nil && sent < 1000; sent++ {
			err = conn.send(large)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("got %v after %d requests, want a timeout", err, sent)
		}
		for range sent - 1 {
			if _, err := conn.receive(); err != nil {
				return err
			}
		}
		return nil
	}))
}

func TestBadInputBreaksOnlyItsConnection(t *testing.T) {
	r := pass(t, "", await(0, func(p *Process) error {
		for _, bytes := range []string{"\x16\x03\x01\x02\x00", "\x00\x00\x00\x01x", "\x00\x00\x00\x00"} {
			conn := dial(p, 0)
			must(io.WriteString(conn, bytes))
			if _, err := io.ReadAll(conn); !errors.Is(err, syscall.ECONNRESET) {
				return fmt.Errorf("after %q: %v", bytes, err)
			}
		}
		if _, err := p.Dial(p.Context(), "tcp", "elsewhere:9092"); err == nil {
			return errors.New("connected to an unknown address")
		}
		_, err := dial(p, 0).call(metadata("x", false))
		return err
	}))
	if notes := fmt.Sprint(r.Notes); !strings.Contains(notes, "TLS") || !strings.Contains(notes, "broker-a:9092") {
		t.Errorf("notes: %s", notes)
	}
}

// oneRecord returns a batch for a Produce request.
func oneRecord() []byte {
	b := batch.NewBuilder(must(batch.ParseCodec("none")))
	b.Append(0, nil, []byte("value"), nil)
	return must(b.Build(batch.NoProducer, -1, -1))
}
