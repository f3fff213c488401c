package bench

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Environment describes the machine of a measurement. Fields that the system does not report are
// empty.
type Environment struct {
	CPU         string `json:"cpu"`
	Cores       int    `json:"cores"` // available to this process
	Kernel      string `json:"kernel"`
	OS          string `json:"os"`
	Go          string `json:"go"`
	MemoryBytes int64  `json:"memory_bytes"`
	// FilesystemOf is the directory that Filesystem describes: the broker's data, if it is local.
	FilesystemOf string  `json:"filesystem_of,omitempty"`
	Filesystem   string  `json:"filesystem,omitempty"`
	Fsync        *Probe  `json:"fsync,omitempty"`
	LoadAverage  float64 `json:"load_average_1m"` // before the run, so it shows other programs
}

// Probe is the measured latency of appending to a file and calling fsync. Each write is the size of
// one 100-byte record with its batch and frame. The file grows as a log does. Overwriting would be
// a third faster, because it changes no file metadata.
type Probe struct {
	Directory string  `json:"directory"`
	Writes    int     `json:"writes"`
	MedianMS  float64 `json:"median_ms"`
	P99MS     float64 `json:"p99_ms"`
}

// Observe describes this machine. data is the broker's data directory, or empty.
func Observe(data string) Environment {
	e := Environment{Cores: runtime.GOMAXPROCS(0), OS: runtime.GOOS + "/" + runtime.GOARCH, Go: runtime.Version()}
	e.CPU = field("/proc/cpuinfo", "model name")
	e.Kernel = strings.TrimSpace(string(readSome("/proc/sys/kernel/osrelease")))
	var kilobytes int64
	if _, err := fmt.Sscan(field("/proc/meminfo", "MemTotal"), &kilobytes); err == nil {
		e.MemoryBytes = kilobytes << 10
	}
	_, _ = fmt.Sscan(string(readSome("/proc/loadavg")), &e.LoadAverage) // stays 0 without /proc
	if data != "" {
		if path, err := filepath.Abs(data); err == nil {
			e.FilesystemOf, e.Filesystem = data, filesystem(string(readSome("/proc/mounts")), path)
		}
	}
	return e
}

// readSome returns the contents of a small file, or nil if it cannot be read.
func readSome(name string) []byte {
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 1<<20))
	return text
}

// field returns the value of a "name : value" line in a file.
func field(file, name string) string {
	lines := bufio.NewScanner(bytes.NewReader(readSome(file)))
	for lines.Scan() {
		if key, value, ok := strings.Cut(lines.Text(), ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// filesystem returns the type of the file system that holds path. mounts is in the format of
// /proc/mounts (fstab(5)). The longest matching mount point wins, and the last of equal ones, which
// hides the others.
func filesystem(mounts, path string) string {
	best, kind := -1, ""
	for line := range strings.Lines(mounts) {
		words := strings.Fields(line)
		if len(words) < 3 {
			continue
		}
		point := strings.ReplaceAll(words[1], `\040`, " ")
		inside := path == point || strings.HasPrefix(path, strings.TrimSuffix(point, "/")+"/")
		if inside && len(point) >= best {
			best, kind = len(point), words[2]
		}
	}
	return kind
}

// The probe writes enough for a steady median, and stops early on a slow disk.
const (
	probeWrites = 1000
	probeTime   = 3 * time.Second
	probeBytes  = 256
)

// ProbeFsync measures fsync latency in a directory.
func ProbeFsync(directory string) (*Probe, error) { return probeFsync(directory, probeWrites) }

// ProbeFsync measures fsync latency in a directory. It writes at most as often as the load has
// records, to keep small runs short.
func (l *Load) ProbeFsync(directory string) (*Probe, error) {
	if l.Records > 0 {
		return probeFsync(directory, int(min(l.Records, probeWrites)))
	}
	return ProbeFsync(directory)
}

func probeFsync(directory string, writes int) (*Probe, error) {
	f, err := os.CreateTemp(directory, "fsync-probe-*")
	if err != nil {
		return nil, fmt.Errorf("cannot measure fsync latency: %w", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	block := make([]byte, probeBytes)
	var took []time.Duration
	for began := time.Now(); len(took) < writes && (len(took) == 0 || time.Since(began) < probeTime); {
		start := time.Now()
		if _, err := f.Write(block); err != nil {
			return nil, fmt.Errorf("cannot measure fsync latency: %w", err)
		}
		if err := f.Sync(); err != nil {
			return nil, fmt.Errorf("cannot measure fsync latency: %w", err)
		}
		took = append(took, time.Since(start))
	}
	slices.Sort(took)
	at := func(q float64) float64 {
		return float64(took[int(q*float64(len(took)-1))]) / float64(time.Millisecond)
	}
	return &Probe{Directory: filepath.Dir(f.Name()), Writes: len(took), MedianMS: at(0.5), P99MS: at(0.99)}, nil
}
