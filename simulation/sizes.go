package simulation

import (
	"troupe/actors"
	"troupe/partitions/sizing"
)

// applySizes gives a broker the worker counts of a machine that the seed chooses. Half of the brokers
// are small. Caches have their own options, because no run would fill those of a real machine.
func (b *Broker) applySizes(limits *actors.Limits, queue *actors.JobQueue) {
	if b.world.host != nil {
		return
	}
	r := b.world.streams.Named(b.name + "'s machine")
	if chance(r, 50) {
		return
	}
	s := sizing.For(sizing.Machine{Cores: 1 << between(r, 1, 6), MemoryBytes: 1 << between(r, 31, 37), Files: 1 << 20})
	limits.Compactions, limits.Uploads, limits.Downloads = s.Compactions, s.Uploads, s.Downloads
	limits.SmallPartitionBytes = 1 << between(r, 10, 18)
	s.Reads /= 4 // so that reads still wait for each other
	queue.SetSizes(s)
}
