package simulation

import (
	"math/rand/v2"
	"strconv"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
)

// TieringMode selects the seeds that have tiered topics.
type TieringMode string

// The modes. The zero value lets each seed choose.
const (
	TieringAuto   TieringMode = ""
	TieringAlways TieringMode = "always"
	TieringNever  TieringMode = "never"
)

var tieringEntry = &Workload{
	name: "tiering", subject: "tiered topics", oneIn: 4, stream: "tiered storage",
	fields: func(c *Config, r *Report) (_, _ *string) { return (*string)(&c.Tiering), (*string)(&r.Tiering) },
	count:  func(s *Set, o *Options) (*int, bool) { return &s.Tiered, o.Tiering.enabled() },
	enable: func(w *World, _ Config) { w.options.enableTiering(w.streams.Named("tiering options")) },
	attach: func(w *World, h *hooks) {
		w.store, w.tiering = newObjectStore(w), newTieringChecker(w)
		h.prepare.add(w.tiering.setBucket)
		h.startShared.add(w.startTieringClients)
		h.finish.add(w.finishTiering)
		h.describe.add(w.tiering.describe)
		h.created.add(w.tiering.inherited)
		h.installed.add(func(l *recordedLog, s *partitions.Checkpoint) { w.tiering.checkBase(l, s, MarkTierInstalled) })
	},
}

// TieringOptions are what a seed draws for tiered storage. The zero value means that it is not used.
type TieringOptions struct {
	SegmentBytes int           // of an uploaded segment
	ChunkBytes   int           // of a download
	CacheBytes   int64         // of a broker's downloads
	SweepAfter   time.Duration // the first interval between two listings of a partition's objects
	Latency      time.Duration // the maximum time of a request to the store, in each direction
	FaultRate    int           // faults of each kind per 1,000 requests
	OutageEvery  time.Duration // mean time between two outages, and between two periods of denied deletes
}

func (o *TieringOptions) enabled() bool { return o.SegmentBytes > 0 }

// claimWait is short, because brokers restart every few seconds.
func (o *TieringOptions) claimWait() time.Duration { return 300*time.Millisecond + o.SweepAfter/4 }

// enableTiering adapts the options of a run to tiered storage.
func (o *Options) enableTiering(r *rand.Rand) {
	o.Tiering = TieringOptions{
		SegmentBytes: 1 << engine.Between(r, 10, 15), ChunkBytes: 1 << engine.Between(r, 9, 13), CacheBytes: 1 << engine.Between(r, 12, 18),
		SweepAfter: time.Duration(engine.Between(r, 200, 2000)) * time.Millisecond, Latency: time.Millisecond << engine.Between(r, 0, 5),
		FaultRate: r.IntN(30), OutageEvery: time.Duration(engine.Between(r, 5000, 30_000)) * time.Millisecond,
	}
	o.SegmentBytes = min(o.SegmentBytes, 1<<engine.Between(r, 11, 13)) // a trim drops only whole segments
	if o.Compaction {
		o.Topics = 2 // the first one is compacted
	} else {
		o.CompactionLimits.BlockBytes, o.CompactionLimits.StepBytes = 1<<engine.Between(r, 8, 11), 1<<engine.Between(r, 10, 16)
		o.TrimEvery *= 6 // frequent trims would leave little to upload
		// An upload needs a partition's leader and the catalog's to stay up for many steps.
		o.DiskCrash, o.DiskError = o.DiskCrash/2, o.DiskError/2
	}
	o.UpgradeEvery = min(o.UpgradeEvery, time.Second) // most of the run is at the newest level
	if engine.Chance(r, 50) {
		o.Earlier = nil
	}
}

// The topic settings of tiered storage.
const (
	copyDisable     = "remote.log.copy.disable"
	deleteOnDisable = "remote.log.delete.on.disable"
	localMillis     = "local.retention.ms"
	localBytes      = "local.retention.bytes"
)

// mayBeTiered reports whether clients turn tiered storage on for topics of the given name. They do
// for all that are never compacted, except the dead-letter topic, whose records have no history.
func (w *World) mayBeTiered(topic string) bool {
	if isContested(topic) || w.isKeyTopic(topic) {
		return false
	}
	compaction := w.requestedCompaction(topic)
	return w.options.Tiering.enabled() && compaction.policy == "" && !compaction.legacy && topic != deadLetterTopic
}

// drawUploadSettings draws topic settings that turn uploads on. Local retention is below the total.
func (w *World) drawUploadSettings(topic string, r *rand.Rand) map[string]string {
	total := w.requestedRetention(topic)
	if w.isMirrorTopic(topic) {
		total.millis = mirrorRetentionMillis
	}
	below := func(local int, total int64) string {
		if total >= 0 {
			return strconv.FormatInt(min(int64(local), total/2), 10)
		}
		return strconv.Itoa(local)
	}
	settings := map[string]string{
		catalog.RemoteStorageEnable: "true", copyDisable: "false", localMillis: "-2", localBytes: "-2",
		"segment.ms": strconv.Itoa(engine.Between(r, 100, 2000)),
	}
	kind := r.IntN(100)
	if kind < 70 {
		settings[localMillis] = below(r.IntN(2000), total.millis)
	}
	if kind >= 50 {
		settings[localBytes] = below(r.IntN(1<<engine.Between(r, 8, 14)), total.bytes)
	}
	return settings
}
