package capacity

import (
	"maps"
	"testing"
	"time"

	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

type disks = map[id.Node]planner.DiskSpace

func stateWith(a catalog.Assignment) *catalog.State {
	s := &catalog.State{}
	s.Topics = s.Topics.With(20, &catalog.Topic{ID: 20, Partitions: []catalog.Assignment{a}})
	return s
}

func TestReportsOlderThanTheCatalog(t *testing.T) {
	old, fresh := []partitions.Placed{{Replica: 1, Node: 1}}, []partitions.Placed{{Replica: 5, Node: 2}}
	p := id.Partition{Topic: 20}
	reports := Reports{
		1: {Measured: true, Free: 10, Replicas: []Replica{{ID: 1, Partition: p, Bytes: 90}}},
		2: {Measured: true, Free: 170, Replicas: []Replica{{ID: 5, Partition: p, Bytes: 30, Incoming: true}}},
		3: {},
	}
	for name, c := range map[string]struct {
		assignment             catalog.Assignment
		source, target, copied int64
	}{
		"moving":      {catalog.Assignment{Replicas: fresh, Leaving: old, Fresh: 5, Version: 1}, 10, 170, 30},
		"moved":       {catalog.Assignment{Replicas: fresh}, 100, 110, 0},
		"cancelled":   {catalog.Assignment{Replicas: old}, 10, 200, 0},
		"moved again": {catalog.Assignment{Replicas: []partitions.Placed{{Replica: 6, Node: 2}}}, 100, 110, 0},
	} {
		u := reports.Usage(stateWith(c.assignment))
		want := disks{1: {Total: 100, Free: c.source}, 2: {Total: 200, Free: c.target}}
		if !maps.Equal(u.Disks, want) || u.Copied[5] != c.copied || u.Partitions[p].Bytes != 90 {
			t.Errorf("%s: %+v, want disks %v", name, u, want)
		}
	}
}

func TestUnopenedReplicaHasTheSizeOfItsPeers(t *testing.T) {
	p := id.Partition{Topic: 20}
	u := Reports{
		1: {Measured: true, Free: 10, Replicas: []Replica{{ID: 1, Partition: p}}},
		2: {Replicas: []Replica{{ID: 2, Partition: p, Bytes: 90}}},
	}.Usage(stateWith(catalog.Assignment{Replicas: []partitions.Placed{{Replica: 1, Node: 1}, {Replica: 2, Node: 2}}}))
	if !maps.Equal(u.Disks, disks{1: {Total: 100, Free: 10}}) {
		t.Errorf("got %v", u.Disks)
	}
}

func TestSharedFileSystem(t *testing.T) {
	on := func(fileSystem uint64, bytes int64) *Report {
		return &Report{Measured: true, FileSystem: fileSystem, Free: 100, Replicas: []Replica{{Bytes: bytes}}}
	}
	got := Reports{1: on(7, 900), 2: on(7, 0), 3: on(8, 100), 4: on(0, 200), 5: on(0, 300)}.Disks()
	want := disks{
		1: {Total: 500, Free: 50}, 2: {Total: 500, Free: 50},
		3: {Total: 200, Free: 100}, 4: {Total: 300, Free: 100}, 5: {Total: 400, Free: 100},
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyLastingWritesCount(t *testing.T) {
	var s Sampler
	for second := range int64(600) {
		r := s.Report(time.Duration(second)*time.Second, []Sample{
			{ID: 1, Written: 1000 * second},
			{ID: 2, Written: min(max(second, 100), 150) << 30},
			{ID: 3, Written: 5000 * second, Bytes: 5000 * second, Incoming: true},
		})
		steady, burst, copied := r.Replicas[0].WriteRate, r.Replicas[1].WriteRate, r.Replicas[2].WriteRate
		if second >= 180 && steady != 1000 || burst != 0 || copied != 0 || second > 0 && (r.CopyRate+50)/100 != 50 {
			t.Fatalf("after %d s: %+v", second, r)
		}
	}
}

func TestWriteRateIgnoresRestartsAndCatchUps(t *testing.T) {
	reported := map[id.Replica]*Replica{1: {}, 2: {WriteRate: 10}, 3: {WriteRate: 900}}
	if got := writeRate([]partitions.Placed{{Replica: 1}, {Replica: 2}, {Replica: 3}}, reported); got != 10 {
		t.Errorf("got %d", got)
	}
}

func TestSecondsLeft(t *testing.T) {
	moves := []partitions.Move{{Bytes: 500}}
	plan := partitions.MovePlan{Moving: moves, Next: moves, Held: moves, Away: []id.Node{3}}
	reports := Reports{1: {CopyRate: 60}, 2: {CopyRate: 40}, 3: {CopyRate: 1000}}
	for writes, want := range map[int64]int64{0: 10, 50: 20, 100: 0} {
		u := &planner.Usage{Partitions: map[id.Partition]planner.PartitionUsage{{}: {WriteRate: writes}}}
		if got := reports.SecondsLeft(plan, u); got != want {
			t.Errorf("beside %d B/s of writes: %d s, want %d", writes, got, want)
		}
	}
}

func BenchmarkUsageOf50000Partitions(b *testing.B) {
	reports, topic := Reports{}, &catalog.Topic{ID: 20, Partitions: make([]catalog.Assignment, 50_000)}
	for r := range id.Replica(150_000) {
		node, a := id.Node(r%100), &topic.Partitions[r/3]
		if reports[node] == nil {
			reports[node] = &Report{Measured: true}
		}
		one := Replica{ID: r, Partition: id.Partition{Topic: 20, Number: int32(r / 3)}, Bytes: 1, WriteRate: 1}
		reports[node].Replicas = append(reports[node].Replicas, one)
		a.Replicas = append(a.Replicas, partitions.Placed{Replica: r, Node: node})
	}
	s := &catalog.State{}
	s.Topics = s.Topics.With(topic.ID, topic)
	for b.Loop() {
		reports.Usage(s)
	}
}
