package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"troupe/simulation/testenv"
)

func TestMain(m *testing.M) {
	if os.Args[0] == "volume" || os.Args[0] == mounterName {
		main()
		return
	}
	m.Run()
}

// testVolume is the command under test.
type testVolume struct {
	*exec.Cmd
	path      string
	requests  io.WriteCloser
	responses *json.Decoder
}

func start(t *testing.T, fileSystem string) *testVolume {
	testenv.Long(t)
	v := &testVolume{Cmd: &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{"volume", "-fs", fileSystem, "-gb", "1", "-volatile", t.TempDir()},
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}}
	responses, err := v.StdoutPipe()
	must(t, err)
	v.responses = json.NewDecoder(responses)
	v.requests, err = v.StdinPipe()
	must(t, err, v.Start())
	t.Cleanup(func() { v.requests.Close(); v.Wait() })
	var r response
	must(t, v.responses.Decode(&r))
	switch {
	case r.Unsupported:
		testenv.Unsupported(t, "%s", r.Error)
	case r.Missing:
		testenv.Missing(t, "%s", r.Error)
	case r.Error != "":
		t.Fatal(r.Error)
	}
	v.path = r.Path
	return v
}

func (v *testVolume) do(request string) error {
	var r response
	fmt.Fprintln(v.requests, request)
	if err := v.responses.Decode(&r); err != nil || r.Error != "" {
		return fmt.Errorf("%s: %v %s", request, err, r.Error)
	}
	return nil
}

// write overwrites the first block of a file.
func (v *testVolume) write(letter string, flags int) error {
	f, err := os.OpenFile(filepath.Join(v.path, "file"), os.O_WRONLY|os.O_CREATE|flags, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.Write(blocks(letter))
	return err
}

func TestFileSystemKeepsOnlySyncedData(t *testing.T) {
	for name := range fileSystems {
		t.Run(name, func(t *testing.T) {
			v := start(t, name)
			must(t, v.write("a", os.O_SYNC), v.do("writeback"), v.do("hold"), v.write("b", 0), v.do("cut 0"), v.do("remount"))
			if got, err := os.ReadFile(filepath.Join(v.path, "file")); !bytes.Equal(got, blocks("a")) {
				t.Errorf("read %.8q, %v", got, err)
			}
			must(t, v.do("fail 1000000"))
			if v.write("c", os.O_SYNC) == nil {
				t.Error("a write succeeded during write errors")
			}
			must(t, v.do("remount"), v.write("d", os.O_SYNC))
			for _, request := range []string{"", "cut", "cut 101", "fail -1", "unmount"} {
				if v.do(request) == nil {
					t.Errorf("%q was accepted", request)
				}
			}
		})
	}
}

// TestNothingIsLeft ends a volume that has dirty pages and a stalled device. The kernel detaches
// the loop device only after the mounter and its mounts are gone.
func TestNothingIsLeft(t *testing.T) {
	for how, end := range map[string]func(*testVolume) error{
		"end of input":   func(v *testVolume) error { return v.requests.Close() },
		"kill":           func(v *testVolume) error { return v.Process.Kill() },
		"terminate both": func(v *testVolume) error { return syscall.Kill(-v.Process.Pid, syscall.SIGTERM) },
	} {
		for name := range fileSystems {
			t.Run(how+"/"+name, func(t *testing.T) {
				v := start(t, name)
				var s unix.Stat_t
				must(t, unix.Stat(v.path, &s))
				// This file becomes unreadable at the detach, even if the loop device is used again.
				attached, err := os.Open(fmt.Sprintf("/sys/dev/block/%d:%d/loop/autoclear", unix.Major(s.Dev), unix.Minor(s.Dev)))
				must(t, err, v.write("a", 0), v.do("stall"), end(v))
				defer attached.Close()
				deadline := time.Now().Add(detachTimeout)
				for now := range time.Tick(10 * time.Millisecond) {
					if _, err := attached.ReadAt(make([]byte, 1), 0); err != nil {
						return
					} else if now.After(deadline) {
						t.Fatal("the loop device is still attached")
					}
				}
			})
		}
	}
}
