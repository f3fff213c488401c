package broker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"troupe/cmd/troupe/metrics"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

const (
	// orphanInterval is the time between two checks for orphans, and the age below which an open
	// transaction is not checked.
	orphanInterval = 10 * time.Second
	// maxOrphanProblems limits how many orphans are reported one by one.
	maxOrphanProblems = 5
)

// orphans finds transactions that are open in a partition that this broker leads, although their
// coordinator has no record of them. Such transactions never time out. They exist only after
// __transactions has lost data.
//
// A transaction can end after its partition is observed and before the coordinator responds. It is
// therefore reported only if it is still open at the next check.
type orphans struct {
	suspects map[openTransaction]bool // not open at their coordinators at the last check
	found    atomic.Pointer[[]string]
}

type openTransaction struct {
	partition id.Partition
	producer  id.Producer
	number    partitions.TransactionNumber
}

// describeTransaction queries a transaction's coordinator. It returns nil if there is no response.
type describeTransaction func(transactionalID string) *transactions.Described

func (o *orphans) problems() []string {
	if found := o.found.Load(); found != nil {
		return *found
	}
	return nil
}

// check examines the oldest open transaction of each partition.
func (o *orphans) check(all []partitions.Status, state *catalog.State, now time.Time, describe describeTransaction) {
	suspects, responses := map[openTransaction]bool{}, map[string]*transactions.Described{}
	var found []string
	for i := range all {
		s, t := &all[i], &all[i].OldestTransaction
		topic, age := state.Topics.At(s.Partition.Topic), now.Sub(time.UnixMilli(int64(t.Started)))
		if !s.Ready || s.OpenTransactions == 0 || topic == nil || age.Abs() < orphanInterval {
			continue
		}
		key := openTransaction{s.Partition, t.Producer, t.Number}
		if _, queried := responses[t.ID]; !queried {
			responses[t.ID] = describe(t.ID)
		}
		suspects[key] = isUnknown(t, responses[t.ID])
		if suspects[key] && o.suspects[key] {
			name := fmt.Sprintf("%s/%d", topic.Name, s.Partition.Number)
			found = append(found, fmt.Sprintf("transaction %d of %q has blocked read_committed consumers of "+
				"partition %s for %v, and its coordinator has no record of it; "+
				"run `troupe transaction abort --partition %s --number %d`",
				t.Number, t.ID, name, max(0, age).Round(time.Second), name, t.Number))
		}
	}
	if more := len(found) - maxOrphanProblems; more > 0 {
		found = append(found[:maxOrphanProblems],
			fmt.Sprintf("orphaned transactions block read_committed consumers of %d more partitions", more))
	}
	o.suspects = suspects
	o.found.Store(&found)
}

// isUnknown reports whether a coordinator's response shows that it will send no marker for a
// transaction.
func isUnknown(open *partitions.OpenTransaction, resp *transactions.Described) bool {
	if resp == nil || resp.Err != nil {
		return resp != nil && errors.Is(resp.Err, transactions.ErrUnknownID)
	}
	switch t := &resp.Transaction; t.State {
	case transactions.Ongoing, transactions.PrepareCommit, transactions.PrepareAbort:
		return t.Number != open.Number
	}
	return true
}

// watchOrphans checks for orphans until ctx ends.
func (b *service) watchOrphans(ctx context.Context) {
	ticker := time.NewTicker(orphanInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		router := b.node.Router()
		if router.Catalog().Topics.At(transactions.TopicID) == nil {
			continue
		}
		round, cancel := context.WithTimeout(ctx, orphanInterval)
		b.orphans.check(metrics.Observe(b.node).Partitions, router.Catalog(), time.Now(),
			func(transactionalID string) *transactions.Described {
				if round.Err() != nil {
					return nil
				}
				resp := make(chan transactions.Answer, 1)
				router.Transact(&transactions.Describe{ID: transactionalID}, func(a transactions.Answer) { resp <- a })
				select {
				case a := <-resp:
					return a.(*transactions.Described)
				case <-round.Done():
					return nil
				}
			})
		cancel()
	}
}
