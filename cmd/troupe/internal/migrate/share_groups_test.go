package migrate

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// startShareGroupAt sets the start offset of a share group in partition 0 of the source.
func (f *fixture) startShareGroupAt(group, topic string, offset int64) {
	f.Helper()
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}},
	}}}
	resp, err := req.RequestWith(f.ctx, f.producer)
	f.must(err)
	f.must(kerr.ErrorForCode(resp.ErrorCode))
}

func TestDrainedShareGroupRepeatsNothing(t *testing.T) {
	f := newFixture(t)
	f.createTopic("jobs", 2)
	f.produce("jobs", "done", "late")
	f.startShareGroupAt("mail", "jobs", 1)
	f.must(f.copyOnce(RunOptions{}))
	f.expectLoss(f.cutOverWith(CutoverOptions{}), `share group "mail" has unfinished records`)

	f.produce("jobs", "last")
	f.startShareGroupAt("mail", "jobs", 3)
	f.must(f.cutOverWith(CutoverOptions{}))
	q, err := f.Target.DescribeQueue(f.ctx, "mail")
	f.must(err)
	f.expect(fmt.Sprintf("%d %d %s", q.Partitions[0].Start, q.Partitions[1].Start, q.Settings[catalog.QueueIsolationLevel]),
		"3 0 read_committed")
}
