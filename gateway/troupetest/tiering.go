package troupetest

import (
	"time"

	"troupe/actors"
)

// WithStore gives the brokers an object store for tiered storage. It serves every bucket URL.
func WithStore(store *Store) Option { return func(o *options) { o.store = store } }

// WithSegmentBytes sets the approximate size of the log's segment files and of tiered segments, such
// as 16 KiB. A tiered segment is then downloaded in about four parts.
func WithSegmentBytes(n int) Option { return func(o *options) { o.segmentBytes = n } }

// withTiering adds the store and the limits of tiered storage to a node's options.
func (o *options) withTiering(node actors.Options) actors.Options {
	if o.store != nil {
		node.Seams.Store = o.store
		node.Limits.TierSweepAfter = time.Second
	}
	node.Replicas.TierSegmentBytes, node.Limits.TierChunkBytes = o.segmentBytes, o.segmentBytes/4
	return node
}
