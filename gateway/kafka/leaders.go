package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/id"
)

// anyEpoch is the leader epoch in requests that expect no particular one.
const anyEpoch = -1

// hasEpoch reports whether a request expects a leader epoch. Some clients leave the field 0, which
// is safe to ignore because no partition has a leader in term 0.
func hasEpoch(epoch int32) bool { return epoch != anyEpoch && epoch != 0 }

// epochError reports that the client expects another leader epoch than the current one. Clients
// then refresh their metadata.
type epochError struct {
	requested int32
	current   id.Term
}

func (e *epochError) Error() string {
	return fmt.Sprintf("request has leader epoch %d, but the current leader epoch is %d: %v",
		e.requested, e.current, partitions.ErrNotLeader)
}

// Unwrap returns partitions.ErrNotLeader.
func (e *epochError) Unwrap() error { return partitions.ErrNotLeader }

func (e *epochError) code() int16 {
	if int64(e.requested) < int64(e.current) {
		return codeFencedLeaderEpoch
	}
	return codeUnknownLeaderEpoch
}

// checkEpoch compares a request's epoch with the term of the leader that responded, which is 0 if
// none did.
func checkEpoch(requested int32, current id.Term) error {
	if !hasEpoch(requested) || current == 0 || int64(requested) == int64(current) {
		return nil
	}
	return &epochError{requested, current}
}

// fenced returns an error if this broker already knows that the request's epoch is over. A later
// epoch may just be unknown here, so the leader decides about it.
func (s *Session) fenced(p id.Partition, requested int32) error {
	if !hasEpoch(requested) {
		return nil
	}
	if _, term := s.cfg.Broker.Leader(p); int64(requested) < int64(term) {
		return &epochError{requested, term}
	}
	return nil
}

// hints adds the current leader to NOT_LEADER errors, which saves clients a Metadata request. A
// hint names the same broker as Metadata does, or none: a client that alternates between two
// brokers never gets a write through.
type hints struct {
	session *Session
	view    *View    // taken once per response; nil until it is needed
	named   []Broker // the brokers that leader has returned, each once
}

// leader returns a partition's leader. ok is false if it is unknown, or the cluster is presented as
// a single broker.
func (h *hints) leader(p id.Partition) (leader Broker, epoch int32, ok bool) {
	if h.view == nil {
		view := h.session.numbers.Look(h.session.cfg.Broker)
		h.view = &view
	}
	node, term := h.session.cfg.Broker.Leader(p)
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

// hintsFrom is the first version of Produce whose responses can carry hints.
const hintsFrom = 10

// hintProduced adds hints to the partitions that failed with NOT_LEADER.
func (s *Session) hintProduced(seen exchange.CatalogView, resp *kmsg.ProduceResponse) {
	h := hints{session: s}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			result := &resp.Topics[i].Partitions[j]
			if resp.Version < hintsFrom || result.ErrorCode != codeNotLeader {
				continue
			}
			topic := seen.ByName.At(id.Topic(resp.Topics[i].Topic))
			leader, epoch, ok := h.leader(id.Partition{Topic: topic, Number: result.Partition})
			if !ok {
				continue
			}
			result.CurrentLeader.LeaderID, result.CurrentLeader.LeaderEpoch = leader.Number, epoch
		}
	}
	for _, b := range h.named {
		resp.Brokers = append(resp.Brokers, kmsg.ProduceResponseBroker{NodeID: b.Number, Host: b.Host, Port: b.Port, Rack: b.rack()})
	}
}
