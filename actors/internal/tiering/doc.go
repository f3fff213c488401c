// Package tiering does the I/O of tiered storage for one partition. Package partitions decides what to
// upload, and package bucket whether this broker may.
//
// Start with runner.go. Any replica reads tiered records (read.go). A leader also changes the manifest
// (update.go), compares it with the bucket (sweep.go, adopt.go), deletes garbage (garbage.go) and serves
// operators (repair.go). pressure.go uploads early when a disk runs short.
package tiering
