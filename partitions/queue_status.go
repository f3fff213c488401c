package partitions

import "troupe/partitions/queues"

// describeQueues returns Status.Queues.
func (r *Replica) describeQueues() []queues.Status {
	if all := r.QueueStatuses(); all != nil {
		return all
	}
	var all []queues.Status
	for _, s := range r.applied.queues.States {
		all = append(all, queues.Status{Queue: s.Queue, Totals: s.Totals})
	}
	return all
}
