package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions"
)

// storeNoticeDelay is longer than an ordinary download.
const storeNoticeDelay = 2 * time.Second

// storeNotice tells the user that a read is waiting for the object store. An outage affects all
// partitions alike, so it names one in each RetryInterval.
type storeNotice struct {
	out io.Writer
	now func() time.Time

	mu          sync.Mutex
	lastPrinted time.Time
	hadCause    bool // of the last notice
}

// WithStoreNotice returns the option that prints such notices.
func (s *Session) WithStoreNotice() client.Option {
	return client.WithStoreWait((&storeNotice{out: s.Problems, now: time.Now}).note)
}

func (n *storeNotice) note(w client.StoreWait) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.now()
	cause, hasCause := errors.AsType[*protocol.Error](w.Err)
	if w.Waited < storeNoticeDelay || now.Sub(n.lastPrinted) < RetryInterval && (n.hadCause || !hasCause) {
		return
	}
	n.lastPrinted, n.hadCause = now, hasCause
	reason := fmt.Sprintf("the broker's download has not finished after %v", w.Waited.Round(time.Second))
	if hasCause {
		reason = cause.Message
		if _, rest, ok := strings.Cut(reason, partitions.ErrObjectStore.Error()+": "); ok {
			reason = rest
		}
	}
	fmt.Fprintf(n.out, "waiting for the object store to read partition %d of topic %s: %s\n",
		w.Partition, w.Topic, reason)
}

// RetryNotice tells the user why a produce is stalled. It waits briefly first, since most errors
// are transient, and then repeats periodically.
type RetryNotice struct {
	Out    io.Writer
	Broker string
	Now    func() time.Time

	mu          sync.Mutex
	since       time.Time // the first failed attempt since the last success; zero if none
	lastPrinted time.Time
}

// How long a failure lasts before it is first reported, and the time between reports.
const (
	RetryNoticeDelay = time.Second
	RetryInterval    = 10 * time.Second
)

// Note records a failed attempt that will be retried.
func (n *RetryNotice) Note(topic string, partition int32, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.Now()
	if n.since.IsZero() {
		n.since = now
	}
	if now.Sub(n.since) < RetryNoticeDelay || now.Sub(n.lastPrinted) < RetryInterval {
		return
	}
	n.lastPrinted = now
	reason := OneLine(err)
	if errors.Is(err, client.ErrUnreachable) {
		reason = "cannot reach a broker at " + n.Broker
	}
	cause, reason := partitions.CutBrokersDown(reason)
	if cause != "" {
		cause += ": "
	}
	fmt.Fprintf(n.Out, "%swaiting to write to partition %d of topic %s: %s\n", cause, partition, topic, reason)
}

// Succeeded records a success.
func (n *RetryNotice) Succeeded() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.since = time.Time{}
}

const (
	// LongTransaction is the age from which `cluster status` names an open transaction.
	LongTransaction = 30 * time.Second
	// MaxTransactionNotices limits how many it names.
	MaxTransactionNotices = 5
	// TransactionNoticeWait keeps an offline coordinator from delaying the status.
	TransactionNoticeWait = time.Second
)
