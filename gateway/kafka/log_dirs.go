package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// dataDirectory is the placeholder for a log directory; see Session.logDir.
const dataDirectory = "/troupe-data"

var describeLogDirsAPI = api{
	key: 35, name: "DescribeLogDirs", minVersion: 0, maxVersion: 5, flexible: 2,
	shape:    []field{list(text, values(fixed(4)))},
	needs:    access.Needs{Cluster: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeLogDirs),
}

// describeLogDirs returns the sizes of this broker's replicas. If the cluster is presented as a
// single broker, that has one replica of each partition, as in Metadata: the leader's.
func (s *Session) describeLogDirs(c *call, r *kmsg.DescribeLogDirsRequest) {
	if err := c.check(); err != nil {
		resp := r.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		resp.ErrorCode = c.code(err)
		c.reply(resp)
		return
	}
	view, state := s.numbers.Look(s.cfg.Broker), s.cfg.Broker.Catalog()
	wanted := newSelection(state, r.Topics == nil)
	for _, t := range r.Topics {
		wanted.add(t.Topic, t.Partitions)
	}
	count := wanted.size()
	if view.numbers != nil {
		count = min(count, state.Held(view.Self).Replicas)
	}
	if bytes := routeBytes * count; !c.reserve(bytes) {
		c.hangUp(fmt.Errorf("%w: DescribeLogDirs needs %d bytes", errNoMemory, bytes))
		return
	}
	describe := s.cfg.Broker.DescribeHere
	if view.numbers == nil {
		describe = s.cfg.Broker.Describe
	}
	resp := r.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	directory := kmsg.NewDescribeLogDirsResponseDir()
	directory.Dir = s.logDir(view)
	if space := s.cfg.Broker.DiskSpace(); space.Total > 0 {
		directory.TotalBytes, directory.UsableBytes = space.Total, space.Free
	}
	if self := state.Nodes[view.Self]; self != nil && view.numbers != nil {
		directory.IsCordoned = self.State == catalog.Draining
	}
	var selected []id.Partition // parallel to sizes
	var sizes []*kmsg.DescribeLogDirsResponseDirTopicPartition
	for t, numbers := range wanted.topics() {
		result := kmsg.NewDescribeLogDirsResponseDirTopic()
		result.Topic = string(t.Name)
		// never reallocated, because sizes points into it
		result.Partitions = make([]kmsg.DescribeLogDirsResponseDirTopicPartition, 0, len(numbers))
		for _, number := range numbers {
			if !hasLocalReplica(t.Partitions[number], view) {
				continue
			}
			result.Partitions = append(result.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: number})
			selected = append(selected, id.Partition{Topic: t.ID, Number: number})
			sizes = append(sizes, &result.Partitions[len(result.Partitions)-1])
		}
		if len(result.Partitions) > 0 {
			directory.Topics = append(directory.Topics, result)
		}
	}
	resp.Dirs = append(resp.Dirs, directory)
	all := exchange.NewGather(len(selected), func() { c.reply(resp) })
	for i := range selected {
		describe(selected[i], func(st partitions.Status) {
			sizes[i].Size = st.Log.Bytes
			all.Done()
		})
	}
}

// hasLocalReplica reports whether this broker has a replica of a partition. A broker that stands
// for the whole cluster always has.
func hasLocalReplica(a catalog.Assignment, view View) bool {
	return view.numbers == nil || slices.ContainsFunc(a.All(), func(p partitions.Placed) bool { return p.Node == view.Self })
}
