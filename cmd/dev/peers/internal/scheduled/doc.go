// Package scheduled measures how late scheduled records arrive, what millions of waiting ones cost, and
// how fast a burst drains, beside the message schedules of NATS JetStream.
// docs/internals/BENCHMARKS.md has the method.
package scheduled
