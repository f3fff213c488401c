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

// describeLogDirs tells how large this broker's own replicas are. Where one broker stands for all, it has one replica of each partition, as
// Metadata says: the leader's.
func (s *Session) describeLogDirs(c *call, r *kmsg.DescribeLogDirsRequest) {
	if err := c.check(); err != nil {
		answer := r.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		answer.ErrorCode = c.code(err)
		c.reply(answer)
		return
	}
	view, state := s.numbers.Look(s.terms.Broker), s.terms.Broker.Catalog()
	describe := s.terms.Broker.DescribeHere
	if view.numbers == nil {
		describe = s.terms.Broker.Describe
	}
	answer := r.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	directory := kmsg.NewDescribeLogDirsResponseDir()
	directory.Dir = s.logDir(view)
	if space := s.terms.Broker.DiskSpace(); space.Total > 0 {
		directory.TotalBytes, directory.UsableBytes = space.Total, space.Free
	}
	if self := state.Nodes[view.Self]; self != nil && view.numbers != nil {
		directory.IsCordoned = self.State == catalog.Draining
	}
	var asked []id.Partition // beside where their sizes go
	var sizes []*kmsg.DescribeLogDirsResponseDirTopicPartition
	for t := range state.Topics.Values() {
		told := kmsg.NewDescribeLogDirsResponseDirTopic()
		told.Topic = string(t.Name)
		told.Partitions = make([]kmsg.DescribeLogDirsResponseDirTopicPartition, 0, len(t.Partitions)) // which never moves
		for number, a := range t.Partitions {
			if !resident(a, view) || !wantsSize(r, told.Topic, int32(number)) {
				continue
			}
			told.Partitions = append(told.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(number)})
			asked = append(asked, id.Partition{Topic: t.ID, Number: int32(number)})
			sizes = append(sizes, &told.Partitions[len(told.Partitions)-1])
		}
		if len(told.Partitions) > 0 {
			directory.Topics = append(directory.Topics, told)
		}
	}
	if bytes := routeBytes * len(asked); !c.expect(bytes) {
		c.hangUp(fmt.Errorf("%w: DescribeLogDirs needs %d bytes", errNoRoom, bytes))
		return
	}
	answer.Dirs = append(answer.Dirs, directory)
	all := exchange.NewGather(len(asked), func() { c.reply(answer) })
	for i := range asked {
		describe(asked[i], func(st partitions.Status) {
			sizes[i].Size = st.Log.Bytes
			all.Done()
		})
	}
}

// resident tells whether the broker that answers has a replica of a partition; the one that stands for all has.
func resident(a catalog.Assignment, view View) bool {
	return view.numbers == nil || slices.ContainsFunc(a.All(), func(p partitions.Placed) bool { return p.Node == view.Self })
}

// wantsSize tells whether a partition is asked for; no list asks for all.
func wantsSize(r *kmsg.DescribeLogDirsRequest, topic string, number int32) bool {
	return r.Topics == nil || slices.ContainsFunc(r.Topics, func(t kmsg.DescribeLogDirsRequestTopic) bool {
		return t.Topic == topic && slices.Contains(t.Partitions, number)
	})
}
