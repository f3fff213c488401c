package main

import (
	"fmt"
	"os"
	"testing"

	"troupe/simulation/testenv"
)

func TestFsckRepairsWhatTheBootCheckRejects(t *testing.T) {
	testenv.Need(t, "mkfs.ext4", "e2fsck", "debugfs")
	s := fileSystems["ext4"]
	image, err := s.newImage(16 << 20)
	must(t, err)
	defer image.Close()
	path := fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), image.Fd())
	for _, request := range []string{"mkdir d", "unlink d", "ssv state 2"} {
		must(t, runTool([]string{"debugfs", "-w", "-R", request}, path, 0))
	}
	if runTool(s.check, path, 1) == nil {
		t.Fatal("the check at boot accepts the damage")
	}
	must(t, s.fsck(path), runTool([]string{"e2fsck", "-f", "-n"}, path, 0))
}
