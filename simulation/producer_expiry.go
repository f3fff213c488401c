package simulation

import (
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// expireProducers ends a fifth of the runs: it makes idle producers expire at once, and checks that
// the replicas agree on the rest. It must not run under load, because a batch that is retried after
// its producer has expired may be appended twice.
func (w *World) expireProducers(admin *Admin) {
	if w.over() || !engine.Chance(w.streams.Named("producer expiry"), 20) {
		return
	}
	w.trace.Event("run", "expire", "idle producers")
	req := &protocol.ClusterSettingsRequest{Settings: map[string]string{catalog.ProducerIDExpiration: "1"}}
	admin.client.Call(req, time.Second, func(protocol.Message, error) {})
	w.scheduler.Run(w.scheduler.Now()+2*time.Second, w.over)
	for _, p := range w.livePartitions() {
		w.compareProducers(p)
	}
}

// compareProducers checks that replicas that have applied the same entries track equally many producers.
func (w *World) compareProducers(p id.Partition) {
	_, leader := w.cluster.leads(p)
	if leader == nil {
		return
	}
	want := leader.owner.Status()
	for _, b := range w.cluster.brokers {
		for _, voter := range want.Voters {
			if !b.Up() || b.logs.logs[voter.Replica] == nil || b.logs.logs[voter.Replica].owner == nil {
				continue
			}
			if got := b.logs.logs[voter.Replica].owner.Status(); got.Applied == want.Applied && got.Producers != want.Producers {
				w.violate(oracle.NewViolation("producers-differ",
					"after entry %d of %v, replica %d tracks %d producers, but the leader tracks %d",
					got.Applied, p, got.Replica, got.Producers, want.Producers))
			}
		}
	}
}
