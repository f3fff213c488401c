// Package tier forwards to package testenv.
//
// Deprecated: Use troupe/simulation/testenv.
package tier

import (
	"testing"

	"troupe/simulation/testenv"
)

// Race is [testenv.Race].
const Race = testenv.Race

// Long calls [testenv.Long].
func Long(t testing.TB) { t.Helper(); testenv.Long(t) }

// Reduced calls [testenv.Reduced].
func Reduced() bool { return testenv.Reduced() }
