package real

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Devices configures a run in which each broker has a real file system on an emulated device.
type Devices struct {
	Program    string // the path of cmd/dev/volume's binary
	FileSystem string // xfs or ext4
	Brokers    int    // 1 or 3
	// Cuts is the number of power cuts. Among three brokers, they hit all and one in turn.
	Cuts int
}

// maxCuts limits the power cuts of one cluster, because its devices are in memory.
const maxCuts = 10

// Split spreads the power cuts over runs. If FileSystem or Brokers is not set, the runs cover all
// its values. Six cuts reach every combination.
func (d Devices) Split() []Devices {
	var kinds, runs []Devices
	for _, size := range []int{brokers, 1, brokers} { // three brokers have two kinds of cut
		for _, name := range []string{"xfs", "ext4"} {
			if (d.Brokers == 0 || d.Brokers == size) && (d.FileSystem == "" || d.FileSystem == name) {
				kinds = append(kinds, Devices{Program: d.Program, FileSystem: name, Brokers: size})
			}
		}
	}
	newest := map[Devices]int{} // an index of runs for each kind
	for n := 0; n < d.Cuts && len(kinds) > 0; n++ {
		kind := kinds[n%len(kinds)]
		if i, ok := newest[kind]; !ok || runs[i].Cuts == maxCuts {
			newest[kind], runs = len(runs), append(runs, kind)
		}
		runs[newest[kind]].Cuts++
	}
	return runs
}

// Run is like the function Run, but its faults are power cuts and write errors. It ignores
// Config.Length. If this machine cannot provide the devices, the error is an *UnavailableError.
func (d Devices) Run(ctx context.Context, c Config) (*Report, error) {
	c.Loopback, c.Length = true, time.Duration(d.Cuts)*5*time.Second // an estimate that paces the clients
	// The values are large enough to fill segments, and for a backlog to bypass the commit journal.
	return c.run(ctx, c.withKafkaClients(shape{
		replayFlags: fmt.Sprintf("--power-cuts %d --file-system %s --nodes %d", d.Cuts, d.FileSystem, d.Brokers),
		places:      d.Brokers, partitions: 4, rate: 200, filling: 3000, compacted: true, devices: &d,
	}), (*run).injectDeviceFaults)
}

// DeviceReport is the part of a report that covers the devices.
type DeviceReport struct {
	FileSystem string
	Brokers    int
	Remounts   int // of file systems that write errors had shut down
	DeviceCounters
}

func (d *DeviceReport) print(line func(name, format string, arguments ...any), faults map[string]int) {
	line("faults", "%d x power cut of one broker, %d x of all three; %d x write errors on one broker, %d x on all three",
		faults[powerCut], faults[powerCut+onAll], faults[writeErrors], faults[writeErrors+onAll])
	line("devices", "%d x %s: %d writes, %d flushes; cuts lost %d unflushed blocks and kept %d; "+
		"%d writes failed, which shut down a file system %d times",
		d.Brokers, d.FileSystem, d.Writes, d.Flushes, d.LostBlocks, d.KeptBlocks, d.FailedWrites, d.Remounts)
}

// addVolume moves a broker that has not started yet to a new volume.
func (r *run) addVolume(b *broker) (err error) {
	if b.volume, err = startVolume(r.shape.devices, b.directory, r.random.Uint64(), r.shape.volumeFlags); err == nil {
		b.directory = b.volume.path
	}
	return err
}

// countDevices completes the report.
func (r *run) countDevices() {
	if r.report.Devices == nil {
		return
	}
	for _, b := range r.brokers {
		sum, c := r.report.Devices, b.volume.counters
		sum.Writes += c.Writes
		sum.Flushes += c.Flushes
		sum.FailedWrites += c.FailedWrites
		sum.LostBlocks += c.LostBlocks
		sum.KeptBlocks += c.KeptBlocks
	}
}

// keepVolumes copies the files of all volumes to the directory of a failed run.
func (r *run) keepVolumes() error {
	return concurrently(r.brokers, func(b *broker) error {
		if b.volume == nil || r.report.Violation == nil {
			return nil
		}
		b.kill()
		return errors.Join(b.volume.do("remount"), os.CopyFS(filepath.Join(r.directory, b.name+"-data"), os.DirFS(b.data())))
	})
}
