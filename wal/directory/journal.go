package directory

import (
	"time"

	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

// journalConfig returns the configuration of the directory's commit journal. sys must not be grouped.
func (d *Directory) journalConfig(sys fsys.System, diskBytes int64) journal.Config {
	base, limit := journal.FileSizes(d.options.JournalBytes, diskBytes)
	c := journal.Config{
		Sys: sys, Path: d.path, Pacer: d.pacer, Spare: d.spare, FileBytes: base, MaxFileBytes: limit,
		RecordBytes: d.options.JournalRecordBytes, Age: d.options.JournalAge, Saturated: d.options.Saturated,
		Measure: d.measure, NewID: d.newJournalID, Store: d.storeJournal,
	}
	if d.options.Hooks.Journal != nil {
		d.options.Hooks.Journal(&c)
	}
	return c
}

// UseJournal lets Log.Commit use the commit journal from JournalLevel on. The journal does all its
// I/O in jobs that it passes to run. run must return without blocking and without calling the job.
// report receives errors, none of which loses a write; it must not block. The caller must also
// call TickJournal.
func (d *Directory) UseJournal(run func(job func()), report func(error)) {
	d.journal.Start(run, report)
}

// JournalStats returns the counters of the commit journal.
func (d *Directory) JournalStats() wal.JournalStats { return d.journal.Stats() }

// FitJournal limits the commit journal's growth beyond 128 MiB, so that a replay fits into the given
// memory.
func (d *Directory) FitJournal(memoryBytes int64) { d.journal.Fit(memoryBytes) }

// Congested reports whether writes have lately had to queue at the device. It does no I/O.
func (d *Directory) Congested() bool { return d.journal.Congested() }

// TickJournal lets the commit journal write what Log.TryCommit has deferred, flush logs whose records
// are old, erase deleted records, and retry what has failed. Call it about twice a second, with a
// reading of a monotonic clock. It does not block.
func (d *Directory) TickJournal(now time.Duration) { d.journal.Tick(now, d.device.Load(now)) }

// newJournalID returns an id that no other journal has and, with Options.Random, no client can guess.
func (d *Directory) newJournalID() (uint64, error) {
	if err := d.checkPath(); err != nil {
		return 0, err
	}
	d.storedMu.Lock()
	defer d.storedMu.Unlock()
	n := uint64(d.stored.Node) + d.stored.Incarnation<<1
	if d.options.Random != nil {
		n ^= d.options.Random.Uint64()
	}
	return n | 1, nil
}

// storeJournal durably changes the journal's state in the identity file.
func (d *Directory) storeJournal(state wal.JournalState) error {
	if err := d.checkPath(); err != nil {
		return err
	}
	d.storedMu.Lock()
	defer d.storedMu.Unlock()
	next := d.stored
	next.Journal = state
	return d.storeIdentity(next)
}

// recoverJournal replays the journal of an earlier process.
func (d *Directory) recoverJournal() (err error) {
	state := d.stored.Journal
	if state.ID == 0 {
		if state, err = journal.Unnamed(d.path); err != nil {
			return err
		}
	}
	var directories map[id.Replica]string
	if state.ID != 0 {
		if directories, err = d.replicaDirectories(); err != nil {
			return err
		}
	}
	d.replayed, err = d.journal.Recover(state, directories, d.creations.syncAllFor)
	return err
}

// JournalDamage returns why the commit journal could not be replayed whole when the directory was
// opened, or nil. All replicas that were here when the damage was first found have amnesia, except
// the catalog's.
func (d *Directory) JournalDamage() error { return d.replayed.Damage }

// ReplayErrors returns an error for each replica into which the commit journal could not be replayed
// when the directory was opened. The journal is kept, and the replay is retried.
func (d *Directory) ReplayErrors() []error { return d.replayed.Failures }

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
