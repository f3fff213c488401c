package membership

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"troupe/partitions/id"
)

// pointsPerSite is the number of virtual nodes per site. More points make the walks of different
// partitions less alike. Beyond this number, they made no measurable difference to what moves when
// a site joins, because loads are bounded anyway.
const pointsPerSite = 64

// ring is a consistent-hash ring with many points per site. A partition prefers sites in the order
// in which a walk from its own hash meets them. Adding or removing a site does not change the order
// of the others.
type ring [][pointsPerSite]uint64 // for each site, its points in order

// newRing puts sites on a ring. The points depend on node ids alone, never on the order given.
func newRing(sites []Site) ring {
	r := make(ring, len(sites))
	for i, s := range sites {
		for n := range pointsPerSite {
			r[i][n] = hashOf(uint64(s.Node), uint64(n))
		}
		slices.Sort(r[i][:])
	}
	return r
}

// distance returns how far a partition's walk goes until it meets a site.
func (r ring) distance(p id.Partition, site int) uint64 {
	start := hashOf(uint64(p.Topic), uint64(p.Number))
	next, _ := slices.BinarySearch(r[site][:], start)
	return r[site][next%pointsPerSite] - start
}

func hashOf(a, b uint64) uint64 {
	var bytes [16]byte
	binary.LittleEndian.PutUint64(bytes[:], a)
	binary.LittleEndian.PutUint64(bytes[8:], b)
	return xxhash.Sum64(bytes[:])
}
