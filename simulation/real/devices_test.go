package real

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

func TestSplitCoversEveryCombination(t *testing.T) {
	for d, want := range map[Devices]string{
		{Cuts: 1}:                     "3 xfs 1",
		{Cuts: 6}:                     "3 xfs 2, 3 ext4 2, 1 xfs 1, 1 ext4 1",
		{Cuts: 50}:                    "3 xfs 10, 3 ext4 10, 1 xfs 8, 1 ext4 8, 3 xfs 7, 3 ext4 7",
		{Cuts: 3, FileSystem: "ext4"}: "3 ext4 2, 1 ext4 1",
		{Cuts: maxCuts, FileSystem: "xfs", Brokers: 3}: "3 xfs 10",
	} {
		var runs []string
		for _, r := range d.Split() {
			runs = append(runs, fmt.Sprintf("%d %s %d", r.Brokers, r.FileSystem, r.Cuts))
		}
		if got := strings.Join(runs, ", "); got != want {
			t.Errorf("%+v: got %s, want %s", d, got, want)
		}
	}
}

// volumeBinary builds cmd/dev/volume beside the broker's binary.
func volumeBinary(t *testing.T) string {
	testenv.Long(t)
	path := filepath.Join(filepath.Dir(brokerBinary(t)), "volume")
	if output, err := exec.Command("go", "build", "-C", "../../cmd/dev/volume", "-o", path).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return path
}

// failedRun returns the report of a run on devices that must find a violation.
func failedRun(t *testing.T, d Devices, action func(*run, context.Context)) *Report {
	c := Config{Seed: 1, Binary: brokerBinary(t), Loopback: true}
	r, err := c.run(t.Context(), shape{partitions: 2, rate: 100, filling: 100, devices: &d}, action)
	if u, ok := errors.AsType[*UnavailableError](err); ok && u.Missing {
		testenv.Missing(t, "%v", u)
	} else if ok {
		testenv.Unsupported(t, "%v", u)
	} else if err != nil {
		t.Fatal(err)
	}
	if r.Violation == nil {
		t.Fatalf("the run passed: %+v", r)
	}
	kept, _, _ := strings.Cut(r.Kept, " (incomplete")
	t.Cleanup(func() { os.RemoveAll(kept) })
	t.Log(r.Violation)
	return r
}

// TestPowerCutsFailWithoutFsync makes the devices ignore flushes for a while before a cut. The
// brokers restart from a consistent state, so only the clients' history shows the loss.
func TestPowerCutsFailWithoutFsync(t *testing.T) {
	binary := volumeBinary(t)
	cut := func(r *run, ctx context.Context, victims []*broker) error {
		return errors.Join(requestAll(victims, "noflush"), r.awaitProgress(ctx), r.cutKeeping(ctx, victims, 0))
	}
	for name, size := range map[string]int{"xfs": 1, "ext4": brokers} {
		t.Run(name, func(t *testing.T) {
			r := failedRun(t, Devices{Program: binary, FileSystem: name, Brokers: size}, func(r *run, ctx context.Context) {
				r.injectDeviceFault(ctx, powerCut, cut, r.brokers)
			})
			if len(r.Faults) == 0 || r.Devices.LostBlocks == 0 {
				t.Errorf("the run failed before the end of its power cut: %+v", r.Devices)
			}
		})
	}
}

func TestPowerCutWithoutEffectFails(t *testing.T) {
	ignoresCuts := filepath.Join(t.TempDir(), "volume")
	script := fmt.Sprintf("#!/bin/sh\nsed -u 's/^cut.*/ok/' | '%s' \"$@\"\n", volumeBinary(t))
	if err := os.WriteFile(ignoresCuts, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	r := failedRun(t, Devices{Program: ignoresCuts, FileSystem: "ext4", Brokers: 1, Cuts: 1}, (*run).injectDeviceFaults)
	if r.Violation.Invariant != "not-injected" {
		t.Error("want the violation not-injected")
	}
	if _, err := os.Stat(filepath.Join(r.Kept, "broker-1-data", "identity")); err != nil {
		t.Errorf("the data was not kept: %v", err)
	}
}
