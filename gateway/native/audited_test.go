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
	"troupe/partitions/id"
)

// The audit log records changes and their user, but no reads or writes.
func TestChangesAreTold(t *testing.T) {
	var log bytes.Buffer
	b := newFakeBroker(t, topic("orders", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	b.apply(catalog.PutRules{Rules: []catalog.Rule{
		permission{catalog.OperationAll, catalog.ResourceTopic}.rule(), permission{catalog.OperationAll, catalog.ResourceCluster}.rule(),
	}})
	c := newClientWithoutHello(t, b, exchange.Limits{})
	c.session.identity = (&access.Policy{Audit: access.NewAudit(slog.New(slog.NewJSONHandler(&log, nil)))}).Begin(access.Peer{Host: "10.1.2.3", Certificate: "ann"})
	c.session.broker = exchange.Audited(b, c.session.identity)
	c.roundTrip(&protocol.HelloRequest{})
	for _, row := range []struct {
		request protocol.Message
		logged  string
	}{
		{&protocol.MetadataRequest{}, ""},
		{produceTo("orders", 0, batchOf(t, "v", 1, testStart)), ""},
		{&protocol.CreateTopicRequest{Topic: "pets", Partitions: 2}, `"topic":"pets","partitions":2`},
		{&protocol.CreateTopicRequest{Topic: "pets", Partitions: 2}, ""}, // it already exists
		{&protocol.AddPartitionsRequest{Topic: "orders", Partitions: 2}, `"topic":"orders","partitions":2`},
		{&protocol.AlterTopicRequest{Topic: "orders", Settings: map[string]string{"max.message.bytes": "4096"}}, `"settings":{"max.message.bytes":"4096"},"before"`},
		{&protocol.AssignReplicasRequest{Topic: "orders", Nodes: []id.Node{testNode}, If: -1}, `"partition":0`},
		{&protocol.DemoteNodeRequest{Node: testNode}, "broker promoted"},
		{&protocol.DemoteNodeRequest{Node: 0xff, On: true}, ""},
		{&protocol.DrainNodeRequest{Node: testNode}, `"broker"`},
		{&protocol.DeleteTopicRequest{Topic: "orders"}, `"topic":"orders"`},
	} {
		log.Reset()
		a := c.roundTrip(row.request)
		if text := log.String(); row.logged == "" && text != "" ||
			row.logged != "" && (!strings.Contains(text, `"audit":{"user":"ann","client":"10.1.2.3",`) || !strings.Contains(text, row.logged)) {
			t.Errorf("%v (%v) is told as %q, want %q", row.request.API(), a.err, text, row.logged)
		}
	}
}
