package env

import (
	"io"

	"troupe/partitions/tier"
)

// Store is the object store of tiered storage. bucket is the URL in the cluster's settings, and keys
// are relative to it.
//
// No method blocks. Each calls done exactly once, in bounded time, on any goroutine, and never before
// it returns. A Put or Delete that failed may still take effect, even much later. A Store is called
// from any goroutine.
type Store interface {
	// Put stores an object. Success means that the store has durably stored exactly these bytes. data
	// is not used after done.
	Put(bucket, key string, data []byte, done func(error))
	// Get calls read with a stream of length bytes of an object, from offset on, and then done with the
	// result. read is called at most once, on any goroutine, and may block only on the stream. The stream
	// ends early if the object is too short. If there is no such object, the error matches fs.ErrNotExist.
	Get(bucket, key string, offset, length int64, read func(io.Reader) error, done func(error))
	// List returns the objects whose keys start with prefix, sorted by key.
	List(bucket, prefix string, done func([]tier.Object, error))
	// Delete removes an object. It is not an error if there is none.
	Delete(bucket, key string, done func(error))
}
