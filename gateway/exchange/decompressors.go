package exchange

import "troupe/partitions/batch"

// Decompressors is a pool for code that inspects batches. Its size bounds the memory that all
// connections use for decompression: each holds at most DecompressedBytes and a window while it
// works.
type Decompressors chan *batch.Decompressor

// plain walks batches without compression, which do not change it.
var plain batch.Decompressor

// NewDecompressors returns a pool of n decompressors.
func NewDecompressors(n int) Decompressors {
	d := make(Decompressors, n)
	for range n {
		d <- new(batch.Decompressor)
	}
	return d
}

// Admit validates a client's batch, and may modify it: see batch.Decompressor.
func (d Decompressors) Admit(b []byte, limits batch.Limits) (header batch.Header, err error) {
	if h, parsed := batch.ParseHeader(b); parsed == nil && h.Codec() == batch.None {
		return batch.Validate(b, limits)
	}
	d.With(func(one *batch.Decompressor) { header, err = one.Admit(b, limits) })
	return header, err
}

// Walk is batch.Decompressor.Walk. It waits for a decompressor only if the batch is compressed. visit must not block.
func (d Decompressors) Walk(b []byte, maxDecompressed, maxHeaders int, visit func(*batch.Record) bool) (err error) {
	if h, parsed := batch.ParseHeader(b); parsed == nil && h.Codec() == batch.None {
		return plain.Walk(b, maxDecompressed, maxHeaders, visit)
	}
	d.With(func(one *batch.Decompressor) { err = one.Walk(b, maxDecompressed, maxHeaders, visit) })
	return err
}

// With calls f with a decompressor, and blocks while all are in use. f must not block. In a
// simulation, where one goroutine does all the work, one is always free.
func (d Decompressors) With(f func(*batch.Decompressor)) {
	one := <-d
	defer func() { d <- one }()
	f(one)
}
