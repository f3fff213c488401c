package main

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/partitions"
)

// retryNotice tells whoever waits for a produce why it does not go on: after a moment, since most trouble is over by then, and
// then now and again.
type retryNotice struct {
	out    io.Writer
	broker string
	now    func() time.Time

	mu    sync.Mutex
	since time.Time // of the first failed attempt after the last success; zero: there was none
	told  time.Time
}

// How long a failure lasts before it is told, and how long until it is told again.
const (
	retryPatience = time.Second
	retryInterval = 10 * time.Second
)

// note takes a failed attempt that will be made again.
func (n *retryNotice) note(topic string, partition int32, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.now()
	if n.since.IsZero() {
		n.since = now
	}
	if now.Sub(n.since) < retryPatience || now.Sub(n.told) < retryInterval {
		return
	}
	n.told = now
	reason := oneLine(err)
	if errors.Is(err, client.ErrUnreachable) {
		reason = "cannot reach a broker at " + n.broker
	}
	cause, reason := partitions.CutBrokersDown(reason)
	if cause != "" {
		cause += ": "
	}
	fmt.Fprintf(n.out, "%swaiting to write to partition %d of topic %s: %s\n", cause, partition, topic, reason)
}

// over takes a success.
func (n *retryNotice) over() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.since = time.Time{}
}
