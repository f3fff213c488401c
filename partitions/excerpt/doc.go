// Package excerpt cuts batches down to the records that a queue's worker has acquired.
//
// Workers take a batch a few records at a time, so a Cache keeps recent batches decompressed and
// indexed. An excerpt then costs only a copy of its records. It is an uncompressed batch without a
// producer, whose records keep their offsets and timestamps.
package excerpt
