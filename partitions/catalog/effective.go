package catalog

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// The value of a topic setting is the first of these that exists:
//
//  1. the value that was set on the topic (Topic.Settings);
//  2. the value of the cluster-wide synonym (Topic.Inherited), which for the retention settings and
//     the cleanup policy reaches only topics that inherit the default retention, and have no index by key;
//  3. the default, which may depend on how and when the topic was created.

// Effective returns what a topic's settings mean for its partitions, defaults included.
func (t *Topic) Effective() partitions.Settings {
	e := partitions.Settings{MaxBatchBytes: int(t.number(maxMessageBytes)), AppendTime: t.value(timestampType) == appendTime}
	if !e.AppendTime {
		if n := t.number(maxAheadSetting); n >= 0 {
			e.BoundAhead, e.MostAhead = true, n
		}
		if v, ok := t.override(maxBehindSetting); ok && storedNumber(v) < math.MaxInt64 {
			e.BoundBehind, e.MostBehind = true, storedNumber(v)
		}
	}
	if v, ok := t.override(maxDecompressedBytes); ok {
		e.MaxRecordBytes = int(storedNumber(v))
	}
	if v, ok := t.override(segmentMillis); ok {
		e.SegmentMillis = storedNumber(v)
	}
	e.Compression, e.Recompress = t.compression()
	e.RequireKey, e.Writers, e.Keys = t.Compacted(), t.Restore.writers(), t.KeyPlacement()
	if e.RequireKey && !t.Restore.suspendsCompaction() {
		e.Compaction = t.compaction()
	}
	if strings.Contains(t.value(CleanupPolicy), policyDelete) && !t.Restore.SuspendsRetention() {
		if n := t.number(RetentionMillis); n >= 0 {
			_, own := t.Settings[RetentionMillis]
			e.Retention.ByAge, e.Retention.Millis, e.Retention.Inherited = true, n, !own
		}
		if n := t.number(RetentionBytes); n >= 0 && n < math.MaxInt64 {
			e.Retention.BySize, e.Retention.Bytes = true, n
		}
	}
	if t.Tiered {
		e.Tiering = t.tiering()
	}
	return e
}

// RaisedTimestampLimit returns how many milliseconds ahead the topic's records may be, if that is more than a
// new topic allows. Otherwise it returns 0.
func (t *Topic) RaisedTimestampLimit() int64 {
	limit := func(t *Topic) int64 {
		if n := t.number(maxAheadSetting); n >= 0 {
			return n
		}
		return math.MaxInt64
	}
	if own := limit(t); own > limit(&Topic{Level: NewestLevel, Inherited: t.Inherited}) && t.value(timestampType) != appendTime {
		return own
	}
	return 0
}

// compression returns how batches are stored. ok is false if they keep their producer's codec.
func (t *Topic) compression() (c batch.Compression, ok bool) {
	switch name, _ := t.override(compressionType); name {
	case "uncompressed":
		return batch.Compression{Codec: batch.None}, true
	case "gzip":
		return batch.Compression{Codec: batch.Gzip, Level: int(t.number(gzipLevel))}, true
	case "snappy":
		return batch.Compression{Codec: batch.Snappy}, true
	case "lz4":
		return batch.Compression{Codec: batch.LZ4, Level: int(t.number(lz4Level))}, true
	case "zstd":
		return batch.Compression{Codec: batch.Zstd, Level: int(t.number(zstdLevel))}, true
	}
	return batch.Compression{}, false
}

// Replicas returns the replication factor that the topic's settings ask for, or 0 if there is none.
func (t *Topic) Replicas() int { return wantedReplicas(t.Settings) }

// replicationFactor returns the replication factor that the topic has, or is moving to.
func (t *Topic) replicationFactor() int {
	if len(t.Partitions) == 0 {
		return t.Replicas()
	}
	return cmp.Or(t.Replicas(), len(t.Partitions[0].Replicas))
}

// Values describes the settings of the topic, in the order of Settings. It leaves out those of schema
// validation, deletion protection and the index by key unless they are set.
func (t *Topic) Values() []Value {
	all := slices.DeleteFunc(topicTable.values(t.Settings, t.InheritedValues()), func(v Value) bool {
		return !v.Chosen && slices.Contains([]string{KeySchemaValidation, ValueSchemaValidation, DeletionProtection, KeyIndex}, v.Name)
	})
	for i := range all {
		v := &all[i]
		v.Default = t.defaultOf(&v.Setting)
		if !v.Chosen && !v.Inherited {
			v.Value = v.Default
		}
		if v.Name == CleanupPolicy && t.LegacyPolicy {
			v.Value = t.legacyPolicy()
		}
	}
	return all
}

// value returns the value of a setting of the table.
func (t *Topic) value(name string) string {
	if v, ok := t.override(name); ok {
		return v
	}
	return t.defaultOf(topicTable.lookup(name))
}

// override returns the value that is set on the topic or for the cluster. Effective, which runs for
// every batch, uses it to skip the search for defaults that have no effect.
func (t *Topic) override(name string) (string, bool) {
	if v, ok := t.Settings[name]; ok {
		return v, true
	}
	return t.inherited(name)
}

// defaultOf returns the value that a setting has for this topic if it is set nowhere.
func (t *Topic) defaultOf(s *Setting) string {
	switch {
	case t.Level < s.changed:
		return s.earlier
	case s.Name == RetentionMillis && t.InheritsRetention && !t.Indexed():
		return DefaultRetention
	case s.Name == replicas && len(t.Partitions) > 0:
		return strconv.Itoa(len(t.Partitions[0].Replicas))
	case s.Name == MinInsyncReplicas:
		return strconv.Itoa(t.replicationFactor()/2 + 1)
	}
	return s.Default
}

// number returns the value of an integer setting.
func (t *Topic) number(name string) int64 { return storedNumber(t.value(name)) }

// checkSettings applies the rules that involve more than one setting.
func (t *Topic) checkSettings() error {
	if err := checkCompactionLags(t.number(minCompactionLag), t.number(maxCompactionLag)); err != nil {
		return err
	}
	return cmp.Or(checkMinInsync(t.number(MinInsyncReplicas), t.replicationFactor()), t.checkTiering(), t.checkKeyIndex())
}

// wantedReplicas returns the replication factor in canonical settings, or 0 if there is none.
func wantedReplicas(settings map[string]string) int {
	if v, ok := settings[replicas]; ok {
		return int(storedNumber(v))
	}
	return 0
}

func storedNumber(v string) int64 {
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		panic(&partitions.InvariantError{Invariant: "a stored setting must be in canonical form", Got: v, Want: "a number"})
	}
	return n
}
