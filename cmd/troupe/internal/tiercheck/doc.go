// Package tiercheck tests the bucket of tiered storage from outside the brokers.
//
// Bucket (bucket.go) tries every request that a broker makes, and reads the bucket's configuration.
// A Verifier (verify.go) downloads a partition's objects, and compares them with the committed state.
// It only reads, and may run while the partition uploads and deletes.
package tiercheck
