package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// The compacted segments of a replica are files in its directory, and the file manifest lists them.
// A crash at any point leaves the old manifest or the new one, with all its segments:
//
//  1. each new segment is written under a temporary name, fsynced and renamed;
//  2. the new manifest is written under a temporary name and fsynced;
//  3. the directory is fsynced, which makes the names of the segments durable;
//  4. the manifest is renamed and the directory fsynced again. This is the one moment of change;
//  5. readers are switched to the new manifest, and the segments that it does not list are removed.
//
// Only then may the front of the log be dropped. Opening removes what is temporary or unlisted, unless
// the log is damaged.

// compactedStore implements partitions.CompactedStore.
type compactedStore struct {
	log *Log
	// lost is set if the manifest is corrupt, or ends before the base checkpoint requires. Reads that
	// need it fail with this error until the log is reopened.
	lost error

	// namesMu is held while files are created, renamed or removed, and guards closed. A job may outlive
	// its log, and the next opening uses the same names.
	namesMu sync.Mutex
	closed  bool

	mu       sync.Mutex
	manifest *compaction.Manifest
	bytes    int64                          // of its file and its segments
	indexes  map[[16]byte]*compaction.Index // of the listed segments that were read, by ID
	unlisted []compaction.Segment           // committed or replaced since the last Sweep
	temps    int                            // temporary files created
	// uncertain is set if it is unknown which manifest is durable. Nothing is removed after that.
	uncertain error
}

var _ partitions.CompactedStore = (*compactedStore)(nil)

// noManifest is the manifest of all logs that have none.
var noManifest = new(compaction.Manifest)

// open sets the store up with what the opening of its log has found.
func (s *compactedStore) open(l *Log, m *compaction.Manifest, damage *partitions.Damage) {
	s.log, s.manifest = l, noManifest
	if m != nil && m != noManifest {
		s.use(m)
	}
	if damage != nil && damage.File == format.ManifestName {
		s.lost = fmt.Errorf("replica %d: %s: %w", l.owner, damage.Reason, partitions.ErrDamaged)
	}
}

// whileOpen calls change, which creates, renames or removes files, unless the log is closed.
func (s *compactedStore) whileOpen(change func() error) error {
	s.namesMu.Lock()
	defer s.namesMu.Unlock()
	if s.closed {
		return partitions.ErrClosed
	}
	return change()
}

func (s *compactedStore) close() {
	s.namesMu.Lock()
	defer s.namesMu.Unlock()
	s.closed = true
}

// Compacted returns the log's compacted segments.
func (l *Log) Compacted() partitions.CompactedStore { return &l.compacted }

func (s *compactedStore) path(name string) string { return filepath.Join(s.log.directory, name) }

// Manifest implements partitions.CompactedStore.
func (s *compactedStore) Manifest() *compaction.Manifest {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.manifest
}

func (s *compactedStore) size() partitions.LogSize {
	s.mu.Lock()
	defer s.mu.Unlock()
	return partitions.LogSize{Bytes: s.bytes, Segments: len(s.manifest.Segments)}
}

// use switches readers to a manifest.
func (s *compactedStore) use(m *compaction.Manifest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, old := range s.manifest.Segments {
		if !m.Lists(old) {
			s.unlisted = append(s.unlisted, old)
			delete(s.indexes, old.ID)
		}
	}
	s.manifest, s.bytes = m, m.Bytes()+int64(len(m.AppendTo(nil)))
}

// Open implements compaction.Files. A listed segment that is missing is corrupt.
func (s *compactedStore) Open(segment compaction.Segment) (compaction.File, error) {
	f, err := os.Open(s.path(segment.Name()))
	switch {
	case err == nil:
		return device.PacedFile{File: f, Pacer: s.log.pacer}, nil
	case !errors.Is(err, os.ErrNotExist):
		return nil, err
	case s.Manifest().Lists(segment):
		return nil, partitions.AsDamage(fmt.Errorf("%s is missing: %w", segment.Name(), compaction.ErrCorrupt))
	}
	return nil, fmt.Errorf("%s: %w", segment.Name(), compaction.ErrReplaced)
}

// Install implements partitions.CompactedStore.
func (s *compactedStore) Install(from, to *compaction.Manifest) error {
	if err := s.checkInstall(from, to); err != nil {
		return fmt.Errorf("cannot install a manifest in %s: %w", s.log.directory, err)
	}
	path, b := s.path(format.ManifestName), to.AppendTo(nil)
	write := func() error { return fsys.MarkDiskFull(fsys.WriteNewFile(s.log.sys, path+fsys.NewSuffix, b)) }
	err := s.whileOpen(write)
	if errors.Is(err, partitions.ErrDiskFull) && to.Bytes() < from.Bytes() { // it frees more than it takes
		s.log.checkpoints.spare.Provide(int64(len(b))+fsys.TailBytes, 0)
		err = s.whileOpen(write)
	}
	if err == nil {
		err = s.switchManifest(path)
	}
	if err != nil {
		_ = s.whileOpen(func() error { return os.Remove(path + fsys.NewSuffix) }) // what stays is removed by the next opening
		return fmt.Errorf("cannot write the manifest in %s: %w", s.log.directory, err)
	}
	s.use(to)
	_ = s.Sweep() // what stays is removed by a later sweep or the next opening
	return nil
}

func (s *compactedStore) checkInstall(from, to *compaction.Manifest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.uncertain != nil {
		return s.uncertain
	}
	if from != s.manifest {
		return errors.New("the manifest was changed by another operation")
	}
	s.log.mu.Lock()
	required := s.log.requiredEnd
	s.log.mu.Unlock()
	if to.Through < required {
		return fmt.Errorf("the new manifest ends at offset %d, but must reach offset %d", to.Through, required)
	}
	for _, segment := range to.Segments {
		if from.Lists(segment) || slices.Contains(s.unlisted, segment) {
			continue
		}
		// A damaged log keeps the unlisted segments that were committed before it was opened.
		if info, err := os.Stat(s.path(segment.Name())); err != nil || info.Size() != segment.Size {
			return fmt.Errorf("compacted segment %s was not committed", segment.Name())
		}
	}
	return to.Check()
}

// switchManifest takes steps 3 and 4. It excludes the log's writer: the kernel reports a failed fsync
// of the directory only once, and the writer must not miss it.
func (s *compactedStore) switchManifest(path string) error {
	l := s.log
	l.writing.Lock()
	defer l.unlock()
	if err := l.writable(); err != nil && (l.closed || l.poison != nil) {
		return err
	}
	err := l.sys.SyncDirectory(l.directory)
	if err == nil {
		err = l.sys.Rename(path+fsys.NewSuffix, path)
	}
	if err == nil {
		err = l.sys.SyncDirectory(l.directory)
	}
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w: %w", partitions.ErrPoisoned, l.poisoned("manifest switch", err))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uncertain = err
	return err
}

// Sweep implements partitions.CompactedStore. A file that a power loss brings back is unlisted.
func (s *compactedStore) Sweep() error {
	s.mu.Lock()
	m, unlisted, uncertain := s.manifest, s.unlisted, s.uncertain
	s.mu.Unlock()
	if uncertain != nil {
		return uncertain
	}
	var err error
	for ; len(unlisted) > 0; unlisted = unlisted[1:] {
		if m.Lists(unlisted[0]) {
			continue
		}
		err = s.whileOpen(func() error { return s.log.sys.Remove(s.path(unlisted[0].Name())) })
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		} else if err != nil {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unlisted = append([]compaction.Segment(nil), unlisted...)
	return err
}

// readManifest reads the manifest at opening, and checks it against the base checkpoint and the
// sizes of the segments.
func (o *opening) readManifest() (*partitions.Damage, error) {
	o.manifest = noManifest
	if err := o.findRequiredEnd(); err != nil {
		return nil, err
	}
	damage := func(file, format string, args ...any) *partitions.Damage {
		return &partitions.Damage{Kind: partitions.DamageHole, File: file, Reason: fmt.Sprintf(format, args...)}
	}
	if slices.Contains(o.names, format.ManifestName) {
		b, err := os.ReadFile(filepath.Join(o.directory, format.ManifestName))
		if err != nil {
			return nil, err
		}
		m, err := compaction.ParseManifest(b)
		if errors.Is(err, compaction.ErrVersion) {
			return nil, partitions.AsDamage(err)
		}
		if err != nil {
			return damage(format.ManifestName, "cannot read the manifest of the compacted segments: %v", err), nil
		}
		o.manifest = m
	}
	if o.manifest.Through < o.requiredEnd {
		return damage(format.ManifestName, "the manifest of the compacted segments is missing or outdated: it ends at "+
			"offset %d, but must reach offset %d", o.manifest.Through, o.requiredEnd), nil
	}
	for i, segment := range o.manifest.Segments {
		_, listed := slices.BinarySearch(o.names, segment.Name())
		if listed && o.firstOpen && i < len(o.manifest.Segments)-fsys.CheckedFiles {
			continue // reads and the scrub find a wrong size
		}
		switch info, err := os.Stat(filepath.Join(o.directory, segment.Name())); {
		case errors.Is(err, os.ErrNotExist):
			return damage(segment.Name(), "compacted segment %s is missing", segment.Name()), nil
		case err != nil:
			return nil, err
		case info.Size() != segment.Size:
			return damage(segment.Name(), "compacted segment %s has %d bytes, expected %d",
				segment.Name(), info.Size(), segment.Size), nil
		}
	}
	return nil, nil
}

// removeUnlisted removes the compacted segments that an interrupted pass or switch has left.
func (o *opening) removeUnlisted() error {
	listed := make(map[string]bool, len(o.manifest.Segments))
	for _, segment := range o.manifest.Segments {
		listed[segment.Name()] = true
	}
	unlisted := slices.DeleteFunc(slices.Clone(o.names), func(name string) bool {
		return !strings.HasPrefix(name, compaction.SegmentPrefix) || listed[name]
	})
	if len(unlisted) == 0 {
		return nil
	}
	if err := o.sys.SyncDirectory(o.directory); err != nil { // an older manifest must not come back
		return err
	}
	for _, name := range unlisted {
		if err := o.sys.Remove(filepath.Join(o.directory, name)); err != nil {
			return err
		}
	}
	return nil
}
