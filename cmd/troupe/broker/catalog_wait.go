package broker

import (
	"context"
	"time"

	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// electionWait is how long a starting broker waits for the catalog to elect a leader.
const electionWait = 3 * time.Second

// afterCatalog passes on the result of the node's start, but a success only once the catalog is as current
// as it can be. A node starts from the catalog on its disk, which may have a replaced password or no users.
func (b *service) afterCatalog(ctx context.Context, started <-chan error) <-chan error {
	result := make(chan error, 1)
	go func() {
		select {
		case err := <-started:
			if err == nil && !b.refreshCatalog(ctx) && ctx.Err() == nil {
				b.log.Warn("cannot confirm that the catalog is up to date; until its leader responds, clients are "+
					"admitted by this broker's copy of the users and ACLs", "next", "run `troupe cluster status`")
			}
			result <- err
		case <-ctx.Done():
		}
	}()
	return result
}

// refreshCatalog reports whether this broker has caught up with the catalog's leader. It gives up, because
// a cluster without one must still serve the partitions that have a quorum, and the operator.
func (b *service) refreshCatalog(ctx context.Context) bool {
	const pause = 20 * time.Millisecond
	router, results := b.node.Router(), make(chan error, 1)
	refresh := func() { router.Refresh(func(err error) { results <- err }) }
	refresh()
	for began := time.Now(); ; {
		select {
		case err := <-results:
			if err == nil {
				return true
			}
			if task.Sleep(ctx, pause) != nil {
				return false
			}
			refresh()
		case <-time.After(catchUpInterval):
		case <-ctx.Done():
			return false
		}
		if time.Since(began) >= b.refreshTimeout() {
			return false
		}
	}
}

// refreshTimeout returns how long a refresh is worth waiting for.
func (b *service) refreshTimeout() time.Duration {
	router := b.node.Router()
	view := router.Brokers().Nodes
	leader, _ := router.Leader(catalog.Partition())
	replicas, _ := router.Catalog().Assignment(catalog.Partition())
	switch {
	case isAlive(view, leader):
		return findTime
	case lacksMajority(replicas, func(n id.Node) bool { return !isAlive(view, n) }):
		return catchUpInterval
	}
	return electionWait
}
