package console

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions"
	"troupe/partitions/id"
)

// Limits of a live tail.
const (
	maxFollowTime = 15 * time.Minute
	maxFollowed   = 20_000 // records on one page
	maxFollowLag  = 2_000  // records that the page may lag behind a partition before some are skipped
	followWait    = 2000   // milliseconds that a fetch waits for new records
	followPause   = 200 * time.Millisecond
)

// omission counts the records that arrived too fast to be shown.
type omission struct {
	Partition int32
	Records   int64
}

// tail is the state of a live tail.
type tail struct {
	*visit
	s       *search
	topicID id.TopicID
	found   int
	whole   bool // it reads all partitions, including added ones
	count   int  // the topic's partitions, as far as it has seen them
	// unplaced are the partitions whose end it has not learnt yet, and failing those whose last fetch failed.
	unplaced []int32
	failing  map[int32]bool
	looked   time.Time // when it last asked about unplaced
	// marked and markedCount are the offsets and the count that the page has; see mark.
	marked      map[int32]id.Offset
	markedCount int
}

// follow streams new records until the browser disconnects or logs out, or a limit is reached. If
// records arrive too fast to read, it shows the newest and the number skipped.
func (v *visit) follow(s *search, p *recordsPage) error {
	t := &tail{
		visit: v, s: s, topicID: p.topicID, whole: p.Partition == "", count: len(p.Partitions),
		failing: map[int32]bool{}, looked: time.Now(), marked: map[int32]id.Offset{},
	}
	err := t.begin(p)
	for began := time.Now(); err == nil && t.found < maxFollowed && time.Since(began) < maxFollowTime; {
		if err = t.extend(); err == nil {
			err = t.mark()
		}
		if err == nil {
			err = t.fetch()
		}
	}
	switch {
	case v.r.Context().Err() != nil:
		return nil // the browser has disconnected
	case err != nil:
		return v.sendFragment("records-end", &searchFooter{Found: t.found, Errors: []string{err.Error()}})
	}
	return v.sendFragment("records-end", &searchFooter{Found: t.found, Why: "long", Further: t.resumeAt()})
}

// fetch waits for records and sends them.
func (t *tail) fetch() error {
	req, resp := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 4 * fetchBytes, WaitMillis: followWait}, new(protocol.FetchResponse)
	for _, one := range t.s.left {
		req.Partitions = append(req.Partitions, protocol.FetchPartition{
			Topic: t.s.topic, TopicID: t.topicID, Partition: one.Partition, Offset: one.From, MaxBytes: fetchBytes,
		})
	}
	sent, before := time.Now(), t.found
	if len(req.Partitions) > 0 {
		if err := t.conn.RequestAndHold(t.r.Context(), req, resp); err != nil {
			return err
		}
	}
	if t.sessionEnded() {
		return errors.New("the session has ended; log in again")
	}
	for i := range resp.Partitions {
		one, p := &t.s.left[i], &resp.Partitions[i]
		err := t.noteFailure(one, p)
		if err == nil && len(p.Batches) > 0 {
			err = t.sendFetched(one, p)
		}
		if err != nil {
			return err
		}
	}
	if t.found == before && time.Since(sent) < followPause { // a fetch from a leaderless partition returns immediately
		return task.Sleep(t.r.Context(), followPause)
	}
	return nil
}

// noteFailure tells the user when a partition fails or works again. It returns an error that ends the tail.
func (t *tail) noteFailure(one *offsetRange, p *protocol.FetchedPartition) error {
	failed := p.Err != nil && len(p.Batches) == 0
	switch {
	case failed && errors.Is(p.Err, protocol.CodeOffsetOutOfRange) && p.Err.Details.LogStart > one.From:
		first := one.From
		one.From = p.Err.Details.LogStart
		return t.note("Offsets %d to %d of partition %d were deleted before they were read.", first, one.From-1, one.Partition)
	case failed && !p.Err.Retriable:
		return p.Err
	case failed == t.failing[one.Partition]:
		return nil
	}
	if t.failing[one.Partition] = failed; failed {
		return t.note("Partition %d is unavailable. Its records follow when it is back.", one.Partition)
	}
	return t.note("Partition %d is available again.", one.Partition)
}

// note adds a row with a message.
func (t *tail) note(format string, args ...any) error {
	return t.sendFragment("tail-warning", fmt.Sprintf(format, args...))
}

// sendFetched sends the records fetched from one partition.
func (t *tail) sendFetched(one *offsetRange, p *protocol.FetchedPartition) error {
	s := t.s
	noted, warned := s.decoder.undecoded.Count > 0, s.filter.Warning() != ""
	rows, left, err := s.unpack(t.r.Context(), one, p)
	if err != nil {
		return fmt.Errorf("partition %d: %w", one.Partition, err)
	}
	one.From = max(one.From, p.NextOffset)
	if lag := partitions.Between(one.From, p.HighWatermark); lag > maxFollowLag {
		one.From, left = p.HighWatermark, left+lag
	}
	if left > 0 {
		err = t.sendFragment("omitted", omission{one.Partition, left})
	}
	if err == nil && !warned && s.filter.Warning() != "" {
		err = t.sendFragment("tail-warning", s.filter.Warning())
	}
	if err == nil && !noted && s.decoder.undecoded.Count > 0 && s.filter != nil { // a filter may hide them
		err = t.sendFragment("tail-undecoded", s.decoder.undecoded)
	}
	if err == nil && len(rows) > 0 {
		err = t.sendFragment("rows", rows)
	}
	t.found += len(rows)
	return err
}

// unpack returns the newest matching records of a fetch, and the number of matches left out.
func (s *search) unpack(ctx context.Context, one *offsetRange, p *protocol.FetchedPartition) (rows []*row, left int64, err error) {
	if err := s.pace.begin(ctx); err != nil {
		return nil, 0, err
	}
	defer s.pace.end(ctx)
	s.beginFetch(ctx)
	met := s.matched
	for _, b := range p.Batches {
		if _, _, err := s.scanBatch(ctx, b, one.Partition, one.From, p.HighWatermark, maxFollowLag, &rows); err != nil {
			return nil, 0, err
		}
	}
	rows = rows[max(0, len(rows)-maxFollowLag):]
	return rows, s.matched - met - int64(len(rows)), nil
}
