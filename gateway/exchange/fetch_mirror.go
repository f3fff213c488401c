package exchange

import (
	"errors"
	"fmt"

	"troupe/partitions"
)

// errNotCopied replaces ErrOffsetOutOfRange beyond the end of a mirror. A consumer may bring such an
// offset from the source, and must not reset it. The error does not end a fetch's wait, so a client
// that retries at once does not spin.
var errNotCopied = fmt.Errorf("the mirror has not been copied up to this offset yet: %w", partitions.ErrNotReady)

// noteNotCopied replaces the error of a read beyond the end of a mirror. It uses the catalog from before
// the read: if that shows the cut-over, the log was complete.
func (f *Fetch) noteNotCopied(p *FetchPart, a *partitions.FetchAnswer) {
	if !errors.Is(a.Err, partitions.ErrOffsetOutOfRange) || errors.Is(a.Err, partitions.ErrDamaged) ||
		p.Next <= a.HighWatermark {
		return
	}
	if t := f.catalog.Topics.At(p.Partition.Topic); t != nil && t.Restore.Mirroring() {
		a.Err = errNotCopied
	}
}

// failed reports whether the part has an error that the client should get at once.
func (p *FetchPart) failed() bool { return p.Err != nil && !errors.Is(p.Err, errNotCopied) }
