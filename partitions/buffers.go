package partitions

// Buffer is reusable memory for the data of one entry. It counts references, from any goroutine,
// and is reused after the last Release. If a Release is missing, it is left to the garbage
// collector.
type Buffer interface {
	Lease
	// Bytes returns the memory.
	Bytes() []byte
	// Retain adds a reference. The caller must hold one.
	Retain()
}

// Lease is the reusable memory that some batches were read into. Releasing it is optional.
type Lease interface {
	// Release returns the memory for use by later reads. The batches must not be used afterwards.
	Release()
}
