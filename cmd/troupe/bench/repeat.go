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

// Repeat sends one request repeatedly on one connection, with several in flight. The request either
// produces Batch to partition 0 of a topic, or fetches such batches from it.
type Repeat struct {
	Protocol Protocol
	Address  string
	Topic    string
	Batch    []byte
	// MostBytes is the max size of a fetch, which always returns at least one batch. 0 means
	// produce.
	MostBytes int32
	From      int64 // where to read
	InFlight  int
	// Requests and Duration are lower bounds of the run. If both are 0, one request is sent.
	Requests int
	Duration time.Duration
}

// Repeated is the result of a Repeat.
type Repeated struct {
	Requests int64
	Batches  int64 // written or read
	Offset   int64 // of the last batch written
}

// Run sends the requests, and returns after the last response or the first error.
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
	inFlight, sent := make(chan struct{}, max(r.InFlight-1, 0)), make(chan error, 1)
	go func() {
		sent <- r.send(conn, inFlight)
		close(inFlight)
	}()
	for range inFlight {
		if err == nil {
			if err = r.take(from, &got); err != nil {
				conn.Close() // stops the sender
			}
		}
	}
	if err != nil {
		return got, errors.Join(fmt.Errorf("%s: %w", r.Protocol.Name, err), ctx.Err())
	}
	return got, errors.Join(<-sent, ctx.Err())
}

// send writes the requests. Each holds a place in inFlight from just before it is written until the
// reader starts waiting for its response.
func (r Repeat) send(conn net.Conn, inFlight chan<- struct{}) error {
	request := r.Protocol.produce(r.Topic, 0, r.Batch)
	if r.MostBytes > 0 {
		request = r.Protocol.fetch(r.Topic, r.From, r.MostBytes)
	}
	began := time.Now()
	for n := 0; n == 0 || n < r.Requests || time.Since(began) < r.Duration; n++ {
		inFlight <- struct{}{}
		if _, err := conn.Write(request); err != nil {
			return err
		}
	}
	return nil
}

// take reads a response and counts its batches.
func (r Repeat) take(from *bufio.Reader, got *Repeated) error {
	resp, err := protocol.ReadFrame(from, protocol.MaxFrameBytes)
	if err != nil {
		return err
	}
	got.Requests++
	if r.MostBytes == 0 {
		got.Batches++
		got.Offset, err = r.Protocol.written(resp)
		return err
	}
	bytes, err := r.Protocol.fetched(resp)
	if err == nil && (bytes == 0 || bytes%int64(len(r.Batch)) != 0) {
		err = fmt.Errorf("fetched %d bytes; expected whole batches of %d bytes each", bytes, len(r.Batch))
	}
	got.Batches += bytes / int64(len(r.Batch))
	return err
}
