package exchange

// This file has what a protocol does with a completed fetch, before and after it encodes the response.

// Recheck drops what the client may no longer read, because users and ACLs may have changed during
// the wait. seen is the catalog as it was when the request arrived, and topic returns the name of a
// part's topic.
func (f *Fetch) Recheck(seen CatalogView, topic func(part int) string) {
	now := seen
	now.State = f.set.broker.Catalog()
	if now.Security == seen.Security {
		return
	}
	for i := range f.Parts {
		p := &f.Parts[i]
		if err := now.CheckTopic(topic(i)); err != nil {
			f.total -= p.bytes
			*p = FetchPart{
				Partition: p.Partition, Offset: p.Offset, Entry: p.Entry,
				Next: p.Offset, Err: err, LogStart: NotTold, HighWatermark: NotTold,
			}
		}
	}
}

// RecycleBatches lets later reads reuse the memory of the batches that the request has fetched. Call
// it only when nothing refers to them any more. Without it, the garbage collector frees them.
func (h *Hold) RecycleBatches() {
	for _, lease := range h.leases {
		lease.Release()
	}
	h.leases = nil
}

// Total returns how many bytes of batches were read.
func (f *Fetch) Total() int { return f.total }

// fits reports whether the response has room for a batch of a part. before is the size of the batches
// that precede it in the response, and own the size of those in the same part. The first batch of a
// response always fits, however large.
func (f *Fetch) fits(p *FetchPart, b []byte, before, own int) bool {
	return before == 0 || before+len(b) <= f.MaxBytes && (!f.StrictParts || own+len(b) <= p.MostBytes)
}

// Cut drops the batches that do not fit, since each partition may have returned one too many.
func (f *Fetch) Cut() {
	if f.total <= f.MaxBytes && !f.StrictParts {
		return
	}
	kept := 0
	for n := range f.Parts {
		p, own := &f.Parts[f.Turn(n)], 0
		for i, b := range p.Batches {
			if !f.fits(p, b, kept, own) {
				p.Batches = p.Batches[:i]
				p.Next = p.Offset
				if i > 0 {
					p.Next = NextOffset(p.Batches[i-1])
				}
				break
			}
			kept, own = kept+len(b), own+len(b)
		}
	}
}
