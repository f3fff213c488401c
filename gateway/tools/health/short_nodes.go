package health

import (
	"slices"

	"troupe/partitions/id"
)

// minDigits is the minimum length of an abbreviated broker ID.
const minDigits = 4

// ShortNodes abbreviates broker IDs to the shortest common length that keeps them distinct.
func ShortNodes(nodes []id.Node) map[id.Node]string {
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	digits := minDigits
	for i := 1; i < len(nodes); i++ { // after sorting, the most similar IDs are adjacent
		a, b := nodes[i-1].String(), nodes[i].String()
		for digits < len(a) && a[:digits] == b[:digits] {
			digits++
		}
	}
	short := make(map[id.Node]string, len(nodes))
	for _, n := range nodes {
		short[n] = n.String()[:digits]
	}
	return short
}
