package broker

import (
	"context"
	"fmt"
	"os"
	"time"
)

// housekeepingInterval is the time between two rounds of housekeeping.
const housekeepingInterval = time.Second

// startHousekeeping starts the periodic work that belongs to no other package: updating what gossip
// announces about this broker, saving the peers' addresses for the next start, and reloading
// credentials and the OpenID provider's keys.
func (b *service) startHousekeeping() {
	b.http.metrics.ExportLag(b.config.HTTP.GroupSeries)
	b.http.metrics.WatchOIDC(b.clients.provider.Stats)
	limits := b.config.Gateway.Limits.WithDefaults()
	b.http.metrics.ExportLimits(limits.Topics, limits.Partitions)
	ctx, cancel := context.WithCancel(context.Background())
	b.endHousekeeping, b.housekeepingDone = cancel, ctx.Done()
	b.members = newKnownMembers(b.loadMembers())
	b.housekeeping.Go(func() { b.announceMissing(ctx) })
	b.housekeeping.Go(func() { b.watchOrphans(ctx) })
	b.housekeeping.Add(1)
	go func() {
		defer b.housekeeping.Done()
		defer b.clients.provider.Close()
		ticker := time.NewTicker(housekeepingInterval)
		defer ticker.Stop()
		data, err := os.Stat(b.config.Data.Directory)
		known := b.loadMembers()
		var isolated isolatedRounds
		for {
			if err == nil {
				if gone := dataGone(b.config.Data.Directory, data); gone != nil {
					b.stop(gone)
				}
			}
			b.logIfIsolated(&isolated)
			b.cluster.SetCatalog(b.node.HoldsCatalog())
			known = b.saveMembers(known)
			b.reviewRefusals()
			b.reloadFiles()
			b.clients.provider.Refresh(b.node.Router().Catalog().Security.OIDC.Issuer)
			if p := b.foreign.Load(); p != nil && b.aloneAndUnused() {
				b.stop(fmt.Errorf("%w; this broker has started a separate cluster, which has no topics yet. To join "+
					"the existing cluster, restart with an empty data directory and --join %s. To keep the separate "+
					"cluster, restart with %s",
					p.Err, p.Member.Gossip, b.named("new-cluster")))
			}
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
		}
	}()
}

// aloneAndUnused reports whether this broker is a single-broker cluster without topics that other
// machines can reach. Such a broker was probably meant to join an existing cluster.
func (b *service) aloneAndUnused() bool {
	state := b.node.Router().Catalog()
	topics, _ := state.Count()
	if b.config.Cluster.New || b.node.Fenced() != "" || len(state.Nodes) > 1 {
		return false
	}
	return state.Cluster != 0 && topics == 0 && len(b.cluster.View().Members()) == 1 && !isLoopback(hostOf(b.cluster.Gossip()))
}
