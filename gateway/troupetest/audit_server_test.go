package troupetest

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/kafka"
	"troupe/gateway/native"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// AuditServer is a second gateway of a broker, which writes an audit log.
type AuditServer struct {
	*Broker  // has only the gateway's addresses
	Operator *client.Client
	log      logBuffer
}

// ServeAudited starts an AuditServer for the rest of the test.
func ServeAudited(t *testing.T, b *Broker) *AuditServer {
	all, err := listen(t.Context(), "127.0.0.1:0", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &AuditServer{Broker: &Broker{address: all[0].Addr().String(), kafka: all[1].Addr().String()}}
	policy := &access.Policy{
		Open: true, Operators: b.security.policy.Operators,
		Audit: access.NewAudit(slog.New(slog.NewJSONHandler(&s.log, nil))),
	}
	server := gateway.NewServer(&repairableBroker{clientBroker: b.inside}, gateway.Limits{}, b.options.log)
	go server.Serve(gateway.Listener{Listener: all[0], Language: native.Protocol{}, Policy: policy})
	go server.Serve(gateway.Listener{
		Listener: all[1], Policy: policy, Language: kafka.Protocol{Numbers: b.advertise(all[1]), CreatesTopics: true},
	})
	t.Cleanup(func() {
		if err := server.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	s.Operator = s.Client(t, client.WithLogin(catalog.Operator, b.security.secret.OperatorPassword()))
	return s
}

// Events returns the lines that were logged since the last call.
func (s *AuditServer) Events() string {
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	defer s.log.Reset()
	return s.log.String()
}

// repairableBroker reports success for the changes that a single, healthy broker would refuse.
type repairableBroker struct {
	clientBroker
	transferred atomic.Bool
}

var orphan = partitions.OpenTransaction{ID: "orphan", Producer: 7, Number: 1}

func (b *repairableBroker) Dismiss(_ catalog.Dismiss, done func(error)) { done(nil) }

func (b *repairableBroker) Recover(p id.Partition, _ id.Node, done func(*catalog.Topic, error)) {
	t := *b.Catalog().Topics.At(p.Topic)
	t.Partitions = []catalog.Assignment{{Recoveries: make([]catalog.Recovery, 1)}}
	done(&t, nil)
}

func (b *repairableBroker) TransferLeader(_ id.Partition, _ id.Replica, done func(bool, error)) {
	done(b.transferred.Swap(true), nil)
}

func (b *repairableBroker) Describe(p id.Partition, done func(partitions.Status)) {
	b.Router.Describe(p, func(s partitions.Status) {
		s.OpenTransactions, s.OldestTransaction = 1, orphan
		done(s)
	})
}

func (b *repairableBroker) Producers(_ id.Partition, done func([]partitions.ActiveProducer, error)) {
	done([]partitions.ActiveProducer{{Producer: orphan.Producer, Open: orphan}}, nil)
}

func (b *repairableBroker) Transact(q transactions.Request, done func(transactions.Answer)) {
	done(q.Refuse(nil))
}

func (b *repairableBroker) ChangeBucket(_ partitions.BucketChange, done func(error)) { done(nil) }

func (b *repairableBroker) RepairTier(_ id.Partition, _ partitions.TierRepair, done func(partitions.TierRepairAnswer)) {
	done(partitions.TierRepairAnswer{Done: true, Changes: "some"})
}
