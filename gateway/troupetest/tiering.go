package troupetest

import (
	"context"
	"time"

	"troupe/actors"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// WithStore gives the brokers an object store for tiered storage, and sets the cluster's bucket to
// s3://bucket. A topic then only needs remote.storage.enable=true and a local retention.
func WithStore(store *Store) Option { return func(o *options) { o.store = store } }

// WithSegmentBytes sets the approximate size of the log's segment files and of tiered segments, such
// as 16 KiB. A tiered segment is then downloaded in about four parts.
func WithSegmentBytes(n int) Option { return func(o *options) { o.segmentBytes = n } }

// withTiering adds the store and the limits of tiered storage to a node's options.
func (o *options) withTiering(node actors.Options) actors.Options {
	if o.store != nil {
		node.Seams.Store = o.store
		node.Limits.TierSweepAfter, node.Limits.TierClaimWait = time.Second, 300*time.Millisecond
	}
	node.Replicas.TierSegmentBytes, node.Limits.TierChunkBytes = o.segmentBytes, o.segmentBytes/4
	return node
}

// setBucket sets the bucket of tiered storage, which only the operator may do.
func (b *Broker) setBucket(ctx context.Context) error {
	if b.options.store == nil {
		return nil
	}
	operator := client.WithLogin(catalog.Operator, b.security.secret.OperatorPassword())
	c, err := client.New(append(b.clientOptions(), operator)...)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.ClusterSettings(ctx, map[string]string{catalog.RemoteStorageURL: "s3://bucket"}, nil)
	return err
}
