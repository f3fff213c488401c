package exchange

import (
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
)

func (a *audited) DeleteRecords(p id.Partition, r partitions.DeleteRecords, done func(partitions.DeleteAnswer)) {
	t := a.Catalog().Topics.At(p.Topic)
	if t == nil {
		a.Broker.DeleteRecords(p, r, done)
		return
	}
	a.Broker.DeleteRecords(p, r, func(resp partitions.DeleteAnswer) {
		const what = "records deleted"
		about := []any{"topic", string(t.Name), "partition", p.Number}
		switch {
		case resp.Err != nil:
			AuditChange(a.by, resp.Err, what, about...)
		case t.Restore.Mirroring() || strings.HasSuffix(string(t.Name), "-repartition"):
			// Mirrors and Kafka Streams trim every partition of these topics continually.
			a.by.TellRoutineChange(a.Now().Elapsed, what, string(t.Name), "partition", p.Number,
				"log_start", int64(resp.LogStart))
		default:
			a.by.TellChange(what, append(about, "log_start", int64(resp.LogStart))...)
		}
		done(resp)
	})
}
