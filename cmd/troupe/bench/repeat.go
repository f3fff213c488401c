package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"troupe/gateway/protocol"
)

// Repeat is one request that is sent over and over on one connection, some of them under way at a time. It writes a batch to partition 0 of
// a topic, or reads such batches from there.
type Repeat struct {
	Protocol Protocol
	Address  string
	Topic    string
	Batch    []byte
	// MostBytes is what an answer may bring; one batch comes however large. 0: the request writes.
	MostBytes int32
	From      int64 // where to read
	InFlight  int
	// At least so many requests are sent, for at least so long; one if neither is said.
	Requests int
	Duration time.Duration
}

// Repeated is what came of it.
type Repeated struct {
	Requests int64
	Batches  int64 // written or read
	Offset   int64 // of the last that was written
}

// Run sends the requests and returns when all are answered, or the first one badly.
func (r Repeat) Run(ctx context.Context) (got Repeated, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", r.Address)
	if err != nil {
		return got, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	from := bufio.NewReaderSize(conn, 1<<20)
	if r.Protocol.greet != nil {
		if _, err := conn.Write(r.Protocol.greet()); err != nil {
			return got, err
		}
		if _, err := protocol.ReadFrame(from, protocol.DefaultFrameBytes); err != nil {
			return got, err
		}
	}
	underWay, sent := make(chan struct{}, max(r.InFlight-1, 0)), make(chan error, 1)
	go func() {
		sent <- r.send(conn, underWay)
		close(underWay)
	}()
	for range underWay {
		if err == nil {
			if err = r.take(from, &got); err != nil {
				conn.Close() // whoever sends is to end, too
			}
		}
	}
	if err != nil {
		return got, errors.Join(fmt.Errorf("%s: %w", r.Protocol.Name, err), ctx.Err())
	}
	return got, errors.Join(<-sent, ctx.Err())
}

// send writes requests. Each is under way from just before it is written until its answer is waited for.
func (r Repeat) send(conn net.Conn, underWay chan<- struct{}) error {
	request := r.Protocol.produce(r.Topic, 0, r.Batch)
	if r.MostBytes > 0 {
		request = r.Protocol.fetch(r.Topic, r.From, r.MostBytes)
	}
	began := time.Now()
	for n := 0; n == 0 || n < r.Requests || time.Since(began) < r.Duration; n++ {
		underWay <- struct{}{}
		if _, err := conn.Write(request); err != nil {
			return err
		}
	}
	return nil
}

// take reads an answer and counts what it says.
func (r Repeat) take(from *bufio.Reader, got *Repeated) error {
	answer, err := protocol.ReadFrame(from, protocol.MaxFrameBytes)
	if err != nil {
		return err
	}
	got.Requests++
	if r.MostBytes == 0 {
		got.Batches++
		got.Offset, err = r.Protocol.written(answer)
		return err
	}
	bytes, err := r.Protocol.fetched(answer)
	if err == nil && (bytes == 0 || bytes%int64(len(r.Batch)) != 0) {
		err = fmt.Errorf("fetched %d bytes; expected whole batches of %d bytes each", bytes, len(r.Batch))
	}
	got.Batches += bytes / int64(len(r.Batch))
	return err
}
