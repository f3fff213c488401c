package main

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
// partitions alike, so it names one in each retryInterval.
type storeNotice struct {
	out io.Writer
	now func() time.Time

	mu          sync.Mutex
	lastPrinted time.Time
	hadCause    bool // of the last notice
}

// withStoreNotice returns the option that prints such notices.
func (s *session) withStoreNotice() client.Option {
	return client.WithStoreWait((&storeNotice{out: s.Problems, now: time.Now}).note)
}

func (n *storeNotice) note(w client.StoreWait) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.now()
	cause, hasCause := errors.AsType[*protocol.Error](w.Err)
	if w.Waited < storeNoticeDelay || now.Sub(n.lastPrinted) < retryInterval && (n.hadCause || !hasCause) {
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
