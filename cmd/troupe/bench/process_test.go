package bench

import (
	"os"
	"runtime"
	"testing"
)

// TestLookAt reads what this process takes, and nothing of one that there is not.
func TestLookAt(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has /proc")
	}
	p, ok := LookAt(os.Getpid())
	for ok && p.Seconds == 0 { // a hundredth of a second passes
		p, ok = LookAt(os.Getpid())
	}
	if !ok || p.Bytes < 1<<20 || p.Files < 3 {
		t.Errorf("%+v, %v", p, ok)
	}
	if p, ok := LookAt(-1); ok {
		t.Errorf("no process takes %+v", p)
	}
}
