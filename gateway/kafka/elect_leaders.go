package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	preferredElection = 0
	uncleanElection   = 1

	codePreferredLeaderNotAvailable int16 = 80
	codeEligibleLeadersNotAvailable int16 = 83
	codeElectionNotNeeded           int16 = 84

	// maxElectionWait limits the request's timeout, so that one partition without a quorum does not
	// keep the client from learning the results of the others.
	maxElectionWait = 10 * time.Second
	// electionPoll is the interval at which a transfer of leadership is checked and retried.
	electionPoll = 50 * time.Millisecond
)

var electLeadersAPI = api{
	key: 43, name: "ElectLeaders", minVersion: 0, maxVersion: 2, flexible: 2,
	shape:    []field{fixed(1).From(1), list(text, values(fixed(4))), fixed(4)},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).electLeaders),
}

// electLeaders makes preferred replicas lead, and responds once they do. A request without a list
// of topics covers all of them, and its response omits the partitions that needed no election.
func (s *Session) electLeaders(c *call, r *kmsg.ElectLeadersRequest) {
	resp := r.ResponseKind().(*kmsg.ElectLeadersResponse)
	invalid := c.check()
	if invalid == nil && r.ElectionType != preferredElection && r.ElectionType != uncleanElection {
		invalid = fmt.Errorf("invalid election type %d: must be 0 or 1: %w", r.ElectionType, errInvalidRequest)
	}
	resp.ErrorCode = c.code(invalid)
	if _, n := s.cfg.Broker.Catalog().Count(); r.Topics == nil && invalid == nil && !c.reserve(routeBytes*n) {
		c.hangUp(fmt.Errorf("%w: ElectLeaders for %d partitions", errNoMemory, n))
		return
	}
	deadline := s.cfg.Broker.Now().Elapsed + min(time.Duration(r.TimeoutMillis)*time.Millisecond, maxElectionWait)
	c.withCatalog(func(exchange.CatalogView) bool { return invalid != nil }, func(seen exchange.CatalogView) {
		topics, n := r.Topics, 0
		if topics == nil && invalid == nil {
			topics = allPartitions(seen.State)
		}
		for _, t := range topics {
			results := make([]kmsg.ElectLeadersResponseTopicPartition, len(t.Partitions))
			resp.Topics = append(resp.Topics, kmsg.ElectLeadersResponseTopic{Topic: t.Topic, Partitions: results})
			n += len(results)
		}
		view := s.numbers.Look(s.cfg.Broker)
		all := exchange.NewGather(n, func() {
			if r.Topics == nil {
				omitUnneeded(resp)
			}
			c.reply(resp)
		})
		for i, t := range topics {
			for j, number := range t.Partitions {
				e := &election{call: c, deadline: deadline, result: &resp.Topics[i].Partitions[j], done: all.Done}
				e.result.Partition = number
				topic, err := seen.ResolvePartition(t.Topic, 0, number)
				if err = cmp.Or(invalid, err); err != nil {
					e.result.ErrorCode, e.result.ErrorMessage = c.codeAndMessage(err)
					all.Done()
					continue
				}
				e.partition, e.preferred = id.Partition{Topic: topic.ID, Number: number}, topic.Partitions[number].Replicas[0]
				e.begin(r.ElectionType, view)
			}
		}
	})
}

// allPartitions lists the partitions of all topics but the broker's own.
func allPartitions(state *catalog.State) (all []kmsg.ElectLeadersRequestTopic) {
	for t := range state.Topics.Values() {
		if exchange.Internal(t) {
			continue
		}
		numbers := make([]int32, len(t.Partitions))
		for i := range numbers {
			numbers[i] = int32(i)
		}
		all = append(all, kmsg.ElectLeadersRequestTopic{Topic: string(t.Name), Partitions: numbers})
	}
	return all
}

func omitUnneeded(resp *kmsg.ElectLeadersResponse) {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.ElectLeadersResponseTopicPartition) bool {
			return p.ErrorCode == codeElectionNotNeeded
		})
	}
}

// election is one partition of an ElectLeaders request.
type election struct {
	*call
	partition id.Partition
	preferred partitions.Placed
	deadline  time.Duration // as Moment.Elapsed
	retried   bool
	logged    bool // in the audit log
	result    *kmsg.ElectLeadersResponseTopicPartition
	done      func()
}

func (e *election) begin(kind int8, view View) {
	broker := e.session.cfg.Broker
	switch {
	case kind == uncleanElection:
		broker.Describe(e.partition, func(s partitions.Status) {
			if s.Ready {
				e.fail(codeElectionNotNeeded, "the partition already has a leader")
				return
			}
			a, _ := broker.Catalog().Assignment(e.partition)
			if link, hidden := degraded.HiddenLeader(view.ClusterView, a, s.LeaderNode); hidden {
				e.fail(codeEligibleLeadersNotAvailable, "the partition may already have a leader: "+link.String())
				return
			}
			e.fail(codeEligibleLeadersNotAvailable, "no replica can become leader without losing acknowledged records; "+
				"start the missing brokers, or accept the loss with `troupe partition recover`")
		})
	case !view.alive(e.preferred.Node):
		e.fail(codePreferredLeaderNotAvailable, "the broker of the preferred replica is down")
	default:
		e.transfer()
	}
}

// transfer asks the leader to hand over, until the preferred replica leads or the deadline passes.
func (e *election) transfer() {
	cfg := &e.session.cfg
	cfg.Broker.TransferLeader(e.partition, e.preferred.Replica, func(leads bool, err error) {
		if t := cfg.Broker.Catalog().Topics.At(e.partition.Topic); t != nil && !leads && !e.logged {
			e.logged = err == nil
			exchange.AuditChange(cfg.Identity, err, "leader election requested", "topic", string(t.Name),
				"partition", e.partition.Number, "broker", e.preferred.Node.String())
		}
		switch {
		case leads && !e.retried:
			e.fail(codeElectionNotNeeded, "the preferred replica is already the leader")
		case leads:
			e.done()
		case errors.Is(err, partitions.ErrUnknownTopic):
			e.fail(codeUnknownTopic, "the topic was deleted")
		case errors.Is(err, partitions.ErrUnavailable):
			e.fail(codePreferredLeaderNotAvailable, err.Error())
		case cfg.Broker.Now().Elapsed < e.deadline:
			e.retried = true
			cfg.Broker.After(electionPoll, func() { cfg.Run(e.transfer) })
		case err != nil:
			e.fail(codePreferredLeaderNotAvailable, err.Error())
		default:
			e.fail(codeRequestTimedOut, "the leadership transfer has not finished yet")
		}
	})
}

func (e *election) fail(code int16, message string) {
	e.result.ErrorCode, e.result.ErrorMessage = code, errorMessage(message)
	e.done()
}
