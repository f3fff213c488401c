package exchange

import (
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// Audited returns a broker that writes to the audit log every change that one client makes to
// users, ACLs, topics, groups, queues and the cluster. It refuses what CheckSecurityChange does.
//
// It leaves purges, undeletions, demotions, BucketAdmin and SchemaStore to their callers, which know
// more about those requests.
func Audited(b Broker, by *access.Identity) Broker {
	return &audited{Broker: b, by: by, groups: groupAudit{broker: b, by: by}}
}

type audited struct {
	Broker
	by     *access.Identity
	groups groupAudit
}

// AuditChange logs a change whose request has ended with err, unless err shows that it had no
// effect. If it may have had one, the event says that the outcome is unknown.
func AuditChange(by *access.Identity, err error, what string, attributes ...any) {
	switch {
	case err == nil:
		by.TellChange(what, attributes...)
	case outcomeUnknown(err):
		by.TellChange(what, append(slices.Clip(attributes), "outcome", "unknown")...)
	}
}

// outcomeUnknown reports whether a request has failed, but may have taken effect or still do so.
func outcomeUnknown(err error) bool {
	code, _ := CodeOf(err)
	return code == protocol.CodeOutcomeUnknown
}

// topicChange wraps done so that a change to a topic is logged. The event describes the resulting
// topic. If the outcome is unknown, it has the attributes in requested instead.
func (a *audited) topicChange(what string, done func(*catalog.Topic, error), requested []any,
	attributes ...any) func(*catalog.Topic, error) {
	return func(t *catalog.Topic, err error) {
		about := requested
		if err == nil {
			about = []any{"topic", string(t.Name), "partitions", len(t.Partitions), "settings", t.Settings}
		}
		AuditChange(a.by, err, what, append(about, attributes...)...)
		done(t, err)
	}
}

func (a *audited) change(what string, done func(error), attributes ...any) func(error) {
	return func(err error) {
		AuditChange(a.by, err, what, attributes...)
		done(err)
	}
}

// aboutTopic returns the attribute that names a topic, followed by more.
func (a *audited) aboutTopic(topic id.TopicID, more ...any) []any {
	name := ""
	if t := a.Catalog().Topics.At(topic); t != nil {
		name = string(t.Name)
	}
	return append([]any{"topic", name}, more...)
}

func (a *audited) CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error)) {
	a.Broker.CreateTopic(c, a.topicChange("topic created", done,
		[]any{"topic", string(c.Name), "partitions", c.Partitions, "settings", c.Settings}))
}

func (a *audited) AddPartitions(c catalog.AddPartitions, done func(*catalog.Topic, error)) {
	a.Broker.AddPartitions(c, a.topicChange("partitions added", done, a.aboutTopic(c.Topic)))
}

func (a *audited) AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error)) {
	var before map[string]string
	if t := a.Catalog().Topics.At(c.Topic); t != nil {
		before = t.Settings
	}
	a.Broker.AlterTopic(c, a.topicChange("topic settings changed", done,
		a.aboutTopic(c.Topic, "set", c.Set, "unset", c.Unset), "before", before))
}

func (a *audited) AlterSettings(c catalog.AlterSettings, done func(error)) {
	a.Broker.AlterSettings(c, a.change("settings changed", done, "of", c.String(), "set", c.Set, "unset", c.Unset))
}

func (a *audited) AdvanceRestore(c catalog.AdvanceRestore, done func(error)) {
	what := "topic restored"
	if c.To == catalog.RestoreConfirmed {
		what = "topic restore confirmed"
	}
	a.Broker.AdvanceRestore(c, a.change(what, done, a.aboutTopic(c.Topic)...))
}

func (a *audited) DeleteTopic(topic id.TopicID, done func(error)) {
	a.DeleteTopicAs(a.by.User(), topic, done)
}

func (a *audited) DeleteTopicAs(user string, topic id.TopicID, done func(error)) {
	a.Broker.DeleteTopicAs(user, topic, a.change("topic deleted", done, a.aboutTopic(topic)...))
}

func (a *audited) Assign(c catalog.Assign, done func(*catalog.Topic, error)) {
	a.Broker.Assign(c, a.topicChange("replica assignment changed", done, a.aboutTopic(c.Partition.Topic),
		"partition", c.Partition.Number, "brokers", nodeNames(c.Nodes)))
}

func (a *audited) Recover(p id.Partition, from id.Node, done func(*catalog.Topic, error)) {
	a.Broker.Recover(p, from, a.topicChange("partition recovered with possible data loss", done,
		a.aboutTopic(p.Topic), "partition", p.Number, "from", from.String()))
}

func (a *audited) Compact(p id.Partition, done func(partitions.CompactAnswer)) {
	a.Broker.Compact(p, func(resp partitions.CompactAnswer) {
		about := a.aboutTopic(p.Topic, "partition", p.Number)
		if resp.Err == nil {
			about = append(about, "point", int64(resp.Through))
		}
		AuditChange(a.by, resp.Err, "compaction requested", about...)
		done(resp)
	})
}

func (a *audited) Transact(q transactions.Request, done func(transactions.Answer)) {
	abort, ok := q.(*transactions.Abort)
	if !ok {
		a.Broker.Transact(q, done)
		return
	}
	a.Broker.Transact(q, func(resp transactions.Answer) {
		about := []any{"transactional_id", abort.ID}
		if resp.Refused() == nil {
			about = append(about, "number", int64(resp.(*transactions.Ended).Number))
		}
		AuditChange(a.by, resp.Refused(), "transaction aborted", about...)
		done(resp)
	})
}

func (a *audited) Mark(p id.Partition, m partitions.Marker, done func(partitions.MarkerAnswer)) {
	a.Broker.Mark(p, m, func(resp partitions.MarkerAnswer) {
		AuditChange(a.by, resp.Err, "orphaned transaction aborted",
			a.aboutTopic(p.Topic, "partition", p.Number, "producer", int64(m.Producer), "number", int64(m.Number))...)
		done(resp)
	})
}

func (a *audited) Drain(c catalog.Drain, done func(error)) {
	what := "broker drain started"
	if !c.On {
		what = "broker drain cancelled"
	}
	a.Broker.Drain(c, a.change(what, done, "broker", c.Node.String()))
}

func (a *audited) Dismiss(c catalog.Dismiss, done func(error)) {
	a.Broker.Dismiss(c, a.change("broker decommissioned", done, "broker", c.Node.String()))
}

func (a *audited) ChangeSecurity(c catalog.SecurityCommand, done func(error)) {
	if err := CheckSecurityChange(a.by, a.Catalog(), c); err != nil {
		done(err)
		return
	}
	what := "users or ACLs changed"
	switch c.(type) {
	case catalog.RevokeCertificates, catalog.UnrevokeCertificates:
		what = "certificate revocations changed"
	case catalog.AlterQuotas:
		what = "client quotas changed"
	}
	a.Broker.ChangeSecurity(c, a.change(what, done, "change", c.String()))
}

// nodeNames formats broker IDs as the commands print them.
func nodeNames(nodes []id.Node) []string {
	all := make([]string, len(nodes))
	for i, n := range nodes {
		all[i] = n.String()
	}
	return all
}
