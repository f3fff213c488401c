package tier

import (
	"fmt"
	"hash/fnv"
	"strings"

	"troupe/partitions/id"
)

// A stopped owner cannot respond to a request. So from feature level 20 on, each of its brokers records
// where it runs before it changes the bucket:
//
//	CLUSTER/owner/NODE-DIRECTORY-ADDRESS.site   three numbers of 16 hexadecimal digits
//
// If there are sites, only a broker that still has its directory takes silence for a restart, and at a
// new address it starts a Deferral. The others wait for its claim, or for a takeover. Sites are not in
// the catalog, so that they also stop a copy that is older than they are.
const siteFormat = "%016x-%016x-%016x.site"

// Site is where a broker runs.
type Site struct {
	Node               id.Node
	Directory, Address uint64 // FNV-1a hashes
}

// NewSite returns the site of a broker, given texts that identify its data directory and its address.
func NewSite(node id.Node, directory, address string) Site {
	hash := func(text string) uint64 {
		h := fnv.New64a()
		h.Write([]byte(text))
		return h.Sum64()
	}
	return Site{Node: node, Directory: hash(directory), Address: hash(address)}
}

// Key returns the key of the site.
func (s Site) Key(cluster id.Cluster) string {
	return OwnerPrefix(cluster) + fmt.Sprintf(siteFormat, uint64(s.Node), s.Directory, s.Address)
}

// Continues reports whether s is the broker of an earlier site, in the same directory. The address
// proves nothing: a copy may have it in an isolated network, or on the same machine.
func (s Site) Continues(earlier Site) bool {
	return s.Node == earlier.Node && s.Directory == earlier.Directory
}

// parseSites returns the listed sites.
func parseSites(cluster id.Cluster, listed []Object) (sites []Site) {
	for _, o := range listed {
		var s Site
		// Encoding the result again rejects all other keys.
		_, _ = fmt.Sscanf(strings.TrimPrefix(o.Key, OwnerPrefix(cluster)), "%x-%x-%x", &s.Node, &s.Directory, &s.Address)
		if o.Key == s.Key(cluster) {
			sites = append(sites, s)
		}
	}
	return sites
}
