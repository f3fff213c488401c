package broker

import (
	"os"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/tierstore"
	"troupe/cmd/troupe/metrics"
	"troupe/gateway/certfile"
	"troupe/partitions/tier"
)

// newStore returns the client for tiered storage, and adds its counters to the metrics.
func (b *service) newStore() *tierstore.Store {
	c := b.config.Tiering
	store := tierstore.New(objectstore.Options{
		Endpoint: c.Endpoint, Region: c.Region, Profile: c.Profile, CloudRole: c.CloudRole,
		Encryption: objectstore.Encryption{Algorithm: c.SSE, KMSKeyID: c.SSEKMSKeyID},
		LoadedCAs: func(path string, pem []byte) {
			b.watchAuthorities("object_store_ca", "the object store", certfile.File{Path: path, Data: pem})
		},
	})
	b.http.metrics.WatchStore(func() metrics.StoreCounts { return metrics.StoreCounts(store.Stats()) })
	return store
}

// site returns where this broker runs. The bucket stores it, so its inputs must keep their format.
func (b *service) site() tier.Site {
	gossip := b.cluster.Gossip()
	address := gossip + " " + b.listener.Addr().String()
	if host := hostOf(gossip); isLoopback(host) || isWildcard(host) { // every machine has that address
		name, _ := os.Hostname()
		address += " " + name
	}
	return tier.NewSite(b.directory.Identity().Node, b.directory.Fingerprint(), address)
}
