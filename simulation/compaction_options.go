package simulation

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// CompactionMode selects the seeds that have compacted topics. Those seeds always use real files,
// because only wal implements compacted segments.
type CompactionMode string

// The modes. The zero value lets each seed choose.
const (
	CompactionAuto   CompactionMode = ""
	CompactionAlways CompactionMode = "always"
	CompactionNever  CompactionMode = "never"
)

var compactionEntry = &Workload{
	name: "compaction", subject: "compacted topics", oneIn: 5, stream: "compaction", realFiles: true,
	fields: func(c *Config, r *Report) (_, _ *string) { return (*string)(&c.Compaction), (*string)(&r.Compaction) },
	count:  func(s *Set, o *Options) (*int, bool) { return &s.Compacted, o.Compaction },
	enable: func(w *World, _ Config) { w.options.enableCompaction(w.streams.Named("compaction limits")) },
	attach: func(w *World, h *hooks) {
		w.compaction, w.requested = newCompactionChecker(w), map[string]requestedCompaction{}
		h.startShared.add(w.startCompactionClients)
		h.finish.add(w.finishCompaction)
		h.describe.add(w.compaction.describe)
		h.opened.add(w.compaction.opened)
		h.appending.add(w.compaction.appending)
		h.installed.add(w.compaction.checkBase)
		h.turned.add(w.compaction.leaderApplied)
	},
}

// The values of cleanup.policy.
const (
	policyDelete        = "delete"
	policyCompact       = "compact"
	policyCompactDelete = "compact,delete"
)

// requestedCompaction is the compaction configuration that clients request. Like
// requestedRetention, it is independent of what the brokers store. The zero value is a topic whose
// records have no keys.
type requestedCompaction struct {
	// keys is the number of keys that are in use at one time.
	keys int
	// policy is the cleanup policy while compaction is on, or "" if the topic must never be compacted.
	policy string
	// switched is set if the topic is created without the policy, which is then turned on and off.
	switched bool
	// legacy is set if the topic has the retention.bytes that feature level 3 used for "compact".
	legacy bool
	// replicas, unless it is 0, keeps the cluster from raising the topic's replication factor.
	replicas int
	// index is the key.index that the topic is created with, or "".
	index string

	deleteRetention, minLag, segmentAge time.Duration
	maxLag                              time.Duration // 0: no limit
	dirtyRatio                          float64
}

// requestedCompaction returns what clients request whenever they create a topic of the given name.
func (w *World) requestedCompaction(topic string) requestedCompaction {
	a, drawn := w.requested[topic]
	if !drawn && w.options.Compaction && !isContested(topic) {
		a = w.drawCompaction(topic, w.streams.Named("compaction of "+topic))
		w.requested[topic] = a
	}
	return a
}

func (w *World) drawCompaction(topic string, r *rand.Rand) requestedCompaction {
	millis := func(low, high int) time.Duration {
		return time.Duration(engine.Between(r, low, high)) * time.Millisecond
	}
	a := requestedCompaction{
		keys: 1 << engine.Between(r, 1, 7), deleteRetention: millis(500, 4000), segmentAge: millis(100, 1500),
		dirtyRatio: []float64{0.01, 0.2, 0.5}[r.IntN(3)],
	}
	if engine.Chance(r, 40) {
		a.minLag = millis(200, 3000)
	}
	if engine.Chance(r, 50) {
		a.maxLag = a.minLag + millis(1000, 5000)
	}
	switch {
	case topic == "steady-1" && w.topicLevel(topic) == catalog.Access:
		a.legacy = true
	case topic == "steady-1" && w.options.Tiering.enabled(): // it is tiered instead
	case topic != "steady-0" && engine.Chance(r, 30):
	default:
		a.policy = []string{policyCompact, policyCompact, policyCompactDelete}[r.IntN(3)]
		a.switched = w.topicLevel(topic) < catalog.Compaction || strings.HasPrefix(topic, "steady-") && engine.Chance(r, 40)
	}
	return a
}

// permanent reports whether the topic keeps the policy once it has it.
func (a requestedCompaction) permanent() bool { return a.policy != "" && !a.switched }

// settings returns the topic settings that turn compaction on.
func (a requestedCompaction) settings() map[string]string {
	millis := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	settings := map[string]string{
		"cleanup.policy":            a.policy,
		"delete.retention.ms":       millis(a.deleteRetention),
		"min.compaction.lag.ms":     millis(a.minLag),
		"segment.ms":                millis(a.segmentAge),
		"min.cleanable.dirty.ratio": strconv.FormatFloat(a.dirtyRatio, 'f', -1, 64),
	}
	if a.maxLag > 0 {
		settings["max.compaction.lag.ms"] = millis(a.maxLag)
	}
	return settings
}

// requestedSettings returns the retention and compaction settings that a topic starts with.
func (w *World) requestedSettings(topic string) map[string]string {
	settings := w.requestedRetention(topic).settings()
	if topic == deadLetterTopic {
		settings[deadLettersEnable] = "true"
	}
	if index := w.requestedCompaction(topic).index; index != "" {
		settings[catalog.KeyIndex] = index
	}
	switch a := w.requestedCompaction(topic); {
	case a.legacy:
		settings["retention.ms"], settings["retention.bytes"] = "-1", strconv.FormatInt(math.MaxInt64, 10)
	case a.permanent():
		maps.Copy(settings, a.settings())
		if a.replicas > 0 {
			settings["replicas"] = strconv.Itoa(a.replicas)
		}
	}
	return settings
}

// enableCompaction adapts the options of a run to compaction.
func (o *Options) enableCompaction(r *rand.Rand) {
	o.Compaction = true
	o.CompactionLimits = compaction.Limits{
		SegmentBytes: 1 << engine.Between(r, 10, 14), BlockBytes: 1 << engine.Between(r, 8, 11), TableBytes: 1 << engine.Between(r, 10, 15),
		WindowBits: 1 << engine.Between(r, 6, 12), StepBytes: 1 << engine.Between(r, 12, 16),
	}
	o.CompactionBytes = 1 << engine.Between(r, 14, 22)
	o.TrimDelay = time.Duration(engine.Between(r, 100, 4000)) * time.Millisecond
	o.ValueBits = min(o.ValueBits, 8) // every pass copies the live values
	o.TrimEvery *= 8                  // frequent trims would leave little to compact
	// A pass takes many storage steps, and its replica must stay up for long enough to start it.
	o.DiskCrash, o.DiskError, o.CrashEvery = o.DiskCrash/3, o.DiskError/3, 2*o.CrashEvery
	o.Damage = 0
	if engine.Chance(r, 60) {
		o.Damage = 50
	}
	if engine.Chance(r, 70) {
		o.ScrubBytes = 1 << engine.Between(r, 14, 18)
	}
	if len(o.Earlier) > 0 {
		o.UpgradeEvery /= 8 // most of the run is at the newest level
		if engine.Chance(r, 60) {
			o.EarlierLevel, o.Topics = catalog.Access, 2
		}
	}
}

// absenceEvery is the mean time between two calls of keepAway.
const absenceEvery = 4 * time.Second

// keepAway crashes a broker and restarts it only after delete.retention.ms has likely passed. It
// does nothing while another broker is down, so that the others can compact meanwhile.
func (c *Cluster) keepAway() {
	b, lasts := c.any(), time.Duration(engine.Between(c.random, 3000, 9000))*time.Millisecond
	if !c.Up() || b.absent || !c.world.plan.Strike(fault.Crash, fmt.Sprintf("%s, for %v", b.name, lasts)) {
		return
	}
	b.staysDown = true
	b.losePower("for a long time")
	c.world.scheduler.At(b.scope, lasts, func() {
		if b.staysDown && b.instance.Over() && !b.absent && !b.dark {
			b.Start()
		}
		b.staysDown = false
	})
}
