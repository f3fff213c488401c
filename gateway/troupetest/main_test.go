package troupetest_test

import (
	"flag"
	"runtime"
	"strconv"
	"testing"

	"troupe/simulation/testenv"
)

// TestMain raises the default of -parallel, because the tests mostly wait for the brokers' timers.
func TestMain(m *testing.M) {
	if !testenv.Race {
		_ = flag.Set("test.parallel", strconv.Itoa(max(6, runtime.GOMAXPROCS(0))))
	}
	m.Run()
}
