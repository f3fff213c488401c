package broker

import (
	"github.com/KimMachineGun/automemlimit/memlimit"

	"troupe/gateway/tools/display"
	"troupe/partitions/sizing"
)

// Machine returns the resources that a broker in this process may use.
func Machine() sizing.Machine {
	total, _ := memlimit.FromSystem() // 0 after an error
	return sizing.Machine{
		Cores: usableCores(), Threads: threads(), Files: FileLimit(),
		MemoryBytes: availableMemory(int64(total), cgroupMemory),
	}
}

// logSizes logs the resources that the broker has found, and the sizes in effect.
func (b *service) logSizes() {
	m, s, bytes := b.machine, b.sizes, display.BytesText
	b.log.Info("sized for this machine", "cores", m.Cores, "memory", bytes(m.MemoryBytes), "open_files", m.Files,
		"connections", b.config.Gateway.Limits.Connections, "parked_fetches", s.ParkedFetches,
		"client_memory", bytes(s.ClientBytes), "decompressions", s.Decompressions, "reads", s.Reads,
		"compactions", s.Compactions, "uploads", s.Uploads, "downloads", s.Downloads,
		"tail_cache", bytes(s.TailCacheBytes), "index_cache", bytes(s.IndexCacheBytes),
		"tier_cache", bytes(s.TierCacheBytes), "catch_up_memory", bytes(s.CatchUpBytes),
		"read_ahead", bytes(s.ReadAheadBytes), "open_memory", bytes(s.OpenBytes),
		"actor_workers", s.Actors, "reply_senders", s.ReplySenders, "logins", s.Logins, "schema_workers", s.SchemaWorkers)
}
