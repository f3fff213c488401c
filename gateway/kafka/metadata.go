package kafka

import (
	"encoding/binary"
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

// routeBytes bounds what a partition takes in Metadata.
const routeBytes = 256

var metadataAPI = api{
	key: 3, name: "Metadata", minVersion: 0, maxVersion: 13, flexible: 9,
	shape: []field{
		list(fixed(16).from(10), text), fixed(1).from(4), fixed(1).from(8).until(10), fixed(1).from(8),
	},
	needs:    access.Needs{Topic: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).metadata),
}

// metadata tells of brokers and topics. A topic is said not to be there only once the catalog is known to be as new as the request.
func (s *Session) metadata(c *call, r *kmsg.MetadataRequest) {
	state := s.terms.Broker.Catalog()
	if bytes := routeBytes * s.listed(r, state); !c.expect(bytes) {
		c.hangUp(fmt.Errorf("%w: Metadata needs %d bytes", errNoRoom, bytes))
		return
	}
	c.see(func(seen exchange.CatalogView) bool {
		return s.all(r) || !slices.ContainsFunc(r.Topics, func(t kmsg.MetadataRequestTopic) bool { return lacks(seen, t.Topic, t.TopicID) })
	}, func(seen exchange.CatalogView) {
		if !s.creates || seen.Doubt != nil || r.Version >= 4 && !r.AllowAutoTopicCreation {
			s.describe(c, r, seen)
			return
		}
		s.createMissing(c, r, seen, func(seen exchange.CatalogView) { s.describe(c, r, seen) })
	})
}

// createMissing creates the topics that are asked for by name and are not there, as Kafka's brokers do. What cannot be created stays unknown.
func (s *Session) createMissing(c *call, r *kmsg.MetadataRequest, seen exchange.CatalogView, then func(exchange.CatalogView)) {
	var missing []kmsg.CreateTopicsRequestTopic
	for i := range r.Topics {
		if name := r.Topics[i].Topic; name != nil && lacks(seen, name, [16]byte{}) && s.mayCreate(*name) == nil {
			missing = append(missing, kmsg.CreateTopicsRequestTopic{Topic: *name, NumPartitions: -1, ReplicationFactor: -1})
		}
	}
	all := exchange.NewGather(len(missing), func() { then(c.view(nil)) })
	for i := range missing {
		s.createTopic(&missing[i], false, func(*catalog.Topic, error) { all.Done() })
	}
}

// creation is what it takes to create a topic, whichever request does.
var creation = access.Needs{Topic: catalog.OperationCreate, OrCluster: true}

func (s *Session) mayCreate(name string) error {
	return s.terms.Identity.CheckTopic(s.terms.Broker.Catalog().Security, creation, name)
}

// see goes on with the catalog as it is if that is known to do; otherwise with one that is as new as the cluster's is now. Requests that come
// behind may overtake this one: it is for those whose order does not count.
func (c *call) see(does func(exchange.CatalogView) bool, then func(exchange.CatalogView)) {
	if seen := c.view(nil); does(seen) {
		then(seen)
		return
	}
	terms := &c.session.terms
	terms.Broker.Refresh(func(err error) { terms.Run(func() { then(c.view(err)) }) })
}

// all tells whether the request asks for every topic: by no list, and in the first version by an empty one.
func (s *Session) all(r *kmsg.MetadataRequest) bool {
	return r.Topics == nil || r.Version == 0 && len(r.Topics) == 0
}

// listed counts the partitions that the answer tells of.
func (s *Session) listed(r *kmsg.MetadataRequest, state *catalog.State) (n int) {
	if s.all(r) {
		_, n = state.Count()
	}
	for i := range r.Topics {
		if t := find(state, r.Topics[i].Topic, r.Topics[i].TopicID); t != nil {
			n += len(t.Partitions)
		}
	}
	return n
}

// find returns the topic that is asked for by name or by id; nil if it is not there.
func find(state *catalog.State, name *string, uuid [16]byte) *catalog.Topic {
	if name != nil {
		return state.Topic(id.Topic(*name))
	}
	topic, ours := topicOf(state.Cluster, uuid)
	if !ours {
		return nil
	}
	return state.Topics.At(topic)
}

// uuidOf is how Kafka's clients know one life of a topic: its cluster's id and its own.
func uuidOf(cluster id.Cluster, topic id.TopicID) (uuid [16]byte) {
	binary.BigEndian.PutUint64(uuid[:], uint64(cluster))
	binary.BigEndian.PutUint64(uuid[8:], uint64(topic))
	return uuid
}

// topicOf is the topic that uuidOf made a UUID of; ours is false for one of another cluster.
func topicOf(cluster id.Cluster, uuid [16]byte) (topic id.TopicID, ours bool) {
	return id.TopicID(binary.BigEndian.Uint64(uuid[8:])), id.Cluster(binary.BigEndian.Uint64(uuid[:])) == cluster
}

// describe makes the answer when it is written: those that a client does not read cost nothing.
func (s *Session) describe(c *call, r *kmsg.MetadataRequest, seen exchange.CatalogView) {
	c.replyWith(func() kmsg.Response {
		answer := r.ResponseKind().(*kmsg.MetadataResponse)
		view := s.numbers.Look(s.terms.Broker)
		cluster := view.Cluster.String()
		answer.ClusterID = &cluster
		for _, b := range view.Brokers {
			told := kmsg.MetadataResponseBroker{NodeID: b.Number, Host: b.Host, Port: b.Port, Rack: b.rack()}
			answer.Brokers = append(answer.Brokers, told)
		}
		answer.ControllerID = s.controller(view)
		if r.IncludeClusterAuthorizedOperations {
			answer.AuthorizedOperations = s.clusterOperations()
		}
		if s.all(r) {
			for t := range seen.Topics.Values() {
				if !exchange.Internal(t) && seen.Lists(string(t.Name)) {
					answer.Topics = append(answer.Topics, s.topic(r, t, view))
				}
			}
			return answer
		}
		for i := range r.Topics {
			answer.Topics = append(answer.Topics, s.named(c, r, i, seen, view))
		}
		return answer
	})
}

// controller names the broker for requests that change the cluster. Any takes them; the one that leads the catalog need not forward them.
func (s *Session) controller(view View) int32 {
	leader, _ := s.terms.Broker.Leader(catalog.Partition())
	number := view.number(leader)
	if slices.ContainsFunc(view.Brokers, func(b Broker) bool { return b.Number == number }) {
		return number
	}
	return view.Brokers[0].Number
}

// named describes a topic that was asked for.
func (s *Session) named(c *call, r *kmsg.MetadataRequest, i int, seen exchange.CatalogView, view View) kmsg.MetadataResponseTopic {
	asked := &r.Topics[i]
	t := find(seen.State, asked.Topic, asked.TopicID)
	if t != nil && seen.Lists(string(t.Name)) {
		return s.topic(r, t, view)
	}
	told := kmsg.NewMetadataResponseTopic()
	told.Topic, told.TopicID = asked.Topic, asked.TopicID
	var denied error // of a topic that was named; one that was asked for by an id looks unknown
	if asked.Topic != nil {
		denied = seen.CheckTopic(*asked.Topic)
		if denied == nil && s.creates && seen.Doubt == nil && (r.Version < 4 || r.AllowAutoTopicCreation) {
			denied = s.mayCreate(*asked.Topic)
		}
	}
	switch {
	case denied != nil:
		told.ErrorCode = c.code(denied)
	case seen.Doubt != nil:
		told.ErrorCode = codeLeaderNotAvailable
		c.code(seen.Doubt)
	case asked.Topic != nil && wrongName(*asked.Topic):
		told.ErrorCode = c.code(catalog.ErrInvalidName)
	case asked.Topic == nil:
		told.ErrorCode = codeUnknownTopicID
		c.code(partitions.ErrUnknownTopic)
	default:
		told.ErrorCode = c.code(partitions.ErrUnknownTopic)
	}
	if told.Topic == nil && r.Version < 12 {
		told.Topic = new(string)
	}
	return told
}

// wrongName tells whether no topic can be called so.
func wrongName(name string) bool {
	return errors.Is(catalog.CreateTopic{Name: id.Topic(name), Partitions: 1}.Validate(), catalog.ErrInvalidName)
}

// topic describes a topic and where its partitions are led.
func (s *Session) topic(r *kmsg.MetadataRequest, t *catalog.Topic, view View) kmsg.MetadataResponseTopic {
	told := kmsg.NewMetadataResponseTopic()
	name := string(t.Name)
	told.Topic, told.TopicID, told.IsInternal = &name, uuidOf(view.Cluster, t.ID), exchange.Internal(t)
	if r.IncludeTopicAuthorizedOperations {
		told.AuthorizedOperations = s.topicOperations(name)
	}
	told.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Partitions))
	for i := range t.Partitions {
		told.Partitions[i] = s.route(id.Partition{Topic: t.ID, Number: int32(i)}, t.Partitions[i], view)
	}
	return told
}

// route describes the leader and the replicas of a partition.
func (s *Session) route(p id.Partition, a catalog.Assignment, view View) kmsg.MetadataResponseTopicPartition {
	told := kmsg.NewMetadataResponseTopicPartition()
	told.Partition = p.Number
	leader, term := s.terms.Broker.Leader(p)
	told.Leader, told.LeaderEpoch = view.leader(p, a.Replicas, leader, term)
	var online []int32
	for _, r := range a.All() { // as in Kafka, a move lists both the new and the old replicas
		number := view.number(r.Node)
		told.Replicas = add(told.Replicas, number)
		if !view.alive(r.Node) {
			continue
		}
		online = add(online, number)
		if r.Node == leader || !fresh(a, r.Replica) && !slices.Contains(a.Ruined, r.Replica) {
			told.ISR = add(told.ISR, number)
		}
	}
	for _, number := range told.Replicas {
		if !slices.Contains(online, number) {
			told.OfflineReplicas = append(told.OfflineReplicas, number)
		}
	}
	if told.Leader < 0 {
		told.ErrorCode = codeLeaderNotAvailable
	}
	return told
}

// add adds a broker's number to those of others, unless it is there: one number may stand for several brokers.
func add(numbers []int32, number int32) []int32 {
	if number < 0 || slices.Contains(numbers, number) {
		return numbers
	}
	return append(numbers, number)
}
