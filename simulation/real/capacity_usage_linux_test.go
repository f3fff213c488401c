package real

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// usage is a reading of the counters of the machine's CPUs and of some volumes.
type usage struct {
	at         time.Duration
	busy, idle float64       // in ticks
	brokers    time.Duration // their CPU time
	volumes    []volumeResponse
}

// utilization is what was used between two readings.
type utilization struct {
	busy, brokers float64   // shares of all cores
	read, written []float64 // MB/s of each volume
}

func (c *benchCluster) usage(volumesOf []*broker) usage {
	text, err := os.ReadFile("/proc/stat")
	c.must(err)
	var user, nice, system, idle, ioWait, irq, softIRQ, stolen float64
	_, err = fmt.Sscan(string(text), new(string), &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &stolen)
	c.must(err)
	u := usage{
		at: c.chronicle.now(), busy: user + nice + system + irq + softIRQ + stolen, idle: idle + ioWait, brokers: c.cpuTime(),
	}
	for _, b := range volumesOf {
		status, err := b.volume.query("status")
		c.must(err)
		u.volumes = append(u.volumes, status)
	}
	return u
}

func (u usage) since(earlier usage) utilization {
	busy, seconds := u.busy-earlier.busy, (u.at - earlier.at).Seconds()
	used := utilization{
		busy:    busy / (busy + u.idle - earlier.idle),
		brokers: (u.brokers - earlier.brokers).Seconds() / seconds / float64(runtime.NumCPU()),
	}
	for i, v := range u.volumes {
		used.read = append(used.read, float64(v.ReadBytes-earlier.volumes[i].ReadBytes)/1e6/seconds)
		used.written = append(used.written, float64(v.WrittenBytes-earlier.volumes[i].WrittenBytes)/1e6/seconds)
	}
	return used
}

func (u utilization) String() string {
	return fmt.Sprintf("%d cores %.0f %% busy (brokers %.0f %%); volumes read %.1f and write %.1f MB/s",
		runtime.NumCPU(), 100*u.busy, 100*u.brokers, u.read, u.written)
}

// segmentFiles lists the segments of all logs of a running broker.
func segmentFiles(b *broker) []string {
	paths, _ := filepath.Glob(filepath.Join(b.data(), "replicas", "*", "0*"))
	return paths
}

// segmentBytes returns the size of a broker's segments.
func segmentBytes(b *broker) (sum int64) {
	for _, path := range segmentFiles(b) {
		if info, err := os.Stat(path); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

// evictFiles removes a broker's segments from the page cache.
func evictFiles(b *broker) error {
	for _, path := range segmentFiles(b) {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()); err != nil {
			return err
		}
	}
	return nil
}
