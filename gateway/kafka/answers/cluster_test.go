package answers

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// futureVersion is a version that no broker knows.
const futureVersion = 99

func clusterScene() scene {
	return scene{name: "cluster", requests: []sceneRequest{
		{"supported APIs", span(0, 5), versions("answers", "1.0")},
		{"with an unsupported version", []int16{futureVersion}, versions("answers", "1.0")},
		{"without a name", span(3, 5), versions("", "")},
		{"with an invalid name", span(3, 5), versions("a b", "1")},

		{"the brokers", span(0, 2), describeCluster(false, 1)},
		{"what may be done", span(0, 2), describeCluster(true, 1)},
		{"the controllers", span(0, 2), describeCluster(false, 2)},
		{"endpoints that there are not", []int16{1}, describeCluster(false, 3)},
	}}
}

func coordinatorsScene() scene {
	return scene{name: "coordinators", begin: (*broker).coordinate, requests: []sceneRequest{
		{"of a group", span(0, 6), findCoordinator(0, "g")},
		{"of a transactional producer", span(1, 6), findCoordinator(1, "p")},
		{"of something else", span(1, 6), findCoordinator(9, "x")},
		{"of nobody", span(0, 6), findCoordinator(0, "")},
		{"of two groups", []int16{4, 5}, findCoordinator(0, "g", "h")},

		{"an empty transactional id", span(0, 5), initProducer(new(""), -1, -1)},
		{"a transactional id", span(0, 5), initProducer(new("p"), -1, -1)},
	}}
}

// coordinate waits until groups and transactions have coordinators, which brokers create on the
// first lookup.
func (b *broker) coordinate() {
	for of := range int8(2) {
		r := findCoordinator(of, "g")
		r.Version = 1
		b.until("coordinators", func() bool { return b.must(r).(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	}
	for _, group := range []string{"g", "h", "c", "refused"} {
		b.awaitGroup(group)
	}
}

// awaitGroup waits until the coordinator of a group has loaded its state.
func (b *broker) awaitGroup(group string) {
	req := versioned(7, allOffsets(group))
	b.until("group "+group, func() bool {
		return !kerr.IsRetriable(kerr.ErrorForCode(b.must(req).(*kmsg.OffsetFetchResponse).ErrorCode))
	})
}

func versions(name, version string) *kmsg.ApiVersionsRequest {
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = name, version
	return r
}

func describeCluster(operations bool, endpoints int8) *kmsg.DescribeClusterRequest {
	r := kmsg.NewPtrDescribeClusterRequest()
	r.IncludeClusterAuthorizedOperations, r.EndpointType = operations, endpoints
	return r
}

func findCoordinator(of int8, names ...string) *kmsg.FindCoordinatorRequest {
	r := kmsg.NewPtrFindCoordinatorRequest()
	r.CoordinatorType, r.CoordinatorKey, r.CoordinatorKeys = of, names[0], names
	return r
}
