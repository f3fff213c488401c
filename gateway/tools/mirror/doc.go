// Package mirror stores and reads the progress of `troupe migrate` in the target cluster.
//
// The migration keeps no local state. `migrate run` commits each partition's [Progress] to the
// consumer group [ProgressGroup], and `migrate cutover` commits the final offsets to
// [CutoverGroup]. Each group has one writer per topic, so neither overwrites the other. The CLI and
// the console read the progress as a [Status] per topic.
package mirror
