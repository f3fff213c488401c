package console

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/cmd/internal/task"
	"troupe/gateway/protocol"
	"troupe/partitions"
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

// follow streams new records until the browser disconnects or logs out, or a limit is reached. If
// records arrive too fast to read, it shows the newest and the number skipped.
func (v *visit) follow(s *search) error {
	for i := range s.left {
		s.left[i].From = s.left[i].Until // start at each partition's current end
	}
	began, found := time.Now(), 0
	for found < maxFollowed && time.Since(began) < maxFollowTime && len(s.left) > 0 {
		req, resp := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 4 * fetchBytes, WaitMillis: followWait}, new(protocol.FetchResponse)
		for _, one := range s.left {
			req.Partitions = append(req.Partitions, protocol.FetchPartition{Topic: s.topic, Partition: one.Partition, Offset: one.From, MaxBytes: fetchBytes})
		}
		sent, before := time.Now(), found
		err := v.request(v.r.Context(), req, resp)
		if err == nil && v.sessionEnded() {
			err = errors.New("the session has ended; log in again")
		}
		for i := 0; err == nil && i < len(resp.Partitions); i++ {
			var rows int
			rows, err = v.sendFetched(s, i, &resp.Partitions[i])
			found += rows
		}
		if err == nil && found == before {
			err = send(v.w, "\n") // proxies close a response that stays silent; nginx does after 60 s
		}
		if found == before && time.Since(sent) < followPause { // a fetch from a leaderless partition returns immediately
			_ = task.Sleep(v.r.Context(), followPause)
		}
		switch {
		case v.r.Context().Err() != nil:
			return nil // the browser has disconnected
		case err != nil:
			return v.sendFragment("records-end", &searchFooter{Found: found, Errors: []string{err.Error()}})
		}
	}
	return v.sendFragment("records-end", &searchFooter{Found: found, Why: "long", Further: v.r.URL.RequestURI()})
}

// sendFetched sends the records fetched from one partition, and returns how many it sent.
func (v *visit) sendFetched(s *search, at int, p *protocol.FetchedPartition) (int, error) {
	one := &s.left[at]
	if len(p.Batches) == 0 {
		switch {
		case p.Err == nil || p.Err.Retriable: // no new records, or a transient error such as a leader change
		case errors.Is(p.Err, protocol.CodeOffsetOutOfRange) && p.Err.Details.LogStart > one.From:
			one.From = p.Err.Details.LogStart // deleted meanwhile
		default:
			return 0, p.Err
		}
		return 0, nil
	}
	noted, warned := s.decoder.undecoded.Count > 0, s.filter.Warning() != ""
	rows, left, err := s.unpack(v.r.Context(), one, p)
	if err != nil {
		return 0, fmt.Errorf("partition %d: %w", one.Partition, err)
	}
	one.From = max(one.From, p.NextOffset)
	if lag := partitions.Between(one.From, p.HighWatermark); lag > maxFollowLag {
		one.From, left = p.HighWatermark, left+lag
	}
	if left > 0 {
		err = v.sendFragment("omitted", omission{one.Partition, left})
	}
	if err == nil && !warned && s.filter.Warning() != "" {
		err = v.sendFragment("tail-warning", s.filter.Warning())
	}
	if err == nil && !noted && s.decoder.undecoded.Count > 0 && s.filter != nil { // a filter may hide them
		err = v.sendFragment("tail-undecoded", s.decoder.undecoded)
	}
	if err == nil && len(rows) > 0 {
		err = v.sendFragment("rows", rows)
	}
	return len(rows), err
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
