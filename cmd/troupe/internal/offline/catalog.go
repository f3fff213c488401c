package offline

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/wal"
	"troupe/wal/directory"
)

// Catalog is the catalog replica in a stopped broker's data directory. The cluster can
// continue from it after a majority of the catalog's replicas is permanently lost.
type Catalog struct {
	directory *directory.Directory
	Identity  wal.Identity
	Replica   id.Replica
	Status    partitions.Status // according to its own log
	State     *catalog.State    // includes every entry in the log, whether or not it is known to be committed
	Clock     id.Timestamp      // of the newest entry
	Damage    *catalogDamage    // nil if the log is intact; otherwise the fields above describe what is salvaged
}

// ReadCatalog reads the newest catalog replica in a directory or, after an interrupted
// recovery, the replica that the recovery started from. It truncates what a broker would truncate
// at startup. It returns partitions.ErrNotRecoverable if there is no readable replica.
func ReadCatalog(d *directory.Directory) (*Catalog, error) {
	all := d.Replicas(catalog.Partition())
	for len(all) > 0 {
		c := &Catalog{directory: d, Identity: d.Identity(), Replica: all[len(all)-1]}
		earlier := all[:len(all)-1]
		unfinished, err := c.read(earlier)
		if err != nil || !unfinished {
			return c, err
		}
		all = earlier
	}
	return nil, fmt.Errorf("no catalog replica in this directory: %w; recover from a broker that has one",
		partitions.ErrNotRecoverable)
}

// read reads the replica's log. unfinished reports that the replica is the incomplete successor of
// one of the earlier replicas.
func (c *Catalog) read(earlier []id.Replica) (unfinished bool, err error) {
	log, err := c.directory.Open(catalog.Partition(), c.Replica)
	if err != nil {
		return false, cannotSalvage(err)
	}
	found := log.Recovered()
	if err := log.Close(); err != nil {
		return false, err
	}
	if slices.ContainsFunc(earlier, func(r id.Replica) bool { return partitions.Unfinished(found, r) }) {
		return true, nil
	}
	log, lost, err := c.directory.PreviewSalvage(catalog.Partition(), c.Replica)
	if err != nil {
		return false, cannotSalvage(err)
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if found.Damage != nil || len(lost) > 0 || found.Newest != nil && found.Base == nil {
		return false, c.readDamaged(found, log, lost)
	}
	r, err := replica.New(replica.Options{
		Partition: catalog.Partition(), Replica: c.Replica, Node: c.Identity.Node, Log: log,
		Fold: func() partitions.StateMachine { return catalog.NewStateMachine() },
	}, partitions.Moment{})
	if err != nil {
		return false, cannotSalvage(err)
	}
	c.Status = r.Status()
	machine := r.StateMachine().(*catalog.StateMachine)
	if found.Newest == nil {
		c.State = machine.State()
		return false, nil
	}
	return false, c.replay(log, machine, c.Status.Applied, found.Last)
}

// replay sets the state and the clock, from a state machine that has applied the log up to an index
// and from the entries that follow, up to last.
func (c *Catalog) replay(log partitions.Log, machine *catalog.StateMachine, applied, last id.Index) error {
	found := log.Recovered()
	c.Clock = found.Newest.Clock
	for next := found.Newest.Index + 1; next <= last; {
		entries, err := log.Entries(next, last+1, entriesBytes)
		if err != nil {
			return err
		}
		for _, e := range entries {
			c.Clock = max(c.Clock, e.AppendTime)
			if b, err := batch.ParseHeader(e.Payload); err == nil && e.Type == partitions.EntryBatch && e.Index > applied {
				if err, failed := machine.Apply(b.BaseOffset, e.Payload).(error); failed {
					return fmt.Errorf("%w: %w; use a newer version of Troupe", partitions.ErrNotRecoverable, err)
				}
			}
		}
		next = entries[len(entries)-1].Index + 1
	}
	c.State = machine.State()
	return nil
}

// entriesBytes is how much of a log is read at once.
const entriesBytes = 4 << 20

// IsSoleVoter reports whether the replica is intact and the only voter, so that there is nothing to
// recover.
func (c *Catalog) IsSoleVoter() bool {
	own := partitions.Placed{Replica: c.Replica, Node: c.Identity.Node}
	return c.Damage == nil && !c.Status.Joint && slices.Equal(c.Status.Voters, []partitions.Placed{own})
}

// Started reports whether the recovery into the directory's epoch has already written its log.
func (c *Catalog) Started() bool { return c.State.Epoch == c.Identity.Epoch }

// Check returns an error if the catalog cannot be recovered from this replica. It cannot check that
// a majority is lost, or that this replica is the most complete.
func (c *Catalog) Check() error {
	var err error
	if c.Damage == nil { // readDamaged has checked a damaged replica
		_, err = partitions.Survivor([]partitions.Status{c.Status}, c.Identity.Node)
	}
	if err == nil && c.State.Cluster != c.Identity.Cluster {
		err = fmt.Errorf("the catalog in this directory belongs to another cluster (%v): %w", c.State.Cluster, partitions.ErrNotRecoverable)
	}
	return err
}

// Recover makes a successor of the replica the catalog's only voter, in a new epoch. Each step is
// durable before the next starts. After any interruption, calling it again continues, because the
// source log never changes.
func (c *Catalog) Recover(at id.Timestamp, random *rand.Rand) (*catalog.Recovery, error) {
	epoch := c.Identity.Epoch
	if !c.Identity.Recovering {
		epoch = epoch.Next(random)
	}
	bytes := catalog.Batch(catalog.Succeed{Epoch: epoch, Survivor: c.Replica, At: at}, at)
	trial := catalog.NewStateMachine()
	if err := trial.Restore(c.State.Snapshot()); err != nil {
		return nil, err
	}
	result := trial.Apply(c.State.Version+partitions.InheritedOffsets, bytes).(catalog.Result)
	if result.Err != nil {
		return nil, result.Err
	}
	inherit := actors.Inherit
	if c.Damage != nil {
		kept, err := c.directory.KeepAside(catalog.Partition(), c.Replica)
		if err != nil {
			return nil, fmt.Errorf("cannot save the damaged replica's files: %w", err)
		}
		inherit, c.Damage.Kept = actors.InheritDamaged, kept
	}
	if !c.Identity.Recovering {
		if err := c.directory.BeginRecovery(epoch); err != nil {
			return nil, err
		}
	}
	a := result.Topic.Partitions[0]
	if err := inherit(c.directory, catalog.Partition(), c.Replica, a.Replicas[0], bytes); err != nil {
		return nil, fmt.Errorf("%w; the existing data is unchanged; run the command again", err)
	}
	if err := c.directory.EndRecovery(); err != nil {
		return nil, err
	}
	c.Identity, c.State = c.directory.Identity(), trial.State()
	return &a.Recoveries[len(a.Recoveries)-1], nil
}
