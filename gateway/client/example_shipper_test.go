package client_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"strings"
	"sync/atomic"
	"time"

	"troupe/gateway/client"
)

// ship produces one record per line and returns the number of records delivered. The host is the
// key, so the lines of each host stay in order. While the brokers are unreachable, lines are
// buffered; once the buffer is full, ship stops reading.
func ship(ctx context.Context, c *client.Client, topic, host string, lines io.Reader) (int64, error) {
	var delivered, lost atomic.Int64
	scanner := bufio.NewScanner(lines)
	for scanner.Scan() {
		r := &client.Record{Topic: topic, Key: []byte(host), Value: scanner.Bytes()} // Produce copies the bytes
		err := c.Produce(ctx, r, func(_ *client.Record, err error) {
			if err != nil {
				lost.Add(1)
				return
			}
			delivered.Add(1)
		})
		if err != nil {
			return delivered.Load(), err
		}
	}
	if err := c.Flush(ctx); err != nil {
		return delivered.Load(), err
	}
	if n := lost.Load(); n > 0 {
		return delivered.Load(), fmt.Errorf("delivery of %d lines failed or is unconfirmed", n)
	}
	return delivered.Load(), scanner.Err()
}

// This example ships log lines, packing many small records into large compressed batches.
func Example_logShipper() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := client.New(client.WithBroker(broker()), client.WithCompression(client.CodecZstd), client.WithLinger(50*time.Millisecond))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.CreateTopic(ctx, "logs", 6, nil); err != nil {
		log.Fatal(err)
	}

	shipped, err := ship(ctx, c, "logs", "web-1", strings.NewReader("GET /\nGET /basket\nPOST /order\n"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(shipped, "lines in partition", client.PartitionOf([]byte("web-1"), 6))

	if err := c.Consume(ctx, "logs", client.FromStart()); err != nil {
		log.Fatal(err)
	}
	for r, err := range c.Records(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s: %s\n", r.Key, r.Value)
		shipped--
		if shipped == 0 {
			break
		}
	}
	// Output:
	// 3 lines in partition 5
	// web-1: GET /
	// web-1: GET /basket
	// web-1: POST /order
}
