// Package testenv lets a test choose its size and its tier, and state why it does not run.
//
// The short tier, `make test`, passes -short and must finish within three minutes on two cores. The
// long tier, `make test-long`, runs every test at full size. `make race` runs tests of both tiers,
// at reduced sizes.
//
// Tests skip only through this package, so that CI can tell a missing tool, which is a failure there,
// from a test that another target runs or that the kernel does not support.
package testenv
