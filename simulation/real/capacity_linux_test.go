package real

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

var (
	capacityBinary = flag.String("capacity", "", "run TestCapacity with this broker binary")
	capacityVolume = flag.String("volume", "", "the binary of cmd/dev/volume; TestCapacity keeps logs beside it")
)

// The required figures.
const (
	minGrowth        = 1.7 // the rate of six brokers, as a multiple of that of three
	minRebuildShare  = 0.6 // of the target's bandwidth
	maxLatencyFactor = 3   // p99 while replicas are copied, as a multiple of its earlier value
)

const (
	// rampUp is the start of a load, which is not measured. steadyTime is the measured part.
	rampUp, steadyTime = 3 * time.Second, 10 * time.Second
	// restTime is how long an even placement must last to count as final, and maxPause an uneven one.
	restTime, maxPause = 4 * time.Second, 20 * time.Second
	// busyCores is the share of the machine's CPU time from which the cores count as the limit.
	busyCores = 0.9
)

// TestCapacity measures growth and rebuilds on slow volumes. MEASUREMENTS.md describes its rows.
func TestCapacity(t *testing.T) {
	if *capacityBinary == "" {
		testenv.Elsewhere(t, "bench-capacity")
	}
	ran := false
	row := func(name string, measure func(*testing.T)) {
		t.Run(name, func(t *testing.T) { ran = true; measure(t) })
	}
	row("grow", measureGrowth)
	for _, size := range []backlog{{mbps: 30, bytes: 400e6}, {mbps: 200, bytes: 1600e6}} {
		row(fmt.Sprint("rebuild-", size.mbps), size.measureRebuild)
		row(fmt.Sprint("return-", size.mbps), size.measureReturn)
	}
	if !ran {
		t.Error("no row matches")
	}
}

// startOnVolumes starts three brokers and prepares spare ones, each on its own volume.
func startOnVolumes(t *testing.T, spare, mbps, gibibytes int) (*benchCluster, []*broker) {
	c := startShape(t, shape{
		places: brokers + spare, partitions: 24, kafka: true,
		program:     Config{Binary: *capacityBinary}.withKafka(),
		devices:     &Devices{Program: *capacityVolume, FileSystem: "xfs", Brokers: brokers},
		volumeFlags: []string{"-volatile=false", "-latency=1ms", fmt.Sprint("-mbps=", mbps), fmt.Sprint("-gb=", gibibytes)},
	}, false, filepath.Join(filepath.Dir(*capacityVolume), "capacity-logs"))
	spares, err := c.prepareBrokers()
	c.setMembers(c.brokers, spares) // so that their volumes are closed even if they never join
	c.must(err)
	c.must(c.until(c.ctx, settleTimeout, errNotHealthy, func(ctx context.Context, admin *client.Client) string {
		if cluster, err := admin.DescribeCluster(ctx); err != nil || cluster.NextLevel != 0 {
			return "the feature level has not risen"
		}
		return ""
	}))
	c.awaitRegistration()
	return c, spares
}

// awaitRegistration waits until the catalog has the Kafka listeners of all running brokers. They are
// ready before that.
func (c *benchCluster) awaitRegistration() {
	c.must(c.until(c.ctx, settleTimeout, errNotHealthy, func(ctx context.Context, admin *client.Client) string {
		cluster, err := admin.DescribeCluster(ctx)
		if err != nil {
			return err.Error()
		}
		registered := 0
		for _, n := range cluster.Nodes {
			if n.State == "active" && n.Kafka != "" && slices.Contains(c.nodes(), n.Node) {
				registered++
			}
		}
		if registered < len(c.brokers) {
			return "a broker is not registered"
		}
		return ""
	}))
}

// measureGrowth doubles a cluster in which only the oldest topic is written.
func measureGrowth(t *testing.T) {
	// A small volume has a small commit journal, which cannot defer much work past a measurement.
	c, spares := startOnVolumes(t, brokers, 10, 2)
	topics := []string{topicName, "second", "third", "fourth"}
	for _, name := range topics[1:] {
		c.operate("topic create --partitions 24 " + name)
	}
	load := c.newSequence(topicName, c.shape.partitions, 10_000)
	before := load.maxRate()

	stop := load.start(time.Duration(float64(len(load.padding)) / (before / 2) * float64(time.Second)))
	sleep(c.ctx, rampUp)
	steady := c.usage(c.brokers)
	sleep(c.ctx, steadyTime)
	t.Logf("at half of that: %v", c.usage(c.brokers).since(steady))
	start := c.usage(slices.Concat(c.brokers, spares))
	c.must(c.add(c.ctx, spares))
	end := c.awaitRest(topics)
	t.Logf("the moves took %.1f s: %v", (end.at - start.at).Seconds(), end.since(start))
	stop()
	load.checkLatency(steady.at, start.at, end.at)

	topic, err := c.admin.DescribeTopic(c.ctx, topicName)
	c.must(err)
	if excess := unevenTopic(topic, c.nodes()); excess != "" {
		t.Error(excess)
	}
	growth := load.maxRate() / before
	if t.Logf("the rate grew %.2f times", growth); growth < minGrowth {
		t.Errorf("it must grow %v times", minGrowth)
	}
	load.verify()
}

// awaitRest waits until the totals are even and nothing moves. It returns the usage at the last
// change.
func (c *benchCluster) awaitRest(topics []string) (changed usage) {
	for last, limit := "", c.chronicle.now()+balanceTimeout; ; sleep(c.ctx, time.Second/2) {
		placement, moving, uneven := c.placement(topics)
		switch now := c.chronicle.now(); {
		case now > limit:
			c.t.Errorf("replicas or leaders still move after %v: %s", balanceTimeout, moving)
			return changed
		case moving != "" || placement != last:
			last, changed = placement, c.usage(c.brokers)
		case uneven == "" && now > changed.at+restTime:
			return changed
		case now > changed.at+maxPause:
			c.t.Errorf("nothing has moved for %v, although %s", maxPause, uneven)
			return changed
		}
	}
}

// placement describes where the topics' replicas and leaders are, a move in progress, and a reason
// for further moves.
func (c *benchCluster) placement(topics []string) (placement, moving, uneven string) {
	for _, name := range topics {
		topic, err := c.admin.DescribeTopic(c.ctx, name)
		if err != nil {
			return "", err.Error(), ""
		}
		for _, p := range topic.Partitions {
			if !p.Settled {
				return "", fmt.Sprintf("%s/%d moves to %v, and has %+v", name, p.Partition, p.Replicas, p.Members), ""
			}
			if p.Leader != p.Replicas[0] {
				uneven = fmt.Sprintf("%s/%d is not led by its preferred leader", name, p.Partition)
			}
			placement += fmt.Sprint(p.Leader, p.Replicas)
		}
	}
	cluster, err := c.admin.DescribeCluster(c.ctx)
	if err != nil {
		return "", err.Error(), ""
	}
	return placement, "", cmp.Or(unevenTotals(sharesOf(cluster, c.nodes())), uneven)
}

// backlog is what a broker has to copy, and the bandwidth of all volumes.
type backlog struct {
	mbps  int
	bytes int64
}

// measureRebuild replaces a lost broker with an empty one.
func (l backlog) measureRebuild(t *testing.T) {
	c, spares := startOnVolumes(t, 1, l.mbps, 4)
	away := c.pick(false)
	share, used := l.measure(c, away, spares[0], func() {
		c.must(c.add(c.ctx, spares))
		c.awaitRegistration()
		c.operate("cluster decommission --wait=false " + away.node.String())
	})
	switch {
	case share >= minRebuildShare:
	case used.busy >= busyCores:
		t.Log("the cores are the limit")
	default:
		t.Errorf("the rebuild must reach %v %% of the bandwidth", 100*minRebuildShare)
	}
}

// measureReturn restarts a broker that has missed the backlog.
func (l backlog) measureReturn(t *testing.T) {
	c, _ := startOnVolumes(t, 0, l.mbps, 4)
	away := c.pick(false)
	l.measure(c, away, away, func() { c.must(c.add(c.ctx, []*broker{away})) })
}

// measure writes the backlog while a broker is away, calls begin, and waits until the target has
// copied it. It returns the copy's share of the bandwidth, and what was used meanwhile.
func (l backlog) measure(c *benchCluster, away, target *broker, begin func()) (float64, utilization) {
	c.operate("topic create --partitions 6 other")
	c.must(away.stop())
	c.setMembers(slices.DeleteFunc(slices.Clone(c.brokers), func(b *broker) bool { return b == away }), []*broker{away})
	c.newSequence(topicName, c.shape.partitions, 100_000).fill(l.bytes)
	c.must(concurrently(c.brokers, evictFiles))

	other := c.newSequence("other", 6, 1000)
	stop := other.start(5 * time.Millisecond)
	sleep(c.ctx, rampUp+latencyWindow)
	begun := c.chronicle.now()
	begin()
	// The rate omits the fixed time before the copy starts, which a real backlog would dwarf.
	var stored int64
	reach := func(bytes int64) usage {
		if c.await(begun, balanceTimeout, func() bool { stored = segmentBytes(target); return stored >= bytes }) == never {
			c.t.Fatalf("%s has %d of %d bytes after %v", target.name, stored, l.bytes, balanceTimeout)
		}
		return c.usage(c.brokers)
	}
	start := reach(l.bytes / 100)
	first := stored
	end := reach(l.bytes)
	used := end.since(start)
	// Bytes that are only in the page cache do not count.
	rate := min(float64(stored-first)/1e6/(end.at-start.at).Seconds(), used.written[slices.Index(c.brokers, target)])
	c.must(c.awaitHealthy(c.ctx))
	c.t.Logf("copied from %.1f to %.1f s, healthy at %.1f s: %.1f MB/s, %.0f %% of the bandwidth; %v",
		(start.at - begun).Seconds(), (end.at - begun).Seconds(), (c.chronicle.now() - begun).Seconds(),
		rate, 100*rate/float64(l.mbps), used)
	stop()
	other.checkLatency(begun-latencyWindow, begun, end.at)
	other.verify()
	return rate / float64(l.mbps), used
}
