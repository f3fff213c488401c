package directory

import (
	"errors"
	"os"
	"slices"
	"sync"

	"troupe/wal"
	"troupe/wal/internal/fsys"
)

// creations makes new replicas durable and registers them. Concurrent creations share one syncfs
// for their files, one fsync for their names and one write of the register. Their logs have no
// writers yet, so they can afford to wait for each other. Active logs do not wait for them, as they
// would in a groupSync.
//
// It has its own descriptor for syncfs, because Linux reports an error once per descriptor.
type creations struct {
	sys      *fsys.Grouped
	replicas string                          // the parent of all replica directories
	register func(...wal.Registration) error // makes records durable
	file     *os.File                        // nil if syncfs is not trusted

	mu         sync.Mutex
	writing    int           // replicas whose files are being written
	pending    []*newReplica // written, and waiting for those or for the current commit
	committing bool          // a batch is being made durable
	failed     bool          // a syncfs has failed, so it is no longer trusted
	declined   bool          // the last syncfs returned ErrAlone, as on a busy disk; the next batch does not try one
}

// newReplica is a replica that is being created.
type newReplica struct {
	record wal.Registration
	path   string     // of its directory; "" if that already has its final name
	files  []*os.File // written but not yet durable
	synced bool
	err    error
	done   chan struct{} // closed once it is registered or err is set
}

func (n *newReplica) close() {
	for _, f := range n.files {
		f.Close()
	}
}

// newCreations returns the creations of a data directory. lock is the path of a file in it.
func newCreations(sys *fsys.Grouped, replicas, lock string) (*creations, error) {
	b := &creations{sys: sys, replicas: replicas}
	if sys.SyncAllFrom() == 0 {
		return b, nil
	}
	var err error
	b.file, err = os.Open(lock)
	return b, err
}

// begin announces a new replica. Other creations wait for it until finish is called.
func (b *creations) begin() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.writing++
}

// finish makes a replica's written files durable and registers it. If writeErr is set, it only
// stops the others from waiting for this replica. The last caller commits the whole batch, and any
// replicas that arrive meanwhile.
func (b *creations) finish(n *newReplica, writeErr error) error {
	if writeErr == nil && n.path != "" && b.syncsAlone() {
		writeErr = fsys.SyncNew(b.sys, n.path+fsys.NewSuffix, n.files)
		n.synced = true
	}
	n.done = make(chan struct{})
	b.mu.Lock()
	b.writing--
	if writeErr == nil {
		b.pending = append(b.pending, n)
	}
	for b.writing == 0 && len(b.pending) > 0 && !b.committing {
		batch := b.pending
		b.pending, b.committing = nil, true
		b.mu.Unlock()
		b.commit(batch)
		b.mu.Lock()
		b.committing = false
	}
	b.mu.Unlock()
	if writeErr != nil {
		return writeErr
	}
	<-n.done
	return n.err
}

// syncsAlone reports whether syncfs is unavailable for new replicas. Each then does its own fsyncs,
// concurrently with the others.
func (b *creations) syncsAlone() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.file == nil || b.failed || b.declined
}

// commit makes a batch of replicas durable and registers them. It finishes each step for all of
// them before it starts the next.
func (b *creations) commit(batch []*newReplica) {
	b.syncFiles(batch)
	var records []wal.Registration
	for _, n := range batch {
		if n.err == nil && n.path != "" {
			n.err = b.sys.Rename(n.path+fsys.NewSuffix, n.path)
		}
		if n.err == nil {
			records = append(records, n.record)
		}
	}
	var err error
	if len(records) > 0 {
		err = b.sys.SyncDirectory(b.replicas)
	}
	if err == nil && len(records) > 0 {
		err = b.register(records...)
	}
	for _, n := range batch {
		if n.err == nil {
			n.err = err
		}
		close(n.done)
	}
}

// syncFiles makes the contents and names of the replicas' files durable.
func (b *creations) syncFiles(batch []*newReplica) {
	unsynced := slices.DeleteFunc(slices.Clone(batch), func(n *newReplica) bool { return n.synced || n.path == "" })
	if len(unsynced) == 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.declined = false
		return
	}
	const minReplicas = 2 // a syncfs takes as long as the three fsyncs of one replica
	// all are in one directory
	if len(unsynced) >= min(minReplicas, b.sys.SyncAllFrom()) && b.sys.CoversAll(unsynced[0].files) && b.syncAll() == nil {
		return
	}
	for _, n := range unsynced {
		n.err = fsys.SyncNew(b.sys, n.path+fsys.NewSuffix, n.files) // through the descriptors that wrote them
	}
}

// syncAllFor offers syncAll to the replay of the journal, if that is faster than fsyncs in these directories.
func (b *creations) syncAllFor(directories []string) func() error {
	if b.file == nil || b.failed || len(directories) < b.sys.SyncAllFrom() ||
		slices.ContainsFunc(directories, func(path string) bool { return !b.sys.CoversPath(path) }) {
		return nil
	}
	return b.syncAll
}

func (b *creations) syncAll() error {
	err := b.sys.SyncAll(b.file)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.declined = errors.Is(err, wal.ErrAlone)
	b.failed = err != nil && !b.declined
	return err
}

func (b *creations) close() error {
	if b.file == nil {
		return nil
	}
	return b.file.Close()
}
