// Package s3test provides object stores for tests.
//
// Start runs a real S3 server on loopback: SeaweedFS or, with S3TEST_SERVER=minio, MinIO. Memory
// returns an in-memory store with hooks for faults. The conformance test of package objectstore
// checks that all behave alike.
package s3test
