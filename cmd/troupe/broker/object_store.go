package broker

import (
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/tierstore"
	"troupe/cmd/troupe/metrics"
)

// newStore returns the client for tiered storage, and adds its counters to the metrics.
func (b *service) newStore() *tierstore.Store {
	c := b.config.Tiering
	store := tierstore.New(objectstore.Options{
		Endpoint: c.Endpoint, Region: c.Region, Profile: c.Profile, CloudRole: c.CloudRole,
		Encryption: objectstore.Encryption{Algorithm: c.SSE, KMSKeyID: c.SSEKMSKeyID},
	})
	b.http.metrics.WatchStore(func() metrics.StoreCounts { return metrics.StoreCounts(store.Stats()) })
	return store
}
