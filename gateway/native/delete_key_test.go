package native

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func TestOnlyKeyDeletionsAreAudited(t *testing.T) {
	var log bytes.Buffer
	b := newFakeBroker(t, topic("orders", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	b.apply(catalog.PutRules{Rules: []catalog.Rule{permission{catalog.OperationWrite, catalog.ResourceTopic}.rule()}})
	c := newSessionClient(t, b, exchange.Limits{})
	policy := access.Policy{Audit: access.NewAudit(slog.New(slog.NewJSONHandler(&log, nil)))}
	c.session.identity = policy.Begin(access.Peer{Certificate: "ann"})
	produce := func(deleteKey bool, value []byte) *protocol.Error {
		records := protocol.NewRecordsWriter()
		records.Append(protocol.Record{Key: []byte("private"), Value: value, Timestamp: protocol.NoTimestamp})
		return c.roundTrip(&protocol.ProduceRequest{
			Topic: "orders", Acks: protocol.AcksQuorum, DeleteKey: deleteKey,
			Partitions: []protocol.ProducePartition{{Records: records.Records(), ExpectEnd: protocol.NoOffset}},
		}).err
	}
	if err := produce(false, nil); err != nil || log.Len() > 0 {
		t.Errorf("an ordinary tombstone: %v, logged %q", err, &log)
	}
	if err := produce(true, []byte{}); codeOf(err) != protocol.CodeInvalidRequest || log.Len() > 0 {
		t.Errorf("a deletion with a value: %v, logged %q", err, &log)
	}
	if err := produce(true, nil); err != nil || strings.Contains(log.String(), "private") ||
		!strings.Contains(log.String(), `"topic":"orders","partition":0,"offset":1`) {
		t.Errorf("a deletion: %v, logged %q", err, &log)
	}
}
