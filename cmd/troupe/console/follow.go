package console

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
)

// Bounds of a page that follows a topic.
const (
	longestFollow = 15 * time.Minute
	mostFollowed  = 20_000 // records on one page
	mostLate      = 2_000  // records that a partition may be ahead of the page; beyond that some are left out
	followWait    = 2000   // milliseconds for new ones
	followPause   = 200 * time.Millisecond
)

// omission tells of records that came too fast to be shown.
type omission struct {
	Partition int32
	Records   int64
}

// follow sends records as they come, until the browser goes or the page has as many as it can hold. Where more come than anybody could read,
// the newest are shown, and how many were left out.
func (v *visit) follow(s *search) error {
	for i := range s.left {
		s.left[i].From = s.left[i].Until // where each partition ends now
	}
	began, found := time.Now(), 0
	for found < mostFollowed && time.Since(began) < longestFollow && len(s.left) > 0 {
		request, answer := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 4 * fetchBytes, WaitMillis: followWait}, new(protocol.FetchResponse)
		for _, one := range s.left {
			request.Partitions = append(request.Partitions, protocol.FetchPartition{Topic: s.topic, Partition: one.Partition, Offset: one.From, MaxBytes: fetchBytes})
		}
		asked, before := time.Now(), found
		err := v.ask(v.r.Context(), request, answer)
		for i := 0; err == nil && i < len(answer.Partitions); i++ {
			var rows int
			rows, err = v.arrived(s, i, &answer.Partitions[i])
			found += rows
		}
		if err == nil && found == before {
			err = send(v.w, "\n") // proxies close a response that stays silent; nginx does after 60 s
		}
		if found == before && time.Since(asked) < followPause { // a partition without a leader is answered for at once
			pause(v.r, followPause)
		}
		switch {
		case v.r.Context().Err() != nil:
			return nil // nobody reads it
		case err != nil:
			return v.add("records-end", &ending{Found: found, Refused: []string{err.Error()}})
		}
	}
	return v.add("records-end", &ending{Found: found, Why: "long", Further: v.r.URL.RequestURI()})
}

// arrived sends what has come in one partition.
func (v *visit) arrived(s *search, at int, p *protocol.FetchedPartition) (int, error) {
	one := &s.left[at]
	if len(p.Batches) == 0 {
		switch {
		case p.Err == nil || p.Err.Retriable: // nothing new; or a change of leaders, say
		case errors.Is(p.Err, protocol.CodeOffsetOutOfRange) && p.Err.Details.LogStart > one.From:
			one.From = p.Err.Details.LogStart // deleted meanwhile
		default:
			return 0, p.Err
		}
		return 0, nil
	}
	rows, left, err := s.unpack(v.r.Context(), one, p)
	if err != nil {
		return 0, fmt.Errorf("partition %d: %w", one.Partition, err)
	}
	one.From = max(one.From, p.NextOffset)
	if late := partitions.Between(one.From, p.HighWatermark); late > mostLate {
		one.From, left = p.HighWatermark, left+late
	}
	if left > 0 {
		err = v.add("omitted", omission{one.Partition, left})
	}
	if err == nil && len(rows) > 0 {
		err = v.add("rows", rows)
	}
	return len(rows), err
}

// unpack returns the newest records of what has come, and how many others there are.
func (s *search) unpack(ctx context.Context, one *stretch, p *protocol.FetchedPartition) (rows []*row, left int64, err error) {
	if err := s.pace.begin(ctx); err != nil {
		return nil, 0, err
	}
	defer s.pace.end(ctx)
	met := s.met
	for _, b := range p.Batches {
		if _, _, err := s.look(ctx, b, one.Partition, one.From, p.HighWatermark, mostLate, &rows); err != nil {
			return nil, 0, err
		}
	}
	rows = rows[max(0, len(rows)-mostLate):]
	return rows, s.met - met - int64(len(rows)), nil
}
