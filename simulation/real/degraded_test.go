package real

import (
	"context"
	"errors"
	"flag"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

var (
	benchBinaries = flag.String("degraded", "", "run TestDegraded with the programs in this directory")
	benchLength   = flag.Duration("length", time.Minute, "duration of each fault or load of TestDegraded")
)

const (
	// warmUp outlasts the clients' start and the time in which a new broker is not judged. Its second
	// half gives the latency before a fault.
	warmUp = 20 * time.Second
	// The required figures.
	maxRecovery = 30 * time.Second
	maxFailover = 5 * time.Second
)

func currentBinary() string { return filepath.Join(*benchBinaries, "troupe") }

// TestDegraded measures clusters with slow brokers. MEASUREMENTS.md describes its rows.
func TestDegraded(t *testing.T) {
	if *benchBinaries == "" {
		testenv.Elsewhere(t, "bench-degraded")
	}
	const ms = time.Millisecond
	ran := false
	row := func(name string, measure func(*testing.T)) {
		t.Run(name, func(t *testing.T) { ran = true; measure(t) })
	}
	for _, fault := range []struct {
		name string
		degradation
	}{
		{"disk", slowDisk}, {"link150", slowLinks(150 * ms)}, {"link300", slowLinks(300 * ms)},
		{"cpu100", slowCPU(5*ms, 100*ms)}, {"cpu300", slowCPU(30*ms, 300*ms)},
	} {
		row("slow-"+fault.name, func(t *testing.T) { measureRecovery(t, fault.degradation, false) })
		row("catalog-"+fault.name, func(t *testing.T) { measureRecovery(t, fault.degradation, true) })
		row("kill-"+fault.name, func(t *testing.T) { measureFailover(t, fault.degradation) })
	}
	row("kill-operator", func(t *testing.T) { measureFailover(t, operatorDemotion) })
	row("return", measureReturn)
	row("even-overload", func(t *testing.T) { countDemotions(t, noFault, overload, false) })
	row("even-disks", func(t *testing.T) { countDemotions(t, slowDisk, lightLoad, false) })
	row("even-disks-overload", func(t *testing.T) { countDemotions(t, slowDisk, diskOverload, false) })
	row("even-links", func(t *testing.T) { countDemotions(t, slowLinks(70*ms), lightLoad, false) })
	row("even-restarts", func(t *testing.T) { countDemotions(t, noFault, lightLoad, true) })
	row("baseline-failover", compareFailover)
	row("baseline-idle", compareIdleCPU)
	if !ran {
		t.Error("no row matches")
	}
}

// warmCluster returns a cluster that has been under a light load for warmUp.
func warmCluster(t *testing.T, d degradation) *benchCluster {
	c := startCluster(t, d, currentBinary())
	c.produce(lightLoad)
	sleep(c.ctx, warmUp)
	return c
}

// awaitHandover waits until a broker leads nothing, and returns the time since its fault.
func (c *benchCluster) awaitHandover(b *broker, since time.Duration) time.Duration {
	took := c.await(since, maxRecovery, func() bool { return c.leaders(b) == 0 })
	if took == never {
		c.t.Errorf("%s still leads %d partitions after %v", b.name, c.leaders(b), maxRecovery)
	}
	return took
}

// measureRecovery measures latency around a lasting fault of one broker.
func measureRecovery(t *testing.T, d degradation, leadsCatalog bool) {
	c := warmCluster(t, d)
	victim, terms := c.pick(leadsCatalog), c.terms()
	start := c.chronicle.now()
	defer d.inject(c, victim)()
	demoted := c.await(start, maxRecovery, func() bool { return len(c.demotions()) > 0 })
	t.Logf("%v is demoted after %v, and leads nothing after %v", victim.node, demoted, c.awaitHandover(victim, start))
	end := start + max(*benchLength, maxRecovery+latencyWindow)
	sleep(c.ctx, end-c.chronicle.now())
	for _, producer := range c.producers {
		all := producer.sentBefore(c.ctx, end)
		for _, p := range []int{90, 99} {
			before := all.percentile(p, start-warmUp/2, start)
			took := all.recovery(p, 2*before+100*time.Millisecond, start, end)
			t.Logf("%-10s p%d: %v before, %v at first, %v after; back in %v", producer.name, p, before,
				all.percentile(p, start, start+latencyWindow), all.percentile(p, start+maxRecovery, end), took)
			if p == 90 && (took > maxRecovery || before > time.Second) {
				t.Errorf("%s: p90 must be under 1s before the fault, and back in %v", producer.name, maxRecovery)
			}
		}
	}
	lines := c.demotions()
	t.Logf("%d elections; demotions:\n%s", c.terms()-terms, strings.Join(lines, "\n"))
	if len(lines) == 0 {
		t.Error("no demotion was logged")
	}
}

// measureReturn measures when a broker leads again after its fault has ended.
func measureReturn(t *testing.T) {
	c := warmCluster(t, slowDisk)
	victim := c.pick(false)
	led := c.leaders(victim)
	heal := slowDisk.inject(c, victim)
	c.awaitHandover(victim, c.chronicle.now())
	heal()
	start := c.chronicle.now()
	took := c.await(start, balanceTimeout, func() bool { return c.leaders(victim) >= led })
	if t.Logf("it leads its %d partitions again after %v", led, took); took == never {
		t.Errorf("it must return within %v", balanceTimeout)
	}
	sleep(c.ctx, latencyWindow)
	c.logLatency(start)
}

// logLatency logs each producer's latency since a time, and returns the longest.
func (c *benchCluster) logLatency(start time.Duration) (longest time.Duration) {
	end := c.chronicle.now()
	for _, p := range c.producers {
		all := p.sentBefore(c.ctx, end)
		median, worst := all.percentile(50, start, end), all.percentile(100, start, end)
		c.t.Logf("%-10s %d records in all; p50 %v, p99 %v, max %v", p.name, len(all), median, all.percentile(99, start, end), worst)
		if median == never {
			c.t.Errorf("%s: most records were not acknowledged", p.name)
		}
		longest = max(longest, worst)
	}
	return longest
}

// measureFailover kills the catalog's healthy leader while another broker is demoted.
func measureFailover(t *testing.T, d degradation) {
	c := warmCluster(t, d)
	demoted := c.pick(false)
	defer d.inject(c, demoted)()
	c.awaitHandover(demoted, c.chronicle.now())
	sleep(c.ctx, 2*latencyWindow)
	c.must(c.writeEverywhere())
	victim := c.pick(true)
	start := c.chronicle.now()
	victim.kill()
	c.must(c.writeEverywhere())
	took := (c.chronicle.now() - start).Round(time.Millisecond)
	if t.Logf("every partition acknowledged a new write after %v", took); took > maxFailover {
		t.Errorf("the limit is %v", maxFailover)
	}
	sleep(c.ctx, latencyWindow)
	if c.logLatency(start) == never {
		t.Error("a record was not acknowledged")
	}
}

// writeEverywhere writes one record to each partition.
func (c *benchCluster) writeEverywhere() error {
	ctx, cancel := context.WithTimeout(c.ctx, settleTimeout)
	defer cancel()
	errs := make([]error, c.shape.partitions)
	var writing sync.WaitGroup
	for p := range c.shape.partitions {
		writing.Go(func() { errs[p] = c.admin.ProduceSync(ctx, (&client.Record{Topic: topicName}).ToPartition(p)) })
	}
	writing.Wait()
	return errors.Join(errs...)
}

// countDemotions treats all brokers alike, so none may be demoted.
func countDemotions(t *testing.T, d degradation, o offer, restarts bool) {
	c := startCluster(t, d, currentBinary())
	c.must(c.raised(c.ctx))
	c.operate("topic alter " + topicName + " --set segment.bytes=16MiB --set retention.bytes=32MiB")
	sleep(c.ctx, warmUp/2) // a broker that has been behind since its start is not judged
	c.produce(o)
	terms, start := c.terms(), c.chronicle.now()
	defer d.inject(c, nil)()
	for end := start + *benchLength; c.chronicle.now() < end; {
		// The brokers are judged again between two rolling restarts.
		sleep(c.ctx, min(end-c.chronicle.now(), warmUp+latencyWindow))
		if restarts && c.chronicle.now() < end {
			c.must(replacing(c.config.withKafka())(c.run, c.ctx))
		}
	}
	c.logLatency(start)
	lines := c.demotions()
	t.Logf("%d demotions, %d elections and %d rolling restarts in %v",
		len(lines), c.terms()-terms, c.brokers[0].starts-1, *benchLength)
	if len(lines) > 0 {
		t.Errorf("no broker may be demoted:\n%s", strings.Join(lines, "\n"))
	}
}
