package wal

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// journalRecovery replays the journal that a crashed process left in a data directory.
type journalRecovery struct {
	sys   fsys.System
	data  string
	state format.JournalState
	// directories has every replica that was not removed for good, except those of the catalog.
	directories map[id.Replica]string
	// together replays a batch of replicas with shared syncs, and reports whether it did. It may be nil.
	together func([]*redo) bool
	// clear durably stores in the identity file that there is no journal.
	clear func() error
	// measure returns the space of the disk.
	measure func() (partitions.Space, error)

	// damage is why the replicas were marked as lost, in this run or an earlier one, or nil.
	damage error
}

// run replays the journal and removes it. If some replicas cannot be replayed, it returns them and
// keeps the journal.
func (v *journalRecovery) run() (failed []*redo, err error) {
	if v.state.ID == 0 {
		return nil, disposeJournal(v.sys, v.data, false)
	}
	c, err := readJournal(v.data, v.state)
	if err != nil {
		return nil, err
	}
	replicas := slices.Sorted(maps.Keys(v.directories))
	var all []*redo
	for _, r := range replicas {
		if len(c.Records[r]) > 0 {
			all = append(all, newRedo(r, v.directories[r], c, v.measure))
		}
	}
	v.replay(all)
	failed = slices.DeleteFunc(all, func(r *redo) bool { return r.err == nil })
	v.damage = c.Damage
	if v.damage != nil && !lossMarked(v.data, v.state) {
		for _, r := range replicas {
			if err := markLost(v.sys, v.directories[r]); err != nil {
				return nil, fmt.Errorf("%w; cannot mark %s as possibly missing writes: %w", c.Damage, v.directories[r], err)
			}
		}
		if len(failed) > 0 {
			noteLossMarked(v.sys, v.data, v.state)
		}
	}
	if len(failed) > 0 {
		return failed, nil
	}
	if err := v.clear(); err != nil {
		return nil, err
	}
	return nil, disposeJournal(v.sys, v.data, v.damage != nil)
}

// replay replays replicas in batches.
func (v *journalRecovery) replay(all []*redo) {
	for _, r := range all {
		r.prefetch()
	}
	for len(all) > 0 {
		n := 0
		for bytes := 0; n < len(all) && bytes < replayBatchBytes; n++ {
			bytes += 3 * format.JournalBlock // the pages of its hard state, and a partial one of its segment
			for _, r := range all[n].records {
				bytes += len(r.Bytes)
			}
		}
		if v.together == nil || !v.together(all[:n]) {
			for _, r := range all[:n] {
				r.run(v.sys)
			}
		}
		all = all[n:]
	}
}

// recoverJournal runs before any log is opened. Replicas that cannot be replayed stay members of a
// draining journal: they do not open until a replay succeeds, and all others sync their own files.
func (d *Directory) recoverJournal() error {
	j := d.journal
	v := &journalRecovery{
		sys: j.sys, data: d.path, state: d.stored.Journal, together: d.replayTogether, measure: d.spaceForReplay,
		clear: func() error { return d.storeJournal(format.JournalState{}) },
	}
	var err error
	if v.state.ID == 0 {
		if v.state, err = unnamedJournal(d.path); err != nil {
			return err
		}
	}
	if v.state.ID != 0 {
		if v.directories, err = d.replicaDirectories(); err != nil {
			return err
		}
	}
	failed, err := v.run()
	if len(failed) > 0 {
		j.state, j.current = v.state, v.state.Generation+1
	}
	for _, r := range failed {
		j.members[r.replica] = &journalMember{directory: r.directory, sequence: r.sequence, oldest: v.state.Generation}
		d.replayErrors = append(d.replayErrors, replayError(r.directory, r.err))
	}
	d.journalDamage = v.damage
	return err
}

// JournalDamage returns why the commit journal could not be replayed whole when the directory was
// opened, or nil. All replicas that were here when the damage was first found have amnesia, except
// the catalog's.
func (d *Directory) JournalDamage() error { return d.journalDamage }

// ReplayErrors returns an error for each replica into which the commit journal could not be replayed
// when the directory was opened. The journal is kept, and the replay is retried.
func (d *Directory) ReplayErrors() []error { return d.replayErrors }

// replicaDirectories lists the registered replicas, and those that a damaged register has lost.
func (d *Directory) replicaDirectories() (map[id.Replica]string, error) {
	names, err := fsys.NamesIn(d.replicas())
	if err != nil {
		return nil, err
	}
	all := map[id.Replica]string{}
	for r, p := range d.Held() { // any order: into a map
		if p.Topic != format.CatalogTopic {
			all[r] = d.replica(p, r)
		}
	}
	for _, name := range names {
		p, r, ok := format.ParseReplicaName(name)
		if ok && p.Topic != format.CatalogTopic && !d.Registered(r) && d.register.err() != nil {
			all[r] = d.replica(p, r)
		}
	}
	return all, nil
}

// replayTogether implements journalRecovery.together with syncfs.
func (d *Directory) replayTogether(batch []*redo) bool {
	b := d.creations
	return b.file != nil && !b.failed && len(batch) >= b.sys.SyncAllFrom() &&
		!slices.ContainsFunc(batch, func(r *redo) bool { return !b.sys.CoversPath(r.directory) }) &&
		runTogether(d.journal.sys, batch, b.syncAll) == nil
}
