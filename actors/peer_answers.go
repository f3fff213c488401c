package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// answerContext relates another broker's answer to what is known of the partition's leader.
type answerContext struct {
	leaders   *leaders
	partition id.Partition
	from      id.Node
}

// learn notes what an answer says of the leader.
func (h answerContext) learn(term id.Term, err error) {
	var other *partitions.NotLeaderError
	switch {
	case errors.As(err, &other):
		h.leaders.learn(h.partition, other.Term, other.Leader)
	case err == nil:
		h.leaders.learn(h.partition, term, h.from)
	}
}

// fetched checks the answer to a fetch. It refuses one from an earlier leader than the newest known, because that one may show less than clients have
// seen.
func (r *route) fetched(a partitions.FetchAnswer) partitions.FetchAnswer {
	if err := r.stale(a.Term, a.Err); err != nil {
		return partitions.FetchAnswer{Request: a.Request, Err: err}
	}
	return a
}

// produced checks a refusal that says where the partition ends. An earlier leader may not know that. Nothing was appended, so the refusal can be
// replaced. A success is true whichever leader reports it.
func (r *route) produced(a partitions.ProduceAnswer) partitions.ProduceAnswer {
	if err := r.stale(a.Term, a.Err); a.Err != nil && err != nil {
		a.Err = err
	}
	return a
}

// stale returns the error that replaces an answer of an earlier leader; nil for any other answer. Of errors it concerns only those that say what the
// log holds.
func (r *route) stale(term id.Term, err error) error {
	tells := err == nil || term != 0 && (errors.Is(err, partitions.ErrOffsetOutOfRange) || errors.Is(err, partitions.ErrOffsetMismatch))
	if seen := id.Term(r.seen.Load()); tells && term < seen {
		return fmt.Errorf("%v: the response came from a former leader (leader epoch %d); "+
			"the partition is already at leader epoch %d: %w",
			r.partition, term, seen, partitions.ErrStaleLeader)
	}
	return nil
}

func (q *produceRequest) readAnswer(r *frameReader, h answerContext) error {
	a, err := r.produced()
	if err != nil {
		return err
	}
	h.learn(a.Term, a.Err)
	a.Request = q.Request
	q.answer(h.leaders.route(h.partition).produced(a))
	return nil
}

func (q *fetchRequest) readAnswer(r *frameReader, h answerContext) error {
	a, err := r.fetched()
	if err != nil {
		return err
	}
	h.learn(a.Term, a.Err)
	a.Request = q.Request
	q.answer(h.leaders.route(h.partition).fetched(a))
	return nil
}

func (q *describeRequest) readAnswer(r *frameReader, h answerContext) error {
	if refused := r.error(); refused != nil && !r.short {
		h.learn(0, refused)
		q.refuse(refused)
		return r.end("status")
	}
	s, err := r.status()
	if err != nil {
		return err
	}
	q.answer(s)
	return nil
}

func (q *foldRequest) readAnswer(r *frameReader, h answerContext) error {
	snapshot, refused, err := r.folded()
	if err != nil {
		return err
	}
	h.learn(0, refused)
	q.answer(snapshot, refused)
	return nil
}
