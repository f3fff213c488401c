package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/id"
)

// anyEpoch is the leader epoch in requests of clients that count on none.
const anyEpoch = -1

// counts tells whether a client counts on a leader epoch. No partition is led in term 0, and nobody is told of it: some clients leave the field so.
func counts(epoch int32) bool { return epoch != anyEpoch && epoch != 0 }

// epochError: the client counts on another leader epoch than the one in which the partition is led. Clients then look the leader up.
type epochError struct {
	asked int32
	led   id.Term
}

func (e *epochError) Error() string {
	return fmt.Sprintf("request has leader epoch %d, but the current leader epoch is %d: %v",
		e.asked, e.led, partitions.ErrNotLeader)
}

// Unwrap returns partitions.ErrNotLeader.
func (e *epochError) Unwrap() error { return partitions.ErrNotLeader }

func (e *epochError) code() int16 {
	if int64(e.asked) < int64(e.led) {
		return codeFencedLeaderEpoch
	}
	return codeUnknownLeaderEpoch
}

// checkEpoch compares the epoch that a client counts on with the term in which a leader has answered; 0 where none has.
func checkEpoch(asked int32, led id.Term) error {
	if !counts(asked) || led == 0 || int64(asked) == int64(led) {
		return nil
	}
	return &epochError{asked, led}
}

// fenced tells before anybody is asked that a client counts on an epoch that is over. Of a later one this broker may not have heard: its
// leader decides.
func (s *Session) fenced(p id.Partition, asked int32) error {
	if !counts(asked) {
		return nil
	}
	if _, term := s.terms.Broker.Leader(p); int64(asked) < int64(term) {
		return &epochError{asked, term}
	}
	return nil
}

// hints tell clients that were sent away who leads instead, so that they need not ask for Metadata. They name the same brokers as Metadata
// does, or nobody: a client that goes back and forth between two answers writes nothing.
type hints struct {
	session *Session
	view    *View    // of the one look at the cluster that an answer takes; nil: none yet
	named   []Broker // that leader has returned, each once
}

// leader returns who leads a partition; ok is false where that is not known, or where one broker stands for all.
func (h *hints) leader(p id.Partition) (leader Broker, epoch int32, ok bool) {
	if h.view == nil {
		view := h.session.numbers.Look(h.session.terms.Broker)
		h.view = &view
	}
	node, term := h.session.terms.Broker.Leader(p)
	if h.view.numbers == nil || node == 0 || term == 0 {
		return Broker{}, 0, false
	}
	number := h.view.number(node)
	at := slices.IndexFunc(h.view.Brokers, func(b Broker) bool { return b.Number == number })
	if at < 0 {
		return Broker{}, 0, false
	}
	leader = h.view.Brokers[at]
	if !slices.Contains(h.named, leader) {
		h.named = append(h.named, leader)
	}
	return leader, int32(term), true
}

// hintsFrom is the first version of Produce whose answers have room for hints.
const hintsFrom = 10

// hintProduced adds who leads the partitions whose leader was not found.
func (s *Session) hintProduced(seen exchange.CatalogView, answer *kmsg.ProduceResponse) {
	h := hints{session: s}
	for i := range answer.Topics {
		for j := range answer.Topics[i].Partitions {
			told := &answer.Topics[i].Partitions[j]
			if answer.Version < hintsFrom || told.ErrorCode != codeNotLeader {
				continue
			}
			topic := seen.ByName.At(id.Topic(answer.Topics[i].Topic))
			leader, epoch, ok := h.leader(id.Partition{Topic: topic, Number: told.Partition})
			if !ok {
				continue
			}
			told.CurrentLeader.LeaderID, told.CurrentLeader.LeaderEpoch = leader.Number, epoch
		}
	}
	for _, b := range h.named {
		answer.Brokers = append(answer.Brokers, kmsg.ProduceResponseBroker{NodeID: b.Number, Host: b.Host, Port: b.Port, Rack: b.rack()})
	}
}
