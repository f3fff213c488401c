package broker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// waitingLogRounds is the number of housekeepingIntervals between log messages while a broker waits
// for a cluster.
const waitingLogRounds = 3

// openAndJoin opens the data directory, joins the cluster, and returns once no other instance of
// this broker is running. Each opening increments the incarnation number.
func (b *service) openAndJoin(ctx context.Context) error {
	data, err := filepath.Abs(b.config.Data.Directory) // messages name the whole path
	if err != nil {
		return err
	}
	if err := b.checkInitialized(); err != nil {
		return err
	}
	b.missingNotices = make(chan membership.MissingBroker, 1)
	for {
		b.directory, err = directory.OpenDirectory(data, directory.Options{
			Syncs:     b.config.Data.Syncs,
			NoSyncAll: b.config.Data.DisableSyncfs,
			Random:    rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
			Holder:    fmt.Sprintf("process %d, clients at %s", os.Getpid(), b.listener.Addr()),
			AwakeLogs: b.files.logs, Displaced: b.http.metrics.Displaced.Inc, IndexCacheBytes: int(b.sizes.IndexCacheBytes),
			OpenBytes: int(b.sizes.OpenBytes),
		})
		if err != nil {
			return CannotOpen(b.config.Data.Directory, err)
		}
		if err := b.directory.JournalDamage(); err != nil {
			b.log.Error("the commit journal is damaged, so this broker's replicas may have lost their last writes; "+
				"run `troupe cluster status` to see which are repaired automatically, and the command for the others",
				"error", err)
		}
		for _, err := range b.directory.ReplayErrors() {
			b.log.Error("a replica stays offline until the commit journal is replayed into it; the journal is kept, "+
				"and the replay is retried", "error", err)
		}
		if err := b.checkNotRefused(); err != nil {
			return err
		}
		b.directory.FitJournal(b.machine.MemoryBytes)
		b.loadReservations()
		if err := b.loadOwnSecret(); err != nil {
			return err
		}
		if err := b.join(ctx); err != nil {
			return err
		}
		if b.directory.Identity().Incarnation == 1 { // a copy has a higher incarnation than its original, so this is not a copy
			return nil
		}
		b.http.wait("checking whether another instance of this broker is running")
		if err := b.cluster.AwaitUncontested(ctx); !errors.Is(err, membership.ErrRivalEnded) {
			return err
		}
		b.log.Info("a duplicate broker that used a copy of this data directory has exited; this broker is restarting " +
			"with a higher incarnation number")
		if err := errors.Join(b.cluster.Close(), b.directory.Close()); err != nil {
			return err
		}
		b.cluster, b.directory, b.nonce = nil, nil, rand.Uint64()
	}
}

// join starts gossip and returns when this broker belongs to a cluster.
func (b *service) join(ctx context.Context) error {
	identity, c := b.directory.Identity(), b.config.Cluster
	cluster, seeds, expect := identity.Cluster, c.Seeds(), c.Expect
	if cluster == 0 && (len(seeds) == 0 || b.directory.Registered(catalog.FirstReplica)) {
		cluster = id.Cluster(identity.Node)
	}
	if cluster != 0 {
		seeds, expect = append(seeds, b.loadMembers()...), 0
	}
	var err error
	b.cluster, err = membership.Open(ctx, membership.Options{
		Self: membership.Member{
			Node: identity.Node, Incarnation: identity.Incarnation, Nonce: b.nonce, Cluster: cluster, Epoch: identity.Epoch,
			Rack: c.Rack, Version: terminal.Version(),
			Catalog: len(b.directory.Replicas(catalog.Partition())) > 0,
			Level:   catalog.NewestLevel, HoldsLevel: c.HoldFeatureLevel,
		},
		Bind: b.config.Gossip.Address, Advertise: c.Advertise, Keys: b.credentials.gossipKeys(),
		Seeds: seeds, Expect: expect,
		Adopt: b.directory.SetCluster,
		Found: func(founders []membership.Member) (id.Cluster, error) {
			b.founders = founders
			founded := id.Cluster(identity.Node)
			return founded, b.directory.SetCluster(founded, 0)
		},
		CheckStart: b.reservations.check, Reservation: b.reservations.record, MissingBroker: b.noteMissingBroker,
		Outdated: func(node id.Node) { b.refusals.note(node, outdatedCause, time.Now()) },
		Problem:  b.gossipProblem,
		Log:      b.log,
	})
	switch {
	case errors.Is(err, membership.ErrOption), errors.Is(err, membership.ErrNoSecret):
		return terminal.Usagef("%v", strings.TrimPrefix(err.Error(), "membership: "))
	case err != nil:
		return err
	}
	return b.awaitCluster(ctx, expect > 0)
}

// awaitCluster waits until a cluster ID is durable on this broker. Meanwhile it reports to the log
// and to clients which brokers it is waiting for, and reloads the secret, since a wrong one could
// be the cause. bootstrapping means that this broker expects to start a cluster with others.
func (b *service) awaitCluster(ctx context.Context, bootstrapping bool) error {
	ticker := time.NewTicker(housekeepingInterval)
	defer ticker.Stop()
	purpose := "to join a cluster"
	if bootstrapping {
		purpose = "for other brokers to bootstrap the cluster"
	}
	needs := func() string {
		return "the broker is waiting " + purpose + " and is not serving clients yet: " + b.cluster.Waiting()
	}
	if bootstrapping {
		// Not ready yet: a member that lost its disk has the same flags as a founder.
		b.http.wait("the broker is checking whether the brokers in --join already form a cluster")
	}
	defer b.rejectClients(ctx, needs)()
	for round := 0; ; round++ {
		select {
		case <-b.cluster.Joined():
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
			b.reloadFiles()
			if bootstrapping && b.cluster.FoundNoCluster() {
				b.http.expect(needs)
			}
			if round%waitingLogRounds != 0 {
				continue
			}
			waiting := b.cluster.Waiting()
			next := "start the other brokers with the same --bootstrap-expect and --join"
			if !bootstrapping {
				b.http.wait("the broker is waiting to join a cluster: " + waiting)
				next = fmt.Sprintf("check that --join names a running broker; include that broker's gossip port "+
					"unless it is the default, %d", membership.DefaultGossipPort)
			}
			b.log.Info("waiting for a cluster", "for", waiting, "gossip", b.cluster.Gossip(), "next", next)
		}
	}
}

// gossipProblem handles a member that gossip has rejected. Gossip has already logged the problem.
func (b *service) gossipProblem(p membership.Problem) {
	switch {
	case p.Stop && errors.Is(p.Err, membership.ErrTwin):
		b.stopAsCopy(p.Err, p.Copy)
	case p.Stop:
		b.stop(p.Err)
	case errors.Is(p.Err, membership.ErrForeign):
		b.foreign.Store(&p)
		b.refusals.noteForeign(p.Member)
	}
}
