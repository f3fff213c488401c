package metrics

import "troupe/partitions/transactions"

// Transacted implements actors.Meter. No metric counts transactions yet.
func (m *ActorsMeter) Transacted(transactions.Counts) {}
