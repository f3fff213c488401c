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

// retryNotice tells the user why a produce is stalled. It waits briefly first, since most errors
// are transient, and then repeats periodically.
type retryNotice struct {
	out    io.Writer
	broker string
	now    func() time.Time

	mu          sync.Mutex
	since       time.Time // the first failed attempt since the last success; zero if none
	lastPrinted time.Time
}

// How long a failure lasts before it is first reported, and the time between reports.
const (
	retryNoticeDelay = time.Second
	retryInterval    = 10 * time.Second
)

// note records a failed attempt that will be retried.
func (n *retryNotice) note(topic string, partition int32, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.now()
	if n.since.IsZero() {
		n.since = now
	}
	if now.Sub(n.since) < retryNoticeDelay || now.Sub(n.lastPrinted) < retryInterval {
		return
	}
	n.lastPrinted = now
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

// succeeded records a success.
func (n *retryNotice) succeeded() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.since = time.Time{}
}
