package queues

import (
	"cmp"
	"iter"

	"troupe/partitions/id"
)

// admit moves Next until enough records are deliverable, the log ends, or a limit is reached. It
// proposes an update only to skip offsets without a record.
func (q *queue) admit(want, readBytes int) error {
	for q.deliverable() < want {
		if q.keys != nil {
			progress, err := q.indexKeys(readBytes)
			if err != nil {
				return err
			}
			if progress {
				continue
			}
		}
		s, missing := q.schedule, want-q.deliverable()
		if s != nil {
			released, err := s.release(missing)
			if err != nil || s.blind() {
				return err
			}
			if released {
				continue
			}
		}
		free := MaxUnfinished - q.unfinished()
		if q.Next >= q.end() || free <= 0 || q.leader.full() {
			if s != nil && s.awaitsLoad() {
				return errReading
			}
			return nil
		}
		var err error
		switch c := q.chunkAt(q.Next); {
		case q.config.Scheduled:
			err = s.admit(c, int64(missing))
		case c == nil:
			q.startRead([]Span{{q.Next, q.end()}}, readBytes)
			err = errReading
		default:
			err = q.admitChunks(c, min(free, int64(missing)), free)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// admitChunks admits the chunk at Next, and those that follow it in the window until it has
// admitted want records. It admits at most limit.
func (q *queue) admitChunks(c *chunk, want, limit int64) error {
	u, end := q.update(), q.end()
	for c != nil && want > 0 && u.Next < end {
		for s, present := range c.split(Span{u.Next, min(c.Next, end)}) {
			if present {
				s.Next = s.First + id.Offset(min(int64(s.Len()), limit))
				want, limit = want-int64(s.Len()), limit-int64(s.Len())
			} else {
				c.skip(s, &u)
			}
			u.Next = s.Next
			if limit == 0 {
				break
			}
		}
		c = q.window.find(u.Next)
	}
	if len(u.Ranges) > 0 {
		return q.commit(&u, nil)
	}
	q.moveNext(u.Next)
	return nil
}

// candidates yields the deliverable records in ascending order.
func (q *queue) candidates() iter.Seq[Range] {
	return func(yield func(Range) bool) {
		end := q.end()
		if q.keys != nil {
			for _, offset := range q.keys.free {
				if offset >= end || !yield(q.at(offset)) {
					return
				}
			}
			return
		}
		for i, left := 0, q.records[Available]; left > 0 && q.Ranges[i].First < end; i++ {
			if r := &q.Ranges[i]; r.Phase == Available {
				left -= int64(r.Len())
				if !yield(r.within(Span{0, end})) {
					return
				}
			}
		}
	}
}

// delivery collects the records for one OpAcquire.
type delivery struct {
	*queue
	call   *call
	update Update
	lock   Range // the state that the records get, without a span and a count

	// remaining is how many more records may be added, and extra how many more to complete the last
	// batch.
	remaining, extra int
	bytes            int
	first, last      id.Offset // the span of the last batch
	suspect          bool      // the records have failed repeatedly
	missing          bool      // the next record is not in memory
	premature        Zone      // if its Count is set, the next records may not be due

	acquired []Acquired
	batches  [][]byte
}

// acquire locks records for a call, and reports whether there were any.
func (q *queue) acquire(c *call) (bool, error) {
	for q.freeLocks() > 0 {
		want := min(int(c.MaxRecords), q.freeLocks())
		err := q.admit(want, readSize(c))
		if q.deliverable() == 0 || err != nil && err != errReading {
			return false, err
		}
		d := q.newDelivery(c, want)
		for r := range q.candidates() {
			if !d.add(r) {
				break
			}
		}
		if len(d.acquired) > 0 {
			err := d.finish()
			return err == nil, err
		}
		if d.premature.Count > 0 {
			if err := q.schedule.recall(d.premature); err != nil {
				return false, err
			}
			continue
		}
		if len(d.update.Ranges) == 0 {
			if d.missing {
				q.startRead(q.missing(want), readSize(c))
				return false, errReading
			}
			return false, nil
		}
		if err := q.commit(&d.update, nil); err != nil { // compaction has removed the records
			return false, err
		}
	}
	return false, nil
}

func (q *queue) newDelivery(c *call, want int) delivery {
	d := delivery{queue: q, call: c, update: q.update(), remaining: want}
	if c.WholeBatches {
		d.extra = MaxLocks - int(q.records[Locked]) - want
	}
	lock := max(q.LastLock+1, q.firstLock)
	d.lock = q.timed(Range{Phase: Locked, Lock: lock, Holder: c.Holder}, q.config.LockDuration)
	return d
}

// add adds deliverable records, and reports whether more may follow.
func (d *delivery) add(r Range) bool {
	for r.First < r.Next {
		if r.First >= d.last && (d.remaining <= 0 || d.suspect) {
			return false
		}
		c := d.chunkAt(r.First)
		if r.First < d.last { // the last batch may have a released record too
			c = cmp.Or(d.window.find(r.First), c)
		}
		d.missing = c == nil
		if d.missing || c.First < d.last && c.Span != (Span{d.first, d.last}) {
			return false
		}
		for s, present := range c.split(Span{r.First, min(r.Next, c.Next)}) {
			if !present {
				c.skip(s, &d.update)
			} else if r.Count == 0 && d.isPremature(c, s) || !d.addRecords(c, s, r.Count) {
				return false
			}
		}
		r.First = c.Next
	}
	return true
}

// isPremature reports whether records must return to a zone, and sets d.premature.
func (d *delivery) isPremature(c *chunk, s Span) (is bool) {
	if d.config.Scheduled {
		d.premature, is = d.schedule.premature(c, s)
	}
	return is
}

// capacity returns how many more records of a chunk may be added. WholeBatches does not apply to a
// batch that compaction has built, because it can hold the records of thousands of the producer's
// batches.
func (d *delivery) capacity(c *chunk) int {
	if c.First < d.leader.view.Compacted {
		return max(d.remaining, 0)
	}
	return d.remaining + d.extra
}

// addRecords adds records of one batch, and reports whether all of them fit.
func (d *delivery) addRecords(c *chunk, s Span, count int16) bool {
	if limit, suspect := d.suspectLimit(c, s, count); suspect && len(d.acquired) == 0 {
		d.remaining, d.extra, d.suspect = min(limit, d.capacity(c)), 0, true
	} else if suspect != d.suspect || suspect && count != d.acquired[0].Count-1 {
		return false
	}
	if c.Next != d.last {
		if len(d.batches) > 0 && d.bytes+len(c.batch) > int(d.call.MaxBytes) {
			return false
		}
		d.batches, d.bytes, d.first, d.last = append(d.batches, c.batch), d.bytes+len(c.batch), c.First, c.Next
	}
	n := min(s.Len(), d.capacity(c))
	if n == 0 {
		return false
	}
	r := d.lock
	r.Span, r.Count = Span{s.First, s.First + id.Offset(n)}, count+1
	d.remaining -= n
	d.setLocked(c, r)
	d.update.Totals.Delivered += int64(n)
	if i := len(d.acquired) - 1; i >= 0 && d.acquired[i].Next == r.First && d.acquired[i].Count == r.Count {
		d.acquired[i].Next = r.Next
	} else {
		d.acquired = append(d.acquired, Acquired{r.Span, r.Count})
	}
	return n == s.Len()
}

// setLocked adds locked records of a chunk to the update, with their keys if the queue orders by key.
func (d *delivery) setLocked(c *chunk, r Range) {
	if !d.config.KeyOrder || !d.config.StoreKeys {
		d.update.set(r)
		return
	}
	for _, record := range c.within(r.Span) {
		r.Span, r.Key = Span{record.offset, record.offset + 1}, record.storedKey()
		d.update.set(r)
	}
}

// suspectLimit reports whether a member's records have used half of their deliveries, and returns
// how many of them it gets at once. A consumer that crashes on one record fails all that it holds.
// As in Kafka, the number is halved with each delivery, and the last delivery has a single record.
// For native workers, see suspects.
func (d *delivery) suspectLimit(c *chunk, s Span, count int16) (limit int, suspect bool) {
	excess := int(count) - max(2, (d.config.DeliveryLimit+1)/2)
	switch {
	case d.call.Holder.Member == 0:
		return 1, d.isSuspect(s, count)
	case excess < 0:
		return 0, false
	case int(count) >= d.config.DeliveryLimit-1:
		return 1, true
	}
	return max(1, min(c.Len(), MaxLocks)>>(excess+1)), true
}

// finish proposes the lock and fills in the response.
func (d *delivery) finish() error {
	d.update.Lock = d.lock.Lock
	if err := d.commit(&d.update, d.call); err != nil {
		return err
	}
	if member := d.call.Holder.Member; member != 0 {
		d.member = cmp.Or(d.member, member)
		d.shared = d.shared || member != d.member
	}
	d.withholding = false
	d.promised = max(0, d.promised-int(d.update.Totals.Delivered))
	a := &d.call.resp
	a.Acquired, a.Batches, a.Lock = d.acquired, d.batches, d.lock.Lock
	a.LockDuration, a.Ready = d.config.LockDuration, d.ready()
	a.Suspect = d.suspect && d.call.Holder.Member == 0
	return nil
}
