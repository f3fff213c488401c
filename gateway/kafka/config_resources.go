package kafka

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// The types of resources that have settings in Kafka.
const (
	topicResource         int8 = 2
	brokerResource        int8 = 4
	brokerLoggerResource  int8 = 8
	clientMetricsResource int8 = 16
	groupResource         int8 = 32
)

var configResourceTypes = []int8{groupResource, clientMetricsResource, brokerLoggerResource, brokerResource, topicResource}

var listConfigResourcesAPI = api{
	key: 74, name: "ListConfigResources", minVersion: 0, maxVersion: 1, flexible: 0,
	shape:    []field{values(fixed(1)).From(1)},
	needs:    access.Needs{Cluster: catalog.OperationDescribeConfigs},
	ordering: reading,
	serve:    by((*Session).listConfigResources),
}

// listConfigResources lists the resources of the requested types, or of all types. Version 0 asks
// only for client metrics subscriptions. There are none of those, and no loggers with settings.
func (s *Session) listConfigResources(c *call, r *kmsg.ListConfigResourcesRequest) {
	resp := r.ResponseKind().(*kmsg.ListConfigResourcesResponse)
	resp.ErrorCode = c.code(c.check())
	unknown := func(t int8) bool { return !slices.Contains(configResourceTypes, t) }
	if resp.ErrorCode == codeNone && slices.ContainsFunc(r.ResourceTypes, unknown) {
		resp.ErrorCode = codeUnsupportedVersion
	}
	if resp.ErrorCode != codeNone || r.Version == 0 {
		c.reply(resp)
		return
	}
	if topics, _ := s.cfg.Broker.Catalog().Count(); !c.reserve(routeBytes * topics) {
		c.hangUp(fmt.Errorf("%w: ListConfigResources for %d topics", errNoMemory, topics))
		return
	}
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		for _, kind := range configResourceTypes {
			if len(r.ResourceTypes) > 0 && !slices.Contains(r.ResourceTypes, kind) {
				continue
			}
			for _, name := range s.resourceNames(kind, seen) {
				resp.ConfigResources = append(resp.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: kind})
			}
		}
		c.reply(resp)
	})
}

func (s *Session) resourceNames(kind int8, seen exchange.CatalogView) (names []string) {
	switch kind {
	case topicResource:
		for t := range seen.Topics.Values() {
			if !exchange.Internal(t) {
				names = append(names, string(t.Name))
			}
		}
	case groupResource:
		names = slices.Collect(seen.GroupSettings.Keys())
	case brokerResource:
		for _, b := range s.registeredBrokers(s.numbers.Look(s.cfg.Broker)) {
			names = append(names, strconv.Itoa(int(b.Number)))
		}
	}
	return names
}
