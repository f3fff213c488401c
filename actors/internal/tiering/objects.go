package tiering

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"troupe/partitions/tier"
)

// A sweep downloads objects that no committed state describes, so it bypasses the cache.
const (
	// maxFooterReads is how many footers a partition downloads at a time.
	maxFooterReads = 8
	// footerBytes is more than the footer of a segment of 64 MiB.
	footerBytes = 64 << 10
	// objectAttempts is how often wrong bytes are downloaded before the object counts as corrupt.
	objectAttempts = 4
)

// downloadTail passes the last bytes of an object to parse, on any goroutine. After tier.ErrCorrupt it tries
// again with four times as many. next gets that error or fs.ErrNotExist; others end the task.
func (t *task) downloadTail(key string, size, tail int64, parse func([]byte) error, next func(error)) {
	resume, attempts := t.r.host.Resumer(), 0
	var attempt func()
	attempt = func() {
		length := min(size, tail<<(2*attempts))
		t.r.config.Store.Get(t.at.Bucket, key, size-length, length, func(body io.Reader) error {
			data := make([]byte, length)
			if _, err := io.ReadFull(body, data); err != nil {
				return err
			}
			return parse(data)
		}, func(err error) {
			resume(func() {
				switch attempts++; {
				case errors.Is(err, tier.ErrCorrupt) && attempts < objectAttempts:
					t.resume(nil, attempt)
				case err == nil || errors.Is(err, tier.ErrCorrupt) || errors.Is(err, fs.ErrNotExist):
					t.resume(nil, func() { next(err) })
				default:
					t.resume(err, nil)
				}
			})
		})
	}
	attempt()
}

// downloadManifest downloads a listed manifest. The error unwraps to tier.ErrCorrupt.
func (t *task) downloadManifest(o tier.Listed, next func(*tier.Manifest, tier.State, error)) {
	var m *tier.Manifest
	var state tier.State
	key := t.at.ManifestKey(o.Name)
	t.downloadTail(key, o.Size, o.Size, func(data []byte) (err error) {
		if m, state, err = tier.ParseManifest(data); err == nil && (m.Partition != t.at.Partition || m.Name != o.Name) {
			err = tier.ErrCorrupt
		}
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, fs.ErrNotExist): // it was deleted since the listing
			t.fail(errTaskObsolete)
		case err != nil:
			next(nil, tier.State{}, fmt.Errorf("the store returned wrong bytes for %s: %w", t.at.URL(key), err))
		default:
			next(m, state, nil)
		}
	})
}

// readFooters describes listed segments, in their order. It omits those that no longer exist.
func (t *task) readFooters(listed []tier.Listed, next func(footers []tier.Segment, corrupt []tier.Name)) {
	all, errs := make([]tier.Segment, len(listed)), make([]error, len(listed))
	started, finished := 0, 0
	var more func()
	more = func() {
		for ; started < len(listed) && started-finished < maxFooterReads; started++ {
			i, o := started, listed[started]
			t.downloadTail(t.at.SegmentKey(o.Name), o.Size, footerBytes, func(tail []byte) (err error) {
				all[i], err = t.at.ParseFooter(o, tail)
				return err
			}, func(err error) {
				errs[i], finished = err, finished+1
				more()
			})
		}
		if finished < len(listed) {
			return
		}
		footers, corrupt := all[:0], []tier.Name(nil)
		for i, err := range errs {
			if err == nil {
				footers = append(footers, all[i])
			} else if errors.Is(err, tier.ErrCorrupt) {
				corrupt = append(corrupt, listed[i].Name)
			}
		}
		next(footers, corrupt)
	}
	more()
}
