package actors

import (
	"troupe/partitions"
)

// A broker sends its usage along with its health, so that any broker can report the disks and the
// under-replicated partitions of the whole cluster.
//
//	12 usage   disk free i64 | disk total i64 | disk reserve i64 | under-replicated partitions i64
//
// No number is negative.
func usageFrame(u partitions.Usage) []byte {
	return appendNumbers(startFrame(frameUsage, 4*8), u.DiskFree, u.DiskTotal, u.DiskReserve, u.UnderReplicated)
}

func (r *frameReader) usage() (partitions.Usage, error) {
	u := partitions.Usage{
		DiskFree: int64(r.u64()), DiskTotal: int64(r.u64()), DiskReserve: int64(r.u64()), UnderReplicated: int64(r.u64()),
	}
	if min(u.DiskFree, u.DiskTotal, u.DiskReserve, u.UnderReplicated) < 0 {
		return partitions.Usage{}, r.malformed("usage")
	}
	return u, r.end("usage")
}

func (p *peer) receiveUsage(body *frameReader) error {
	usage, err := body.usage()
	if err == nil {
		p.lastUsage.Store(&usage)
	}
	return err
}

// usage returns this broker's usage. A follower counts as out of sync once watchFollowers has seen
// that twice in a row.
func (s *shared) usage(routing *routingTable) partitions.Usage {
	space, reserve := s.space.space()
	u := partitions.Usage{DiskFree: space.Free, DiskTotal: space.Total, DiskReserve: reserve}
	for _, a := range routing.published.Load().liveAddresses() {
		if lags := a.lags.Load(); lags != nil && len(*lags) > 0 && a.leads.Load() != 0 {
			u.UnderReplicated++
		}
	}
	return u
}
