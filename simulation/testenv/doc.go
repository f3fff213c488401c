// Package testenv lets a test choose its size and its tier, and state why it does not run.
//
// Plain go test and make test run the short tier. The long tier, make test-long, runs every test at
// full size; see [Short]. Under the race detector, both tiers use reduced sizes.
//
// Tests skip only through this package, so that CI can tell a missing tool, which is a failure there,
// from a test that another target runs or that the kernel does not support.
package testenv
