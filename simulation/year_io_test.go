package simulation

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"troupe/simulation/internal/disk"
	"troupe/simulation/testenv"
)

// The measures of I/O.
const (
	readBytes    = "bytes read"
	writtenBytes = "bytes written"
	syncCount    = "fsyncs"
)

// ioCounts has the file I/O of all brokers, by measure.
type ioCounts map[string]int

// ioSoFar takes the bytes from the kernel, so that it misses no code path. The process must run no
// other test meanwhile.
func (c *calendar) ioSoFar() ioCounts {
	var read, written int
	b, _ := os.ReadFile("/proc/self/io") // after an error there is nothing to parse
	if _, err := fmt.Sscanf(string(b), "rchar: %d\nwchar: %d", &read, &written); err != nil {
		testenv.Unsupported(c, "the kernel does not count the I/O of a process: %v", err)
	}
	syncs := c.world.marks[MarkRoll] // tidwall/wal syncs each full segment
	for _, b := range c.world.cluster.brokers {
		syncs += b.drive.Syncs()
	}
	ownRead, ownWritten := disk.OwnIO()
	return ioCounts{readBytes: read - ownRead, writtenBytes: written - ownWritten, syncCount: syncs}
}

// ioHistory has a series for each measure: the I/O of each period, per byte that was then stored.
type ioHistory map[string][]float64

// record runs a period, which returns the stored bytes at its end.
func (h ioHistory) record(c *calendar, period func() (stored int)) {
	before := c.ioSoFar()
	stored := period()
	for measure, n := range c.ioSoFar() {
		h[measure] = append(h[measure], float64(n-before[measure])/float64(stored))
	}
}

// storedBytes returns the size of all segments and objects.
func (u usage) storedBytes() (bytes int) {
	for g, n := range u {
		if g.measure == objectBytes || g.measure == diskBytes && strings.HasSuffix(g.of, "/segment") {
			bytes += n
		}
	}
	return bytes
}

// quarterlyMeans averages every step-th value from first on.
func quarterlyMeans(all []float64, first, step int) (means [4]float64) {
	var counts [4]float64
	for i := first; i < len(all); i += step {
		q := 4 * i / len(all)
		counts[q]++
		means[q] += (all[i] - means[q]) / counts[q]
	}
	return means
}

const (
	// ioNoise is the factor by which I/O may rise from one quarter to the next.
	ioNoise = 1.1
	// minRisingFaults rules out chance: the reads on a full disk vary fiftyfold with its timing. A cost
	// of starts shows with five kinds of faults, and one of ordinary work with more.
	minRisingFaults = 3
)

// growth describes the measures that rise in both of the last two quarters. Each period has one fault,
// which decides most of its I/O, so only periods with the same kind are compared.
func (h ioHistory) growth() (problems []string) {
	for _, measure := range sortedKeys(h) {
		var rising [][4]float64
		for kind := range dailyFaults {
			if m := quarterlyMeans(h[measure], kind, len(dailyFaults)); m[2] > ioNoise*m[1] && m[3] > ioNoise*m[2] {
				rising = append(rising, m)
			}
		}
		if len(rising) >= minRisingFaults {
			problems = append(problems,
				fmt.Sprintf("%s per stored byte keep growing, with the quarterly means %.4g", measure, rising))
		}
	}
	return problems
}

// A broker rewrites and rereads a file either equally often in each period, or more often with age.
func TestGrowingIOIsFound(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	c := newCalendar(t, 1)
	c.passDay(false)
	disk, stored := c.steady.drive.Logs().(*disk.RealDisk), c.usage().storedBytes()
	for rise, want := range []int{0, 3} {
		history := ioHistory{}
		for age := range 4 * len(dailyFaults) {
			history.record(c, func() int {
				for range 1 + rise*age {
					must(t, disk.SetMarker("test", strings.Repeat("x", 10_000)))
					_, _, err := disk.Marker("test")
					must(t, err)
				}
				for range age / len(dailyFaults) {
					c.steady.drive.Capture() // the simulator's own reads do not count
				}
				return stored
			})
		}
		if got := history.growth(); len(got) != want {
			t.Errorf("rise %d: got %q, want %d problems", rise, got, want)
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
