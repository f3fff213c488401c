package rest

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

const (
	defaultPageRecords = 1000
	pageBytes          = 1 << 20   // of records in a page, unless one is larger
	idleBufferBytes    = 4 << 10   // the most that a waiting stream keeps
	groupBytes         = 128 << 10 // of records in a stream between two cursors, likewise
)

// reader fetches a topic's committed records from a cursor on.
type reader struct {
	*call
	at       cursor
	maxBytes int32
	// reported is what a stream's last blocked event has listed.
	reported []blockedPartition
}

// group is the result of one fetch.
type group struct {
	partitions []protocol.FetchedPartition // without those that have failed
	records    int
	bytes      int // of the records
	// stalled is why a partition cannot be read now, or nil. The others may still have records.
	stalled error
}

// read serves GET /v1/topics/T/records.
func (c *call) read() error {
	limit, wait, err := c.limitAndWait(defaultPageRecords, maxPageRecords, 0)
	if err != nil {
		return err
	}
	if c.contentType == eventsType && (c.query.Has("limit") || c.query.Has("wait")) {
		return invalidf("limit and wait apply only to pages, not to a stream of events")
	}
	defer c.endWaitsOnStop()()
	if err := c.awaitEra(); err != nil {
		return err
	}
	at, err := c.startCursor()
	if err != nil {
		return err
	}
	if c.contentType == eventsType {
		return (&reader{call: c, at: at, maxBytes: groupBytes}).stream()
	}
	return (&reader{call: c, at: at, maxBytes: pageBytes}).page(limit, wait)
}

// page responds with up to limit records. It is empty only if no partition has any.
func (r *reader) page(limit int, wait time.Duration) error {
	for until, b := time.Now().Add(wait), readBackoff(wait); ; {
		g, err := r.fetch(time.Until(until))
		if err == nil {
			err = r.stopAtGaps(&g)
		}
		switch {
		case err != nil:
			return err
		case g.records > 0:
			return r.sendPage(g, limit)
		}
		moved := r.advance(g) || r.grown()
		switch {
		case g.stalled != nil && !r.sleep(&b):
			return g.stalled
		case g.stalled != nil:
		case r.session.Ended(), time.Now().After(b.deadline), !moved && !time.Now().Before(until):
			return r.sendPage(g, limit)
		}
	}
}

func (r *reader) sendPage(g group, limit int) error {
	r.start(http.StatusOK)
	r.out = append(r.out, `{"records":[`...)
	separator := "\n"
	err := r.each(g, limit, func(rec *client.Record) error {
		r.out, separator = append(r.out, separator...), ",\n"
		return r.appendRecord("", rec)
	})
	if err != nil {
		return err
	}
	r.out = append(r.out, "\n]"...)
	end := "false"
	if r.atEnd(g) {
		end = "true"
	}
	r.out = append(r.out, `,"cursor":"`+r.at.String()+`","end":`+end...)
	r.out = append(appendBlocked(r.out, r.blocked(g)), "}\n"...)
	return r.spill(0)
}

// atEnd reports whether the cursor has reached the end of every partition, or an open transaction.
func (r *reader) atEnd(g group) bool {
	return g.stalled == nil && !r.grown() && !slices.ContainsFunc(g.partitions, func(p protocol.FetchedPartition) bool {
		return *r.offset(p.Partition) < p.HighWatermark || len(p.Gaps) > 0
	})
}

// grown reports whether the topic has partitions that the next fetch adds to the cursor.
func (r *reader) grown() bool {
	t := r.Broker.Catalog().Topics.At(r.at.topic)
	return t != nil && !r.at.selected && len(t.Partitions) > len(r.at.partitions)
}

func (r *reader) offset(partition int32) *id.Offset {
	i, _ := slices.BinarySearch(r.at.partitions, partition)
	return &r.at.offsets[i]
}

// each calls visit for up to limit records, and moves the cursor past them.
func (r *reader) each(g group, limit int, visit func(*client.Record) error) error {
	out := client.Record{Topic: r.name}
	for i := range g.partitions {
		p := &g.partitions[i]
		next := r.offset(p.Partition)
		for rec := range p.Records.All() {
			if rec.Offset >= p.NextOffset {
				break // see stopAtGaps
			}
			if limit--; limit < 0 {
				return nil
			}
			out.Partition = p.Partition
			setRecord(&out, &rec)
			if err := visit(&out); err != nil {
				return err
			}
			*next = rec.Offset + 1
		}
		*next = max(*next, p.NextOffset)
	}
	return nil
}

// setRecord copies a record's fields to out, and reuses its list of headers.
func setRecord(out *client.Record, rec *protocol.Record) {
	out.Offset, out.Timestamp = rec.Offset, time.UnixMilli(int64(rec.Timestamp))
	out.Key, out.Value, out.Headers = rec.Key, rec.Value, out.Headers[:0]
	for _, h := range rec.Headers {
		out.Headers = append(out.Headers, client.Header{Key: h.Name, Value: h.Value})
	}
}

// advance moves the cursor past the offsets of a group without records, such as those of aborted
// transactions. It reports whether there were any.
func (r *reader) advance(g group) (moved bool) {
	for i := range g.partitions {
		if next := r.offset(g.partitions[i].Partition); *next < g.partitions[i].NextOffset {
			*next, moved = g.partitions[i].NextOffset, true
		}
	}
	return moved
}

// fetch reads from all partitions, and waits if none has records. It does not move the cursor.
//
// The records stay in the broker's budget until the next fetch, unless they are few. They are invalid after it.
func (r *reader) fetch(wait time.Duration) (g group, err error) {
	r.session.Recycle()
	defer func() {
		if g.bytes <= smallBytes {
			r.session.Release()
		}
	}()
	if t := r.Broker.Catalog().Topics.At(r.at.topic); t != nil {
		if err := r.at.cover(len(t.Partitions)); err != nil {
			return g, err
		}
	}
	req := &protocol.FetchRequest{
		MinBytes: 1, MaxBytes: r.maxBytes, WaitMillis: ceilMillis(wait), Form: protocol.FormRecords,
		Partitions: make([]protocol.FetchPartition, len(r.at.partitions)),
	}
	// Each fetch begins with another partition, or one with a backlog could fill every response.
	first := rand.N(len(req.Partitions))
	for n := range req.Partitions {
		i := (first + n) % len(req.Partitions)
		req.Partitions[n] = protocol.FetchPartition{
			Topic: r.name, TopicID: r.at.topic, Partition: r.at.partitions[i], Offset: r.at.offsets[i],
		}
	}
	var resp protocol.FetchResponse
	if err := r.awaitQuota(); err != nil {
		return g, err
	}
	if err := r.session.RequestAndHold(r.r.Context(), req, &resp); temporary(err) {
		return group{stalled: err}, nil
	} else if err != nil {
		return g, err
	}
	if err := r.checkSession(); err != nil {
		return g, err
	}
	if err := r.checkEra(&r.at); err != nil {
		return g, err
	}
	if r.renamed() && slices.ContainsFunc(resp.Partitions, func(p protocol.FetchedPartition) bool { return p.Err == nil }) {
		// That happened during the wait. The next fetch reports it.
		return group{stalled: protocol.NewError(protocol.CodeNotReady, "%s has been replaced", r.subject())}, nil
	}
	return r.accept(resp.Partitions)
}

// renamed reports whether the cursor's topic has another name by now, or another topic has its name.
func (r *reader) renamed() bool {
	state := r.Broker.Catalog()
	byID, byName := state.Topics.At(r.at.topic), state.Topic(id.Topic(r.name))
	return byID != nil && string(byID.Name) != r.name || byName != nil && byName.ID != r.at.topic
}

func ceilMillis(d time.Duration) int32 { return int32(max(d+time.Millisecond-1, 0).Milliseconds()) }

// accept sorts the partitions of a response into those that can be read, and errors.
func (r *reader) accept(partitions []protocol.FetchedPartition) (g group, err error) {
	for _, p := range partitions {
		switch {
		case p.Err == nil:
		case p.Err.Code == protocol.CodeOffsetOutOfRange:
			if err := r.checkRange(partitions, &p); err != nil {
				return g, err
			}
			g.stalled = protocol.NewError(protocol.CodeStaleLeader, "%s", p.Err.Message)
			continue
		case p.Err.Code == protocol.CodeUnknownTopic: // a partition that ends during the wait knows no name
			return g, protocol.NewError(p.Err.Code, "%s no longer exists", r.subject())
		case !temporary(p.Err):
			return g, r.explainReplaced(p.Err)
		case p.Records.Len() == 0: // a damaged partition may return the records before the damage
			g.stalled = p.Err
			continue
		}
		if p.Downloading {
			g.stalled = cmp.Or(g.stalled, errDownloading)
		}
		g.partitions, g.records, g.bytes = append(g.partitions, p), g.records+p.Records.Len(), g.bytes+p.Records.Bytes()
	}
	return g, nil
}

var errDownloading error = protocol.NewError(protocol.CodeNotReady, "records are being downloaded from tiered storage")

// checkRange returns the error for an offset that a partition does not have. It returns nil if a deposed
// leader has merely not seen that offset.
func (r *reader) checkRange(all []protocol.FetchedPartition, p *protocol.FetchedPartition) error {
	offset, start := *r.offset(p.Partition), p.Err.Details.LogStart
	if offset >= start {
		end, err := r.confirmedEnd(r.at.topic, p.Partition)
		if errors.Is(err, protocol.CodeTopicRecreated) || errors.Is(err, protocol.CodeUnknownTopic) {
			return r.explainReplaced(err)
		} else if err != nil || offset <= end {
			return nil
		}
		return failf(http.StatusGone, p.Err.Name, "offset %d is beyond the end of partition %d, which is %d; choose "+
			"another position with the parameter from", offset, p.Partition, end)
	}
	lost := id.Offset(0)
	for _, other := range all {
		if at := r.offset(other.Partition); other.Err != nil && other.Err.Details.LogStart > *at {
			lost, *at = lost+other.Err.Details.LogStart-*at, other.Err.Details.LogStart
		}
	}
	f := failf(http.StatusGone, p.Err.Name, "offsets %d to %d of partition %d were deleted before they were read "+
		"(%d in all partitions); to continue without them, use from=%s", offset, start-1, p.Partition, lost, r.at.String())
	f.Resume = r.at.String()
	return f
}
