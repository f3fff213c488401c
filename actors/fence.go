package actors

import (
	"fmt"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// fence holds the reason why a broker rejects all writes. Once set, it stays set.
type fence struct{ reason atomic.Pointer[string] }

// err returns the error for a write, or nil if the broker is not fenced.
func (f *fence) err() error {
	if reason := f.reason.Load(); reason != nil {
		return fmt.Errorf("%w: %s", partitions.ErrUnavailable, *reason)
	}
	return nil
}

// check returns the error for a request to the catalog. Clients need a refresh to read, and a producer
// ID to get as far as the error for their write.
func (f *fence) check(request catalogRequest) error {
	switch request.(type) {
	case *refreshRequest, *planRequest, *initProducerRequest:
		return nil
	}
	return f.err()
}

// Fence makes the broker reject its clients' writes, offset commits and catalog changes with
// partitions.ErrUnavailable until it stops. Reads are still served. The reason appears in Problems.
func (n *Node) Fence(reason string) { n.shared.fence.reason.Store(&reason) }

// Fenced returns the reason passed to Fence, or "" if the broker is not fenced.
func (n *Node) Fenced() string {
	if reason := n.shared.fence.reason.Load(); reason != nil {
		return *reason
	}
	return ""
}

// Removed reports whether this broker was permanently removed from the cluster.
func (n *Node) Removed() bool {
	known := n.router.Catalog().Nodes[n.options.Node]
	return known != nil && known.State == catalog.Gone
}
