package simulation

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/simulation/oracle"
)

// fetchSessionsFrom is the first version of Fetch that has sessions.
const fetchSessionsFrom = 7

// fetchSessionNotFound is the error code FETCH_SESSION_ID_NOT_FOUND.
const fetchSessionNotFound = 70

// kafkaFetchSession is a client's side of an incremental fetch session with one broker. It outlives
// connections and restarts of the broker.
type kafkaFetchSession struct {
	id, epoch int32 // of the next request
	busy      bool  // a request awaits its response
	topic     string
	requested map[int32]kmsg.FetchRequestTopicPartition  // what the broker remembers
	received  map[int32]kmsg.FetchResponseTopicPartition // the last result of each partition, without batches
}

// fetchInSession sends a fetch for one topic, incrementally if it can. done gets every partition of
// the request, in order. Those that the broker omits have the bounds that it sent last, so the oracle
// notices a change that the session has lost.
func (t *kafkaTranslator) fetchInSession(at catalog.Listener, request *kmsg.FetchRequest, timeout time.Duration,
	done func([]kmsg.FetchResponseTopicPartition, error)) {
	s, wanted := t.fetchSessions[at.Host], request.Topics[0]
	if s == nil {
		s = &kafkaFetchSession{}
		t.fetchSessions[at.Host] = s
	}
	if s.busy || request.Version < fetchSessionsFrom {
		s = &kafkaFetchSession{epoch: -1}
	}
	s.prepare(request)
	t.send(at, &kafkaCall{request: request, done: func(r kmsg.Response, err error) {
		s.busy = false
		if err != nil {
			s.epoch = 0
			done(nil, err)
			return
		}
		response := r.(*kmsg.FetchResponse)
		if response.ErrorCode == fetchSessionNotFound && s.epoch > 0 {
			s.id, s.epoch = 0, 0
			done(nil, errRefused)
			return
		}
		partitions, valid := s.merge(response, wanted)
		if !valid {
			t.client.world.violate(oracle.NewViolation("malformed-answer",
				"%s received a fetch response that is invalid for epoch %d of its fetch session: %+v",
				t.client.name, request.SessionEpoch, response))
			return
		}
		done(partitions, nil)
	}}, timeout)
}

// prepare reduces a full request to its changes.
func (s *kafkaFetchSession) prepare(request *kmsg.FetchRequest) {
	request.SessionID, request.SessionEpoch, s.busy = s.id, s.epoch, true
	topic, before := &request.Topics[0], s.requested
	s.requested = map[int32]kmsg.FetchRequestTopicPartition{}
	var changed []kmsg.FetchRequestTopicPartition
	continues := s.epoch > 0 && s.topic == topic.Topic
	for _, p := range topic.Partitions {
		s.requested[p.Partition] = p
		old, known := before[p.Partition]
		if !continues || !known || old.FetchOffset != p.FetchOffset || old.PartitionMaxBytes != p.PartitionMaxBytes {
			changed = append(changed, p)
		}
		if continues {
			delete(before, p.Partition)
		}
	}
	if s.epoch > 0 && len(before) > 0 {
		request.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{
			{Topic: s.topic, Partitions: slices.Sorted(maps.Keys(before))},
		}
	}
	if !continues {
		s.received = map[int32]kmsg.FetchResponseTopicPartition{}
	}
	for number := range before {
		delete(s.received, number)
	}
	s.topic, topic.Partitions = topic.Topic, changed
}

// merge completes a response from earlier ones. It is invalid if it has an error, lists a partition
// that is not in the session, or omits one that is new or had an error.
func (s *kafkaFetchSession) merge(response *kmsg.FetchResponse,
	wanted kmsg.FetchRequestTopic) (all []kmsg.FetchResponseTopicPartition, valid bool) {
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if _, known := s.requested[p.Partition]; !known || topic.Topic != s.topic {
				return nil, false
			}
			s.received[p.Partition] = p
		}
	}
	for _, requested := range wanted.Partitions {
		p, known := s.received[requested.Partition]
		if !known {
			return nil, false
		}
		all = append(all, p)
		p.RecordBatches = nil
		s.received[p.Partition] = p
		if p.ErrorCode != 0 {
			delete(s.received, p.Partition)
		}
	}
	s.id, s.epoch = response.SessionID, s.epoch+1
	if s.id == 0 {
		s.epoch = 0
	}
	return all, response.ErrorCode == 0
}
