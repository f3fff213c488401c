package exchange

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A part is cold if its next records must first be downloaded from the bucket of tiered storage. It
// must not delay the other parts, so a fetch of several partitions reads only what is cached. For a
// cold part it sends a separate read, which waits for the download and may outlive the fetch. Like
// that of a long poll, its response only wakes the entry. Everything here runs under the set's lock.

// maxDownloads limits the downloads that one consumer waits for. More would evict each other from the
// broker's cache before they are read.
const maxDownloads = 16

// maxFillTime limits how long a fetch that could return goes on to read more of its tiered parts. Such a
// read may return only one chunk, so a large response takes many round trips to the leader.
const maxFillTime = 100 * time.Millisecond

// ErrDownloading is for readers that would mistake the empty result of a cold part for the end of the log.
var ErrDownloading = fmt.Errorf("the records are still being downloaded from tiered storage: %w", partitions.ErrNotReady)

// download is a read that waits for the records of a cold part.
type download struct {
	offset  id.Offset
	running bool
	// ended is set once it has returned records or an error. The entry's next read may then wait for
	// the store, so that it gets that error, or makes progress even if the cache has lost the records.
	ended bool
}

// isCold reports whether a response has no records only because they are not downloaded yet.
func isCold(a *partitions.FetchAnswer, offset id.Offset, isolation partitions.Isolation) bool {
	return a.Err == nil && len(a.Batches) == 0 && a.Skip <= offset && offset < isolation.End(a.HighWatermark, a.Withheld)
}

// Downloading reports whether the part has no result because its records are still being downloaded.
func (p *FetchPart) Downloading() bool { return p.cold && p.Err == nil && p.Next == p.Offset }

func (f *Fetch) isTiered(p *FetchPart) bool {
	t := f.catalog.Topics.At(p.Partition.Topic)
	return t != nil && t.Tiered
}

// cachedOnly returns partitions.Fetch.CachedOnly for the next read of a part.
func (f *Fetch) cachedOnly(p *FetchPart) bool {
	e := p.Entry
	if e != nil && e.downloaded(p.Next) {
		e.download = nil
		return false
	}
	// A part that has records must not wait for more: with many small segments or a slow store, the
	// downloads of all passes together would outlast the client's timeout, again and again.
	return (p.Next > p.Offset || e != nil && len(f.set.entries) > 1) && f.isTiered(p)
}

// mayFill reports whether there is time to read a part again. The first call for a tiered part after
// the fetch has reached MinBytes starts maxFillTime.
func (f *Fetch) mayFill(p *FetchPart) bool {
	if f.total < max(f.MinBytes, 1) || !f.isTiered(p) {
		return true
	}
	now := f.set.broker.Now().Elapsed
	if f.fillUntil == 0 {
		f.fillUntil = now + maxFillTime
	}
	return now < f.fillUntil
}

// noteCold records whether the response to a part's read was cold, and starts the download if so.
func (f *Fetch) noteCold(p *FetchPart, a *partitions.FetchAnswer) {
	p.cold = isCold(a, p.Next, f.Isolation) && f.isTiered(p)
	if e := p.Entry; p.cold && e != nil {
		e.busy = max(e.busy, minBusy) // it is not idle, so it gets no long poll
		f.awaitDownload(p)
	}
}

// awaitDownload reports whether reading a part again is useless until its download ends. It starts
// that download, unless the consumer has too many: the end of one of those ends the fetch.
func (f *Fetch) awaitDownload(p *FetchPart) bool {
	e := p.Entry
	if !p.cold || e == nil || e.removed() || e.downloaded(p.Next) {
		return false
	}
	if d := e.download; d != nil && (d.offset != p.Next || !d.running) {
		e.forgetDownload()
	}
	if e.download == nil && f.set.downloads < maxDownloads {
		e.startDownload(p.Next)
	}
	return true
}

func (e *FetchEntry) downloaded(offset id.Offset) bool {
	return e.download != nil && e.download.ended && e.download.offset == offset
}

func (e *FetchEntry) startDownload(offset id.Offset) {
	s, d := e.set, &download{offset: offset, running: true}
	request := partitions.Fetch{Offset: offset, MaxBytes: 1, Isolation: s.isolation, Follower: s.follower}
	e.download = d
	s.downloads++
	s.deferred = append(s.deferred, func() {
		s.broker.Fetch(e.partition, request, func(a partitions.FetchAnswer) {
			ended := !isCold(&a, offset, request.Isolation)
			if a.Lease != nil {
				a.Lease.Release()
			}
			s.mu.Lock()
			defer s.unlock()
			if e.download == d {
				d.running, d.ended = false, ended
				s.downloads--
				e.wake()
			}
		})
	})
}

// forgetDownload frees the entry's place among the set's downloads.
func (e *FetchEntry) forgetDownload() {
	if e.download != nil && e.download.running {
		e.set.downloads--
	}
	e.download = nil
}
