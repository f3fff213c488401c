package compaction

import (
	"errors"
	"io"
)

// Errors about stored files.
var (
	// ErrCorrupt means that a segment or manifest does not match its checksums.
	ErrCorrupt = errors.New("compaction: corrupt data")
	// ErrVersion means that a segment or manifest has a format that this release does not support.
	ErrVersion = errors.New("compaction: unsupported format version")
	// ErrReplaced means that a segment is gone because a newer manifest does not list it.
	ErrReplaced = errors.New("compaction: the segment was replaced")
)

// Files are the compacted segments of one replica.
type Files interface {
	// Open opens a committed segment. It returns ErrReplaced if the file is missing and the current
	// manifest does not list it. An open file stays readable after it is replaced.
	Open(s Segment) (File, error)
	// Create creates an empty temporary file, which does not survive a restart.
	Create() (TempFile, error)
}

// File is an open segment.
type File interface {
	io.ReaderAt
	io.Closer
}

// TempFile is a file that is being written. It must be committed or discarded.
type TempFile interface {
	io.ReaderAt
	Append(b []byte) error
	// Commit makes the content durable, gives the file the segment's name, and closes it. It
	// replaces a file of that name. The name becomes durable when a manifest is installed.
	Commit(s Segment) error
	// Discard closes and removes the file. It does nothing after a successful Commit.
	Discard()
}
