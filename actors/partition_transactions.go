package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// transactionSender sends a partition's requests for transactions: the enlists of its replica and
// its group coordinator, and the markers of its transaction coordinator. The router responds on any
// goroutine, and a response is passed on only to the instance that sent the request.
type transactionSender struct {
	featureBase
	host transactionHost
}

// transactionHost is what a transactionSender needs from its partition.
type transactionHost interface {
	active() *replicaInstance
	resumer() func(do func())
	moment() partitions.Moment
}

// enlist asks a transaction's coordinator whether the transaction may write to this partition.
func (t *transactionSender) enlist(e partitions.Enlist, enlisted func(partitions.EnlistAnswer, partitions.Moment)) {
	req := &transactions.Enlist{
		ID: e.ID, Writer: transactions.Writer{Producer: e.Producer, Epoch: e.Epoch},
		Partitions: []id.Partition{t.partition}, Add: e.Add,
	}
	resume := t.host.resumer()
	t.router.Transact(req, func(a transactions.Answer) {
		resp := partitions.EnlistAnswer{Request: e.Request, Err: a.Refused(), Number: a.(*transactions.Enlisted).Number}
		if errors.Is(resp.Err, transactions.ErrInvalidID) { // a retry would fail too
			resp.Err = fmt.Errorf("%w: %w", partitions.ErrProducerMismatch, resp.Err)
		}
		resume(func() { enlisted(resp, t.host.moment()) })
	})
}

// enlistBatches carries out a replica's enlists.
func (t *transactionSender) enlistBatches(all []partitions.Enlist) {
	for _, e := range all {
		// The replica gets the clock's own time, because it stamps the batches that it has held.
		t.enlist(e, func(a partitions.EnlistAnswer, _ partitions.Moment) {
			t.host.active().replica.Enlisted(a, t.clocks.forClients())
		})
	}
}

// sendMarker sends a marker of this partition's transaction coordinator.
func (t *transactionSender) sendMarker(to id.Partition, m partitions.Marker, marked func(partitions.MarkerAnswer, partitions.Moment)) {
	resume := t.host.resumer()
	t.router.Mark(to, m, func(a partitions.MarkerAnswer) { resume(func() { marked(a, t.host.moment()) }) })
}
