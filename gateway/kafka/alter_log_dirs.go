package kafka

import (
	"path"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

const (
	codeReplicaNotAvailable int16 = 9
	codeLogDirNotFound      int16 = 57
)

var alterReplicaLogDirsAPI = api{
	key: 34, name: "AlterReplicaLogDirs", minVersion: 0, maxVersion: 2, flexible: 2,
	shape:    []field{list(text, list(text, values(fixed(4))))},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive,
	serve:    by((*Session).alterReplicaLogDirs),
}

// alterReplicaLogDirs confirms that replicas are in this broker's only log directory.
// kafka-reassign-partitions sends it for a plan that names directories, such as its own rollback
// file, and retries while a replica has not been assigned here yet.
func (s *Session) alterReplicaLogDirs(c *call, r *kmsg.AlterReplicaLogDirsRequest) {
	denied := c.check()
	c.withCatalog(func(exchange.CatalogView) bool { return denied != nil }, func(seen exchange.CatalogView) {
		resp, view := r.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse), s.numbers.Look(s.cfg.Broker)
		index := map[string]int{} // of a topic in the response
		for _, dir := range r.Dirs {
			for _, t := range dir.Topics {
				at, listed := index[t.Topic]
				if !listed {
					at, index[t.Topic] = len(resp.Topics), len(resp.Topics)
					resp.Topics = append(resp.Topics, kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic})
				}
				for _, number := range t.Partitions {
					result := kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: number}
					switch topic, err := seen.ResolvePartition(t.Topic, 0, number); {
					case denied != nil:
						result.ErrorCode = c.code(denied)
					case path.Clean(dir.Dir) != s.logDir(view) && path.Clean(dir.Dir) != dataDirectory:
						result.ErrorCode = codeLogDirNotFound
					case err != nil && seen.Doubt == nil:
						result.ErrorCode = c.code(err)
					case err != nil, !hasLocalReplica(topic.Partitions[number], view):
						result.ErrorCode = codeReplicaNotAvailable
					}
					resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, result)
				}
			}
		}
		c.reply(resp)
	})
}
