// Package scrub verifies old segments in the background, so that damage is found while other replicas can
// still repair it.
//
// One actor per broker (scrubber.go) visits the partitions in order, at a rate that pace.go derives from
// their size. Each partition serves its requests (segment.go). findings.go checks earlier damage again
// after a restart.
package scrub
