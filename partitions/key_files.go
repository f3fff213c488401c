package partitions

import "troupe/partitions/compaction"

// KeyFiles holds the files of a Log's index by key, which package keyindex derives from its records. A file
// never changes once it is committed. All methods may be called concurrently, and while the log is written.
type KeyFiles interface {
	// List returns the committed files, by ascending number.
	List() []KeyFile
	// Open opens a committed file.
	Open(number uint64) (compaction.File, error)
	// Create starts a file, which does not survive a restart unless it is committed.
	Create(number uint64) (NewKeyFile, error)
	// Remove removes a committed file. A power loss may bring it back, until Sync.
	Remove(number uint64) error
	// Sync makes the removals durable. An error poisons the log.
	Sync() error
}

// KeyFile describes a committed file of KeyFiles.
type KeyFile struct {
	Number uint64 // never 0
	Bytes  int64
}

// NewKeyFile is a file of KeyFiles that is being written. It must be committed or discarded.
type NewKeyFile interface {
	Append(b []byte) error
	// Commit makes the content durable, and lists the file. A power loss may still remove it.
	Commit() error
	// Discard removes the file. It does nothing after a successful Commit.
	Discard()
}
