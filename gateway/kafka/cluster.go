package kafka

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
)

// Kafka's endpoint types. Troupe has only broker endpoints.
const (
	brokerEndpoints     = 1
	controllerEndpoints = 2
)

var describeClusterAPI = api{
	key: 60, name: "DescribeCluster", minVersion: 0, maxVersion: 2, flexible: 0,
	shape:    []field{fixed(1), fixed(1).From(1), fixed(1).From(2)},
	needs:    access.Needs{Anyone: true},
	ordering: reading,
	serve:    by((*Session).describeCluster),
}

// describeCluster lists the brokers as Metadata does.
func (s *Session) describeCluster(c *call, r *kmsg.DescribeClusterRequest) {
	resp := r.ResponseKind().(*kmsg.DescribeClusterResponse)
	if r.Version >= 1 && r.EndpointType != brokerEndpoints {
		message := "unsupported endpoint type: only broker endpoints can be described"
		resp.ErrorCode, resp.ErrorMessage = codeUnsupportedEndpoint, errorMessage(message)
		if r.EndpointType == controllerEndpoints {
			resp.ErrorCode = codeMismatchedEndpoint
		}
		c.reply(resp)
		return
	}
	view := s.numbers.Look(s.cfg.Broker)
	resp.ClusterID, resp.ControllerID = view.Cluster.String(), s.controller(view)
	for _, b := range view.Brokers {
		broker := kmsg.NewDescribeClusterResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = b.Number, b.Host, b.Port, b.rack()
		resp.Brokers = append(resp.Brokers, broker)
	}
	if r.IncludeFencedBrokers {
		resp.Brokers = append(resp.Brokers, s.fencedBrokers(view)...)
	}
	if r.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = s.clusterOperations()
	}
	c.reply(resp)
}

// registeredBrokers returns the listed brokers, followed by those that are down.
func (s *Session) registeredBrokers(view View) []Broker {
	all := slices.Clone(view.Brokers)
	for _, b := range s.fencedBrokers(view) {
		all = append(all, Broker{Number: b.NodeID, Host: b.Host, Port: b.Port})
	}
	return all
}

// fencedBrokers lists the brokers that are down or delayed, but still part of the cluster, by number.
func (s *Session) fencedBrokers(view View) (all []kmsg.DescribeClusterResponseBroker) {
	if view.numbers == nil {
		return nil
	}
	state := s.cfg.Broker.Catalog()
	numbers, _ := s.numbers.(Advertised)
	for _, e := range state.KafkaEndpoints(numbers.Listener) {
		node := state.Nodes[e.Node]
		if !view.alive(e.Node) && !view.listed(e.Node) || slices.Contains(view.delayed, e.Node) {
			all = append(all, kmsg.DescribeClusterResponseBroker{
				NodeID: node.Number, Host: e.Host, Port: int32(e.Port), Rack: Broker{Rack: node.Rack}.rack(), IsFenced: true,
			})
		}
	}
	slices.SortFunc(all, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return all
}
