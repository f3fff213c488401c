package exchange

import (
	"log/slog"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// erringBroker fails every change with commitErr.
type erringBroker struct{ *offsetBroker }

type topicDone = func(*catalog.Topic, error)

func (b erringBroker) CreateTopic(_ catalog.CreateTopic, done topicDone)      { done(nil, b.commitErr) }
func (b erringBroker) AlterTopic(_ catalog.AlterTopic, done topicDone)        { done(nil, b.commitErr) }
func (b erringBroker) DeleteTopicAs(_ string, _ id.TopicID, done func(error)) { done(b.commitErr) }

func (b erringBroker) Compact(_ id.Partition, done func(partitions.CompactAnswer)) {
	done(partitions.CompactAnswer{Err: b.commitErr})
}

func (b erringBroker) Mark(_ id.Partition, _ partitions.Marker, done func(partitions.MarkerAnswer)) {
	done(partitions.MarkerAnswer{Err: b.commitErr})
}

func (b erringBroker) Transact(q transactions.Request, done func(transactions.Answer)) {
	done(q.Refuse(b.commitErr))
}

func TestFailedChangeIsAuditedIfItsOutcomeIsUnknown(t *testing.T) {
	ignore := func(*catalog.Topic, error) {}
	for event, change := range map[string]func(Broker){
		"topic created":          func(b Broker) { b.CreateTopic(catalog.CreateTopic{Name: "orders"}, ignore) },
		"topic settings changed": func(b Broker) { b.AlterTopic(catalog.AlterTopic{Topic: 16}, ignore) },
		"topic deleted":          func(b Broker) { b.DeleteTopic(16, func(error) {}) },
		"compaction requested":   func(b Broker) { b.Compact(auditedPartition, func(partitions.CompactAnswer) {}) },
		"orphaned transaction aborted": func(b Broker) {
			b.Mark(auditedPartition, partitions.Marker{}, func(partitions.MarkerAnswer) {})
		},
		"transaction aborted": func(b Broker) {
			b.Transact(&transactions.Abort{ID: "orders"}, func(transactions.Answer) {})
		},
		"group member removed": func(b Broker) {
			b.Coordinate(&groups.Leave{Group: "orders", Members: []groups.Leaving{{Instance: "a"}}}, func(groups.Answer) {})
		},
	} {
		for err, want := range map[error]bool{
			partitions.ErrOutcomeUnknown: true, partitions.ErrClosed: true, partitions.ErrNotLeader: false,
		} {
			b, _ := newOffsetBroker("orders")
			b.commitErr = err
			policy := &access.Policy{Audit: access.NewAudit(slog.New(slog.NewTextHandler(&b.log, nil)))}
			change(Audited(erringBroker{b}, policy.Begin(access.Peer{})))
			b.flush()
			for _, part := range []string{event, "=orders", "outcome=unknown"} {
				if got := strings.Contains(b.log.String(), part); got != want {
					t.Errorf("%s, %v: log has %q = %v, want %v", event, err, part, got, want)
				}
			}
		}
	}
}
