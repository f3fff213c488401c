package membership

import (
	"cmp"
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
type ring struct {
	points []point // ordered by hash
	sites  int
}

type point struct {
	hash uint64
	site int // its index
}

// newRing puts sites on a ring. The points depend on node ids alone, never on the order given.
func newRing(sites []Site) ring {
	r := ring{sites: len(sites)}
	for i, s := range sites {
		for n := range pointsPerSite {
			r.points = append(r.points, point{hash: hashOf(uint64(s.Node), uint64(n)), site: i})
		}
	}
	slices.SortFunc(r.points, func(a, b point) int {
		return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(sites[a.site].Node, sites[b.site].Node))
	})
	return r
}

// walk returns every site once, in the order in which p prefers them.
func (r ring) walk(p id.Partition) []int {
	order := make([]int, 0, r.sites)
	met := make([]bool, r.sites)
	start, _ := slices.BinarySearchFunc(r.points, hashOf(uint64(p.Topic), uint64(p.Number)), func(at point, h uint64) int {
		return cmp.Compare(at.hash, h)
	})
	for i := 0; len(order) < r.sites; i++ {
		site := r.points[(start+i)%len(r.points)].site
		if !met[site] {
			met[site] = true
			order = append(order, site)
		}
	}
	return order
}

func hashOf(a, b uint64) uint64 {
	var bytes [16]byte
	binary.LittleEndian.PutUint64(bytes[:], a)
	binary.LittleEndian.PutUint64(bytes[8:], b)
	return xxhash.Sum64(bytes[:])
}
