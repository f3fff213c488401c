package wal

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/journal"
)

// BenchmarkCommit compares the ways to make commits durable. In each iteration every log commits
// one batch, all at the same time.
func BenchmarkCommit(b *testing.B) {
	ways := []struct {
		name    string
		options Options
	}{
		{"journal", Options{JournalRecordBytes: math.MaxInt}},
		{"fsync", Options{JournalRecordBytes: 1, SyncAllFrom: math.MaxInt}},
		{"syncfs", Options{JournalRecordBytes: 1}},
	}
	for _, logs := range []int{1, 6, 100} {
		for _, size := range []int{200, 16 << 10, 64 << 10, 256 << 10} {
			for _, way := range ways {
				if way.name != "syncfs" || logs >= 32 {
					b.Run(fmt.Sprintf("logs=%d/bytes=%d/%s", logs, size, way.name), func(b *testing.B) {
						benchmarkCommit(b, way.options, logs, size)
					})
				}
			}
		}
	}
}

func benchmarkCommit(b *testing.B, options Options, logs, size int) {
	options.Random = rand.New(rand.NewPCG(1, 2))
	d, err := openDirectory(b.TempDir(), options)
	must(b, err)
	var jobs, commits sync.WaitGroup
	d.SetFeatureLevel(JournalLevel)
	d.UseJournal(jobs.Go, func(err error) { b.Error(err) })
	done := func(err error) {
		if err != nil {
			b.Error(err)
		}
		commits.Done()
	}
	var all []func()
	for i := range logs {
		p, r := rigReplica(i)
		must(b, d.Create(p, r, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
		opened, err := d.Open(p, r)
		must(b, err)
		writes := []partitions.Write{{Entries: newStory().batches(1, size)}}
		all = append(all, func() {
			writes[0].Entries[0].Index = opened.(*Log).last + 1
			opened.(*Log).Commit(writes, done)
		})
		defer func() { must(b, opened.Close()) }()
	}
	b.Cleanup(func() { must(b, d.Close()) })
	round := func() {
		commits.Add(logs)
		for _, commit := range all {
			go commit()
		}
		commits.Wait()
	}
	round() // creates the journal
	jobs.Wait()
	before := processTime(b)
	for b.Loop() {
		round()
	}
	jobs.Wait()
	b.ReportMetric(float64((processTime(b)-before).Microseconds())/float64(b.N*logs), "cpu-µs/commit")
}

func processTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkReplay opens a directory whose journal has one record for each of 1,000 logs.
func BenchmarkReplay(b *testing.B) {
	const logs = 1000
	path, options := b.TempDir(), Options{Random: rand.New(rand.NewPCG(1, 2))}
	d, err := openDirectory(path, options)
	must(b, err)
	var jobs sync.WaitGroup
	each := func(do func(id.Partition, id.Replica) error) {
		for i := range logs {
			jobs.Go(func() {
				if err := do(rigReplica(i)); err != nil {
					b.Error(err)
				}
			})
		}
		jobs.Wait()
	}
	each(func(p id.Partition, r id.Replica) error {
		return d.Create(p, r, newInitial(), partitions.HardState{Term: 1, Commit: 1})
	})
	for b.Loop() {
		b.StopTimer()
		d.SetFeatureLevel(JournalLevel)
		d.UseJournal(jobs.Go, func(err error) { b.Error(err) })
		d.journal.Submit(journal.Commit{}, &JournalRecord{}, 0, nil) // is refused, and creates the journal
		jobs.Wait()
		each(func(p id.Partition, r id.Replica) error {
			l, err := d.Open(p, r)
			if err != nil {
				return err
			}
			s, done := &story{next: l.Recovered().Last + 1, term: 1}, make(chan error, 1)
			l.(*Log).Commit([]partitions.Write{{Entries: s.batches(1, 1000)}}, func(err error) { done <- err })
			return errors.Join(<-done, l.Discard())
		})
		must(b, d.lock.Close())
		b.StartTimer()
		d, err = openDirectory(path, options)
		must(b, err)
	}
	must(b, d.Close())
}
