package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// responseContext relates another broker's response to what is known about the partition's leader.
type responseContext struct {
	leaders   *leaders
	partition id.Partition
	from      id.Node
}

// learn records what a response reveals about the leader.
func (h responseContext) learn(term id.Term, err error) {
	var other *partitions.NotLeaderError
	switch {
	case errors.As(err, &other):
		h.leaders.learn(h.partition, other.Term, other.Leader)
	case err == nil:
		h.leaders.learn(h.partition, term, h.from)
	}
}

// fetched checks the response to a fetch. It replaces one from an earlier leader than the newest
// known with an error, because that leader may show less than clients have seen.
func (r *route) fetched(a partitions.FetchAnswer) partitions.FetchAnswer {
	if err := r.stale(a.Term, a.Err); err != nil {
		return partitions.FetchAnswer{Request: a.Request, Err: err}
	}
	return a
}

// produced checks an error that reports the partition's end offset, which an earlier leader may not
// know. Nothing was appended, so the error can be replaced. A success is valid whichever leader
// reports it.
func (r *route) produced(a partitions.ProduceAnswer) partitions.ProduceAnswer {
	if err := r.stale(a.Term, a.Err); a.Err != nil && err != nil {
		a.Err = err
	}
	return a
}

// stale returns the error that replaces a response from an earlier leader, or nil for any other
// response. The only errors that it replaces are those that describe the log's contents.
func (r *route) stale(term id.Term, err error) error {
	describesLog := err == nil || term != 0 && (errors.Is(err, partitions.ErrOffsetOutOfRange) || errors.Is(err, partitions.ErrOffsetMismatch))
	if seen := id.Term(r.seen.Load()); describesLog && term < seen {
		return fmt.Errorf("%v: the response came from a former leader (leader epoch %d); "+
			"the partition is already at leader epoch %d: %w",
			r.partition, term, seen, partitions.ErrStaleLeader)
	}
	return nil
}

func (q *produceRequest) readResponse(r *frameReader, h responseContext) error {
	a, err := r.produced()
	if err != nil {
		return err
	}
	h.learn(a.Term, a.Err)
	a.Request = q.Request
	q.respond(h.leaders.route(h.partition).produced(a))
	return nil
}

func (q *fetchRequest) readResponse(r *frameReader, h responseContext) error {
	a, err := r.fetched()
	if err != nil {
		return err
	}
	h.learn(a.Term, a.Err)
	a.Request = q.Request
	q.respond(h.leaders.route(h.partition).fetched(a))
	return nil
}

func (q *describeRequest) readResponse(r *frameReader, h responseContext) error {
	if respErr := r.error(); respErr != nil && !r.short {
		h.learn(0, respErr)
		q.reject(respErr)
		return r.end("status")
	}
	s, err := r.status()
	if err != nil {
		return err
	}
	q.respond(s)
	return nil
}

func (q *stateRequest) readResponse(r *frameReader, h responseContext) error {
	snapshot, respErr, err := r.stateResponse()
	if err != nil {
		return err
	}
	h.learn(0, respErr)
	q.respond(snapshot, respErr)
	return nil
}
