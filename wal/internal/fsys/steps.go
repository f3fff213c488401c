package fsys

import (
	"os"
	"path/filepath"

	"troupe/partitions/id"

	tidwall "github.com/tidwall/wal"
)

// Steps intercepts every storage operation of a data directory. The simulator uses it to count steps,
// fail them, and crash a broker in the middle of one. The files are still real.
type Steps interface {
	// Do performs the step by calling do, or returns an error instead. After an error, the step may
	// have been partly done.
	Do(s Step, do func() error) error
}

// Step is one storage operation. Creating a file is not a step of its own, because a write to the
// file or an fsync of its directory always follows. Neither is removing the unfinished files that a
// crash left.
type Step struct {
	Kind StepKind
	// Path is the file, or the directory if the step concerns all segments in it. For a rename it
	// is the old path.
	Path string
	// A write stores Bytes at At. A truncation ends the file at At.
	Bytes []byte
	At    int64
}

// StepKind is what a storage step does.
type StepKind int

// The kinds of steps.
const (
	StepWrite         StepKind = iota // to a file
	StepSync                          // of a file
	StepSyncDirectory                 // of the names in a directory
	StepSyncAll                       // of everything in the data directory; only with directory.Options.SyncAllFrom
	StepRename                        // of a file, or of a replica's directory
	StepRemove                        // of a file
	StepTruncate                      // of a file
	StepOpenTail                      // opens the segments in a directory for appending
	StepAppend                        // to the last segment; fsyncs full segments and starts new ones
	StepSyncTail                      // of the last segment
	StepCloseTail                     // makes the last segment durable; do must be called, or its descriptor stays open
	StepWriteback                     // of a file's dirty pages from At; makes nothing durable, and its error counts as a failed fsync
)

var stepNames = [...]string{"write", "sync", "sync directory", "sync all", "rename", "remove", "truncate", "open tail", "append", "sync tail", "close tail", "writeback"}

// String returns the kind's name.
func (k StepKind) String() string { return stepNames[k] }

type stepwise struct{ steps Steps }

// WithSteps returns the real system, with every operation passed through steps.
func WithSteps(steps Steps) System { return stepwise{steps} }

func (s stepwise) WriteAt(f *os.File, b []byte, at int64) error {
	return s.steps.Do(Step{Kind: StepWrite, Path: f.Name(), Bytes: b, At: at}, func() error { return Disk{}.WriteAt(f, b, at) })
}

func (s stepwise) SyncFile(f *os.File) error {
	return s.steps.Do(Step{Kind: StepSync, Path: f.Name()}, func() error { return Disk{}.SyncFile(f) })
}

func (s stepwise) SyncBytes(f *os.File) error { return s.SyncFile(f) }

func (s stepwise) WriteBack(f *os.File, at, _ int64) error {
	return s.steps.Do(Step{Kind: StepWriteback, Path: f.Name(), At: at}, func() error { return nil })
}

func (s stepwise) SyncDirectory(path string) error {
	return s.steps.Do(Step{Kind: StepSyncDirectory, Path: path}, func() error { return Disk{}.SyncDirectory(path) })
}

func (s stepwise) SyncAll(f *os.File) error {
	return s.steps.Do(Step{Kind: StepSyncAll, Path: filepath.Dir(f.Name())}, func() error { return nil })
}

func (s stepwise) Rename(from, to string) error {
	return s.steps.Do(Step{Kind: StepRename, Path: from}, func() error { return Disk{}.Rename(from, to) })
}

func (s stepwise) Remove(path string) error {
	return s.steps.Do(Step{Kind: StepRemove, Path: path}, func() error { return Disk{}.Remove(path) })
}

func (s stepwise) Truncate(f *os.File, size int64) error {
	return s.steps.Do(Step{Kind: StepTruncate, Path: f.Name(), At: size}, func() error { return Disk{}.Truncate(f, size) })
}

func (s stepwise) OpenTail(directory string, segmentBytes int, last id.Index) (Tail, error) {
	var opened Tail
	err := s.steps.Do(Step{Kind: StepOpenTail, Path: directory}, func() (err error) {
		opened, err = Disk{}.OpenTail(directory, segmentBytes, last)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &stepwiseTail{opened, directory, s.steps}, nil
}

type stepwiseTail struct {
	Tail
	directory string
	steps     Steps
}

func (t *stepwiseTail) WriteBatch(b *tidwall.Batch) error {
	return t.steps.Do(Step{Kind: StepAppend, Path: t.directory}, func() error { return t.Tail.WriteBatch(b) })
}

func (t *stepwiseTail) Sync() error {
	return t.steps.Do(Step{Kind: StepSyncTail, Path: t.directory}, t.Tail.Sync)
}

func (t *stepwiseTail) Close() error {
	return t.steps.Do(Step{Kind: StepCloseTail, Path: t.directory}, t.Tail.Close)
}
