// Package objectstore reads and writes objects in an S3-compatible bucket.
//
// It hides minio-go from the rest of the program. Store, in store.go, is the whole interface, and
// Open returns one. Package s3test has an in-memory implementation, and starts a real server.
//
//   - Configuration follows the AWS CLI: settings.go, profile.go and credentials.go. No address
//     other than the endpoint or its proxy is contacted, unless Options.CloudRole is set.
//   - Every upload is one PUT with Content-MD5, so an interrupted upload leaves nothing behind.
//   - Every request fails when it makes no progress (transport.go), and is retried a bounded
//     number of times (bucket.go). A download resumes where it broke (download.go).
//   - Errors name the cause and the remedy, and contain no credentials (errors.go).
//   - A Prober also tests the bucket's checksums, and reads its configuration (probe.go).
package objectstore
