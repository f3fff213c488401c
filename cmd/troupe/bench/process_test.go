package bench

import (
	"os"
	"runtime"
	"testing"

	"troupe/simulation/testenv"
)

// TestLookAt reads the resource usage of this process, and of one that does not exist.
func TestLookAt(t *testing.T) {
	if runtime.GOOS != "linux" {
		testenv.Unsupported(t, "only Linux has /proc")
	}
	p, ok := LookAt(os.Getpid())
	for ok && p.Seconds == 0 { // until it has used a hundredth of a second
		p, ok = LookAt(os.Getpid())
	}
	if !ok || p.Bytes < 1<<20 || p.Files < 3 {
		t.Errorf("%+v, %v", p, ok)
	}
	if p, ok := LookAt(-1); ok {
		t.Errorf("no process takes %+v", p)
	}
}
