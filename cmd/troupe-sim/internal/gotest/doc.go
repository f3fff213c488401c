// Package gotest builds and runs an application's Go tests with a deterministic runtime, for
// `troupe-sim test`.
//
// It copies a few files of the Go runtime to the user's cache directory, edits single lines in the
// copies (edits.go), and passes them to the go command as a build overlay (overlay.go). It never
// changes the toolchain. It then runs each test binary (run.go). Package simtest, inside that
// binary, loops over the seeds, checks replay, shrinks and reports. It takes its options from
// TROUPE_SIM_* environment variables.
package gotest
