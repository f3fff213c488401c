package membership

import (
	"cmp"
	"slices"
)

// Thresholds of disk usage. The gaps between them are the hysteresis: a replica that left a crowded
// disk returns for evenness only after a tenth of that disk has been freed by other means.
const (
	evenPercent     = 70 // the most that a move for evenness fills its target
	crowdedPercent  = 80 // above this, replicas leave
	criticalPercent = 90 // above this, they leave even for a crowded disk
	requiredPercent = 95 // the most that any move fills its target
	marginPercent   = 5  // how far below the source's threshold a move for space leaves its target
)

// Crowded reports whether the site's disk is so full that replicas should leave it.
func (s *Site) Crowded() bool { return !s.within(-s.Leaving, crowdedPercent) }

// Fits reports whether the site's disk has room for a required replica of the given size.
func (s *Site) Fits(bytes int64) bool { return bytes == 0 || s.within(bytes, requiredPercent) }

// Shortfall returns how many bytes the site must free before required replicas of a given size fit.
func (s *Site) Shortfall(bytes int64) int64 {
	if s.Fits(bytes) {
		return 0
	}
	return s.Used + bytes - s.Size*requiredPercent/100
}

func (s *Site) within(more, percent int64) bool {
	return s.Size == 0 || s.Used+more <= s.Size*percent/100
}

// excess returns by how many bytes a site exceeds a threshold once all moves have finished.
func (l *layout) excess(site int, percent int64) int64 {
	s := &l.sites[site]
	return s.Used - s.Leaving - s.Size*percent/100
}

// accepts reports whether a site can get a replica and stay within a threshold. Replicas that are
// leaving still count, because moves finish in any order.
func (l *layout) accepts(p *placed, site int, percent int64) bool {
	switch s := &l.sites[site]; {
	case slices.Contains(p.at, site):
		return false
	case p.had(site):
		return !s.Down && s.within(p.given.Bytes-s.Leaving, percent)
	case s.Full:
		return false
	case percent == requiredPercent:
		return s.Fits(p.given.Bytes)
	default:
		return s.within(p.given.Bytes, percent)
	}
}

// pressure ranks a site by how full a new replica would leave it. It is 0 unless the site would be
// crowded, and rises in steps so that sites that are about as full share the new replicas.
func (l *layout) pressure(p *placed, site int) int {
	s := &l.sites[site]
	over := s.Used + p.given.Bytes - s.Size*crowdedPercent/100
	if s.Size == 0 || over <= 0 {
		return 0
	}
	return 1 + int(over*(100/marginPercent)/s.Size)
}

// freeSpace moves replicas off crowded disks, the fullest first.
func (l *layout) freeSpace(movable []*placed) {
	var crowded []int
	for site := range l.sites {
		if l.sites[site].Crowded() {
			crowded = append(crowded, site)
		}
	}
	if len(crowded) == 0 {
		return
	}
	permille := func(site int) int64 { return l.excess(site, 0) / (l.sites[site].Size/1000 + 1) }
	slices.SortStableFunc(crowded, func(a, b int) int { return cmp.Compare(permille(b), permille(a)) })
	held := l.bySite(movable, asReplica)
	for _, percent := range []int64{crowdedPercent, criticalPercent} {
		for _, site := range crowded {
			l.relieve(site, held[site], percent)
		}
	}
}

// relieve moves replicas off a site until it is within a threshold. It takes the smallest replica
// that suffices, or else the largest. Those below a tenth of the average are not worth a move.
func (l *layout) relieve(from int, held []*placed, percent int64) {
	var total int64
	for _, p := range held {
		total += p.given.Bytes
	}
	negligible := max(total, l.excess(from, percent)) / int64(10*len(held)+1)
	held = slices.DeleteFunc(slices.Clone(held), func(p *placed) bool {
		return p.busy || p.given.Bytes <= negligible || !p.had(from) || !slices.Contains(p.at, from)
	})
	slices.SortStableFunc(held, func(p, q *placed) int { return cmp.Compare(p.given.Bytes, q.given.Bytes) })
	for len(held) > 0 && l.excess(from, percent) > 0 {
		i, _ := slices.BinarySearchFunc(held, l.excess(from, percent), func(p *placed, bytes int64) int {
			return cmp.Compare(p.given.Bytes, bytes)
		})
		i = min(i, len(held)-1)
		p := held[i]
		held = slices.Delete(held, i, i+1)
		fit := func(to int) bool { return l.racksPermit(p, from, to) && l.accepts(p, to, percent-marginPercent) }
		if to := l.bestSite(p, from, fit); to >= 0 {
			l.move(p, asReplica, from, to, AimSpace)
		}
	}
}
