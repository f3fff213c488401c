package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// routeBytes bounds the size of one partition in a Metadata response.
const routeBytes = 256

var metadataAPI = api{
	key: 3, name: "Metadata", minVersion: 0, maxVersion: 13, flexible: 9,
	shape: []field{
		list(fixed(16).From(10), text), fixed(1).From(4), fixed(1).From(8).Until(10), fixed(1).From(8),
	},
	needs:    access.Needs{Topic: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).metadata),
}

// metadata describes brokers and topics. It reports a topic as missing only once the catalog is
// known to be as new as the request.
func (s *Session) metadata(c *call, r *kmsg.MetadataRequest) {
	for i := range r.Topics {
		if t := &r.Topics[i]; t.TopicID != [16]byte{} {
			t.Topic = nil // as in Kafka, the ID wins: Java sends an empty name beside it
		}
	}
	state := s.cfg.Broker.Catalog()
	if bytes := routeBytes * s.listed(r, state); !c.reserve(bytes) {
		c.hangUp(fmt.Errorf("%w: Metadata needs %d bytes", errNoMemory, bytes))
		return
	}
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return s.wantsAllTopics(r) || !slices.ContainsFunc(r.Topics, func(t kmsg.MetadataRequestTopic) bool { return lacks(seen, t.Topic, t.TopicID) })
	}, func(seen exchange.CatalogView) {
		if !s.createsTopics || seen.Doubt != nil || r.Version >= 4 && !r.AllowAutoTopicCreation {
			s.describe(c, r, seen)
			return
		}
		s.createMissing(c, r, seen, func(seen exchange.CatalogView) { s.describe(c, r, seen) })
	})
}

// creation is the ACL that any request needs to create a topic.
var creation = access.Needs{Topic: catalog.OperationCreate, OrCluster: true}

func (s *Session) mayCreate(name string) error {
	return s.cfg.Identity.CheckTopic(s.cfg.Broker.Catalog().Security, creation, name)
}

// withCatalog calls then with the current catalog if suffices accepts it, and otherwise after a
// refresh. Later requests can overtake this one meanwhile, unless its ordering holds them back.
func (c *call) withCatalog(suffices func(exchange.CatalogView) bool, then func(exchange.CatalogView)) {
	if seen := c.view(nil); suffices(seen) {
		then(seen)
		return
	}
	cfg := &c.session.cfg
	cfg.Broker.Refresh(func(err error) { cfg.Run(func() { then(c.view(err)) }) })
}

// wantsAllTopics reports whether the request selects every topic: with a null list, or in version 0
// an empty one.
func (s *Session) wantsAllTopics(r *kmsg.MetadataRequest) bool {
	return r.Topics == nil || r.Version == 0 && len(r.Topics) == 0
}

// listed counts the partitions in the response.
func (s *Session) listed(r *kmsg.MetadataRequest, state *catalog.State) (n int) {
	if s.wantsAllTopics(r) {
		_, n = state.Count()
	}
	for i := range r.Topics {
		if t := find(state, r.Topics[i].Topic, r.Topics[i].TopicID); t != nil {
			n += len(t.Partitions)
		}
	}
	return n
}

// describe builds the response when it is written, so that responses that a client does not read
// cost nothing.
func (s *Session) describe(c *call, r *kmsg.MetadataRequest, seen exchange.CatalogView) {
	c.replyWith(func() kmsg.Response {
		resp := r.ResponseKind().(*kmsg.MetadataResponse)
		view := s.numbers.Look(s.cfg.Broker)
		cluster := view.Cluster.String()
		resp.ClusterID = &cluster
		for _, b := range view.Brokers {
			broker := kmsg.MetadataResponseBroker{NodeID: b.Number, Host: b.Host, Port: b.Port, Rack: b.rack()}
			resp.Brokers = append(resp.Brokers, broker)
		}
		resp.ControllerID = s.controller(view)
		if r.IncludeClusterAuthorizedOperations {
			resp.AuthorizedOperations = s.clusterOperations()
		}
		if s.wantsAllTopics(r) {
			for t := range seen.Topics.Values() {
				if !exchange.Internal(t) && seen.Lists(string(t.Name)) {
					resp.Topics = append(resp.Topics, s.topic(r, t, view))
				}
			}
			return resp
		}
		for i := range r.Topics {
			resp.Topics = append(resp.Topics, s.requestedTopic(c, r, i, seen, view))
		}
		return resp
	})
}

// controller returns the broker for admin requests. Any broker accepts them, but the catalog's
// leader need not forward them.
func (s *Session) controller(view View) int32 {
	leader, _ := s.cfg.Broker.Leader(catalog.Partition())
	return view.avoidDemoted(view.broker(leader)).Number
}

// requestedTopic describes the i-th topic of a request.
func (s *Session) requestedTopic(c *call, r *kmsg.MetadataRequest, i int, seen exchange.CatalogView, view View) kmsg.MetadataResponseTopic {
	req := &r.Topics[i]
	t := find(seen.State, req.Topic, req.TopicID)
	if t != nil && seen.Lists(string(t.Name)) {
		return s.topic(r, t, view)
	}
	result := kmsg.NewMetadataResponseTopic()
	result.Topic, result.TopicID = req.Topic, req.TopicID
	var denied error
	if t != nil {
		denied = seen.CheckTopic(string(t.Name))
	} else if req.Topic != nil {
		denied = seen.CheckTopic(*req.Topic)
		if denied == nil && s.createsTopics && seen.Doubt == nil && (r.Version < 4 || r.AllowAutoTopicCreation) {
			denied = s.mayCreate(*req.Topic)
		}
	}
	switch {
	case denied != nil:
		result.ErrorCode = c.code(denied)
	case seen.Doubt != nil:
		result.ErrorCode = codeLeaderNotAvailable
		c.code(seen.Doubt)
	case req.Topic != nil && invalidTopicName(*req.Topic):
		result.ErrorCode = c.code(catalog.ErrInvalidName)
	case req.Topic == nil:
		result.ErrorCode = codeUnknownTopicID
		c.code(partitions.ErrUnknownTopic)
	default:
		result.ErrorCode = c.code(partitions.ErrUnknownTopic)
	}
	if result.Topic == nil && r.Version < 12 {
		result.Topic = new(string)
	}
	return result
}

// invalidTopicName reports whether no topic can have this name.
func invalidTopicName(name string) bool {
	return errors.Is(catalog.CreateTopic{Name: id.Topic(name), Partitions: 1}.Validate(), catalog.ErrInvalidName)
}

// topic describes a topic and the leaders of its partitions.
func (s *Session) topic(r *kmsg.MetadataRequest, t *catalog.Topic, view View) kmsg.MetadataResponseTopic {
	result := kmsg.NewMetadataResponseTopic()
	if t.Reused != 0 {
		s.stale.learn(t, s.cfg.Broker.Now().Time)
	}
	name := string(t.Name)
	result.Topic, result.TopicID, result.IsInternal = &name, topicUUID(view.Cluster, t), exchange.Internal(t)
	if r.IncludeTopicAuthorizedOperations {
		result.AuthorizedOperations = s.topicOperations(name)
	}
	result.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Partitions))
	for i := range t.Partitions {
		result.Partitions[i] = s.route(id.Partition{Topic: t.ID, Number: int32(i)}, t.Partitions[i], view)
	}
	return result
}

// route describes the leader and the replicas of a partition.
func (s *Session) route(p id.Partition, a catalog.Assignment, view View) kmsg.MetadataResponseTopicPartition {
	result := kmsg.NewMetadataResponseTopicPartition()
	result.Partition = p.Number
	leader, term := s.cfg.Broker.Leader(p)
	result.Leader, result.LeaderEpoch = view.leader(p, a.Replicas, leader, term)
	var online []int32
	for _, r := range a.All() { // as in Kafka, a move lists both the new and the old replicas
		number := view.number(r.Node)
		result.Replicas = appendBroker(result.Replicas, number)
		if !view.alive(r.Node) {
			continue
		}
		online = appendBroker(online, number)
		if r.Node == leader || !isAdding(a, r.Replica) && !slices.Contains(a.Ruined, r.Replica) {
			result.ISR = appendBroker(result.ISR, number)
		}
	}
	for _, number := range result.Replicas {
		if !slices.Contains(online, number) {
			result.OfflineReplicas = append(result.OfflineReplicas, number)
		}
	}
	if result.Leader < 0 {
		result.ErrorCode = codeLeaderNotAvailable
	}
	return result
}

// appendBroker appends a broker's number unless it is negative or already present. One number may
// stand for several brokers.
func appendBroker(numbers []int32, number int32) []int32 {
	if number < 0 || slices.Contains(numbers, number) {
		return numbers
	}
	return append(numbers, number)
}
