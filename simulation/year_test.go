package simulation

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/simulation/internal/disk"
	"troupe/simulation/testenv"
)

// TestStateLevelsOffWithinAYear runs TROUPE_YEARS years, with the seeds from TROUPE_SEED on.
func TestStateLevelsOffWithinAYear(t *testing.T) {
	if os.Getenv("TROUPE_YEARS") == "" {
		testenv.Elsewhere(t, "years")
	}
	years, err := strconv.ParseUint(os.Getenv("TROUPE_YEARS"), 10, 64)
	if err != nil || years == 0 {
		t.Fatal("TROUPE_YEARS must be a positive number")
	}
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("TROUPE_SEED"), "1"), 10, 64)
	must(t, err)
	for seed := first; seed < first+years; seed++ {
		t.Run(fmt.Sprint("seed-", seed), func(sub *testing.T) {
			passed := false // stays so after a panic
			defer func() {
				if !passed {
					sub.Logf("to repeat: TROUPE_YEARS=1 TROUPE_SEED=%d go test -run '^%s$' ./simulation",
						seed, t.Name())
				}
			}()
			runYear(sub, seed)
			passed = !sub.Failed()
		})
	}
}

func runYear(t *testing.T, seed uint64) {
	c := newCalendar(t, seed)
	var samples []usage
	history := ioHistory{}
	for c.world.scheduler.Now() < 365*day {
		history.record(c, func() int {
			for n := range sampleDays {
				c.passDay(n == sampleDays-1)
			}
			samples = append(samples, c.usage())
			return samples[len(samples)-1].storedBytes()
		})
		if c.today%30 == 0 {
			t.Logf("day %d: %v", c.today, samples[len(samples)-1])
		}
	}
	for _, measure := range sortedKeys(history) {
		t.Logf("%s per stored byte, by quarter: %.4g", measure, quarterlyMeans(history[measure], 0, 1))
	}
	for _, problem := range append(growth(samples), history.growth()...) {
		t.Error(problem)
	}
	c.finish()
	t.Logf("faults: %v", c.injected)
	if len(c.injected) < len(dailyFaults) {
		t.Error("some kinds of faults never happened")
	}
}

// sampleDays is the time between two measurements.
const sampleDays = 3

// gauge names one measured value. Each is judged alone, so that a large one hides no small leak.
type gauge struct{ measure, of string }

// The measures.
const (
	memoryBytes     = "bytes in memory"
	taskCount       = "actors and timers"
	fileCount       = "files"
	diskBytes       = "bytes in files"
	checkpointBytes = "bytes in checkpoints"
	objectCount     = "objects"
	objectBytes     = "bytes in objects"
)

// usage has the memory of the broker that never restarts, the files of all brokers, and the
// objects.
type usage map[gauge]int

// String returns the total of each measure.
func (u usage) String() string {
	totals := map[string]int{}
	for g, n := range u {
		totals[g.measure] += n
	}
	var parts []string
	for _, measure := range sortedKeys(totals) {
		parts = append(parts, fmt.Sprint(totals[measure], " ", measure))
	}
	return strings.Join(parts, ", ")
}

func (c *calendar) usage() usage {
	u := usage{{taskCount, "actors"}: len(actorsOf(c.steady))}
	u[gauge{taskCount, "timers"}] = c.world.scheduler.Timers(c.steady.instance)
	for field, n := range memoryOf(c.steady) {
		u[gauge{memoryBytes, field}] = n
	}
	for _, part := range []string{
		"wal.Log", "journal.Journal", "actors.catalogActor", "actors.controller", "bucket.Controller", "catchup.Flow",
		"raft.raft", "groups.StateMachine",
	} {
		if u[gauge{memoryBytes, part}] == 0 {
			c.Fatalf("the measurement of memory does not reach %s", part)
		}
	}
	for _, b := range c.world.cluster.brokers {
		c.eachFile(b, func(path string, size int) {
			kind := c.kindOf(path)
			u[gauge{fileCount, kind}]++
			if strings.HasSuffix(kind, "/checkpoint") || strings.HasSuffix(kind, "/base") {
				u[gauge{checkpointBytes, kind}] += size
			} else {
				u[gauge{diskBytes, kind}] += max(size, fileLimits[filepath.Base(kind)])
			}
		})
	}
	for key, data := range c.world.store.objects {
		u[gauge{objectCount, filepath.Ext(key)}]++
		u[gauge{objectBytes, filepath.Ext(key)}] += len(data)
	}
	return u
}

// fileLimits has the sizes to which some files grow, over months, before their space is reused.
// They count with at least that size.
var fileLimits = map[string]int{"journal": journalBytes / 2, "index": 5 << 10}

// eachFile visits a broker's files, except for the spare file, whose size is fixed.
func (c *calendar) eachFile(b *Broker, visit func(path string, size int)) {
	if b.instance.Over() { // only the tracker has its files
		for path, size := range b.drive.Capture() {
			visit(path, size)
		}
		return
	}
	must(c.T, fs.WalkDir(os.DirFS(b.drive.Path()), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || path == "spare" {
			return err
		}
		info, err := e.Info()
		if err == nil {
			visit(path, int(info.Size()))
		}
		return err
	}))
}

// kindOf returns a file's path without numbers, and with the topic in place of a replica's
// directory.
func (c *calendar) kindOf(path string) string {
	directory, name := filepath.Split(path)
	if p, _, ok := disk.ParseReplicaDirectory(filepath.Base(directory)); ok {
		directory = "deleted topic/"
		if t := c.catalog().Topics.At(p.Topic); t != nil {
			directory = strings.TrimRight(string(t.Name), "-0123456789") + "/"
		}
	}
	name, _, _ = strings.Cut(name, "-")
	return directory + cmp.Or(strings.TrimLeft(name, "0123456789"), "segment")
}

func (c *calendar) catalog() *catalog.State { return c.steady.node.Router().Catalog() }

// dailyAllowance has the growth of the lists whose limits a year does not reach.
var dailyAllowance = map[gauge]int{
	// The last 100,000 deleted schemas, of which each day has one.
	{memoryBytes, "schemas.retiredIDs.entries"}:      16,
	{memoryBytes, "partitions.Checkpoint.Fold"}:      2 * 12,
	{checkpointBytes, "__troupe_schemas/base"}:       3 * 12,
	{checkpointBytes, "__troupe_schemas/checkpoint"}: 3 * 12,
	// A partition's last 1,024 deleted queues, of which each day has one.
	{memoryBytes, "queues.Table.Dropped"}:         8,
	{memoryBytes, "queues.Leader.dropped"}:        8,
	{memoryBytes, "partitions.Checkpoint.Queues"}: 2 * 2,
	{checkpointBytes, "plain/base"}:               3 * 2,
	{checkpointBytes, "plain/checkpoint"}:         3 * 2,
	// A partition's last 16 former members. Each month, a lost journal adds one to about 40 partitions.
	{memoryBytes, "partitions.peers.nonMembers"}: 40 * 16 / 30,
	// A partition's last 16 terms. Those that rarely change their leader add about two a day in all.
	{memoryBytes, "partitions.History.Terms"}: 2 * 16,
	// A replica's last 8 results of point reads. Elections add about one in two days in all.
	{memoryBytes, "partitions.pointReads.known"}: 24 / 2,
}

// growth describes the gauges that have not leveled off. The first quarter of the samples is for
// logs and caches to fill. A gauge grows if its median rises in both of the last two quarters, and
// it is always higher in the last quarter than it ever was in the second.
func growth(samples []usage) (problems []string) {
	all := usage{}
	for _, u := range samples {
		maps.Copy(all, u)
	}
	for g := range all {
		var low, median, high [4]int
		for q := range 4 {
			var values []int
			for i := q * len(samples) / 4; i < (q+1)*len(samples)/4; i++ {
				values = append(values, samples[i][g]-i*sampleDays*dailyAllowance[g])
			}
			slices.Sort(values)
			low[q], median[q], high[q] = values[0], values[len(values)/2], values[len(values)-1]
		}
		rise := min(median[2]-median[1], median[3]-median[2])
		if rise > g.noise() && low[3] > high[1] {
			problems = append(problems,
				fmt.Sprintf("%s keep growing: %s has the quarterly medians %v", g.measure, g.of, median))
		}
	}
	slices.Sort(problems)
	return problems
}

// noise returns the rise per quarter that a gauge may have. Encoded numbers get longer, for
// example.
func (g gauge) noise() int {
	if strings.HasPrefix(g.measure, "bytes") {
		return 256 // 3 bytes a day
	}
	return 0
}

func TestGrowthTellsLeaksFromCycles(t *testing.T) {
	var samples []usage
	for i := range 120 {
		samples = append(samples, usage{
			{diskBytes, "cycle"}: i % 25 * 1000, {diskBytes, "filling"}: min(i, 70) * 1000,
			{diskBytes, "leak"}: 1_000_000 + i%5*100 + i*24, {fileCount, "leak"}: i / 10,
		})
	}
	if got := growth(samples); len(got) != 2 || strings.Count(fmt.Sprint(got), "leak") != 2 {
		t.Errorf("got %q, want both leaks", got)
	}
}
