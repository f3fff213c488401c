// Package seaweed runs SeaweedFS, a real S3 server, as a child process on loopback.
//
// A Server can be killed, paused, and started again with the same ports and data. Its own small
// client lists objects, so a check of the bucket shares no code with the broker. The
// package needs only the standard library, because other modules import it too.
package seaweed
