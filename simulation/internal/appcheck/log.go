package appcheck

import (
	"encoding/binary"
	"fmt"
	"iter"
	"sort"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

const (
	// maxBatchBytes bounds a decompressed batch. The records of a larger one are not checked.
	maxBatchBytes = 256 << 20
	// maxKeyBytes is the length at which messages truncate a key.
	maxKeyBytes = 48
)

// partitionLog is the committed history of a partition. Retention and compaction remove nothing
// from it.
type partitionLog struct {
	checker *Checker
	id      id.Partition
	// topic and label, such as "orders/0", are empty until a catalog has the topic.
	topic id.Topic
	label string
	// compacted is set if the topic has ever been seen with compaction.
	compacted bool

	records []record // in offset order, without control records
	// start is the highest log start offset that a response has shown.
	start, end id.Offset
	// goal is end at the first call of Pending.
	goal id.Offset
	// newest maps the hash of each key to its highest offset outside open and aborted transactions.
	newest map[uint64]id.Offset
	// open has the indexes in records of each producer's open transaction. No entry is empty.
	open map[id.Producer][]int

	progress []*progress
	// sends has the requests outside transactions that carried each record, by digest.
	sends map[uint64][]*send
	// unresolved includes every request with a record whose digest is not in digests, which has those of records.
	unresolved []*send
	digests    map[uint64]bool
}

type record struct {
	offset   id.Offset
	appended time.Duration
	digest   uint64
	// key is truncated to one byte more than maxKeyBytes.
	key       string
	keyHash   uint64
	keyless   bool
	tombstone bool
	// hidden is set while its transaction is open, and stays set if that aborts.
	hidden bool
	// number is its place in the order that the test requires, if numbered is set.
	numbered bool
	number   int
}

func newRecord(r *batch.Record) record {
	return record{
		offset: r.Offset, digest: digest(r), key: string(r.Key[:min(len(r.Key), maxKeyBytes+1)]),
		keyHash: xxhash.Sum64(r.Key), keyless: r.Key == nil, tombstone: r.Value == nil, hidden: true,
	}
}

func (c *Checker) log(p id.Partition) *partitionLog {
	log := c.logsByID[p]
	if log == nil {
		log = &partitionLog{
			checker: c, id: p, newest: map[uint64]id.Offset{}, open: map[id.Producer][]int{}, sends: map[uint64][]*send{},
			digests: map[uint64]bool{},
		}
		c.logsByID[p], c.logs = log, append(c.logs, log)
	}
	log.refresh()
	return log
}

// refresh copies what the checks need from the catalog, and reports whether that has the topic.
func (l *partitionLog) refresh() bool {
	if l.checker.catalog == nil {
		return false
	}
	t := l.checker.catalog.Topics.At(l.id.Topic)
	if t == nil {
		return false
	}
	if l.topic == "" {
		l.topic, l.label = t.Name, timeline.PartitionName(string(t.Name), l.id.Number)
	}
	l.compacted = l.compacted || t.Compacted()
	return true
}

// Appended records a committed batch. The caller passes every batch of every partition, once and in
// offset order.
func (c *Checker) Appended(p id.Partition, b []byte) {
	header, err := batch.ParseHeader(b)
	switch {
	case err != nil: // the checks of the broker report it
	case p.Topic == groups.TopicID:
		c.applyGroupCommands(p, header.BaseOffset, b)
	case p.Topic >= catalog.FirstUserTopic:
		c.log(p).append(header, b)
	}
}

func (l *partitionLog) append(header batch.Header, b []byte) {
	l.end = header.NextOffset()
	if header.Control() {
		if marker, err := batch.ParseMarker(b); err == nil && marker.Commit {
			for _, i := range l.open[header.Producer] {
				l.reveal(i)
			}
		}
		delete(l.open, header.Producer)
		return
	}
	records, _ := l.checker.decompressor.Decode(nil, b, maxBatchBytes)
	for i := range records {
		r := newRecord(&records[i])
		r.appended = l.checker.config.Now()
		r.number, r.numbered = l.numberOf(&records[i])
		l.records, l.digests[r.digest] = append(l.records, r), true
		if header.Transactional() {
			l.open[header.Producer] = append(l.open[header.Producer], len(l.records)-1)
		} else {
			l.reveal(len(l.records) - 1)
		}
	}
}

func (l *partitionLog) reveal(i int) {
	r := &l.records[i]
	if r.hidden = false; !r.keyless {
		l.newest[r.keyHash] = max(l.newest[r.keyHash], r.offset)
	}
}

// digest hashes a record's key, value and headers. It omits the timestamp, which some clients set
// again for a retry.
func digest(r *batch.Record) uint64 {
	var d xxhash.Digest
	d.Reset()
	field := func(b []byte) {
		var length [8]byte
		binary.LittleEndian.PutUint64(length[:], uint64(len(b)))
		d.Write(length[:])
		d.Write(b)
	}
	field(r.Key)
	field(r.Value)
	for _, h := range r.Headers {
		field([]byte(h.Key))
		field(h.Value)
	}
	return d.Sum64()
}

// search returns the index of the first record at or above an offset.
func (l *partitionLog) search(offset id.Offset) int {
	return sort.Search(len(l.records), func(i int) bool { return l.records[i].offset >= offset })
}

// visible yields the records from first to below next, without open and aborted transactions.
func (l *partitionLog) visible(first, next id.Offset) iter.Seq[*record] {
	return func(yield func(*record) bool) {
		for i := l.search(first); i < len(l.records) && l.records[i].offset < next; i++ {
			if r := &l.records[i]; !r.hidden && !yield(r) {
				return
			}
		}
	}
}

// required yields the offsets from first to below next that every consumer must receive. It omits
// control records, open and aborted transactions, and records that may have been deleted or compacted.
func (l *partitionLog) required(first, next id.Offset) iter.Seq[id.Offset] {
	return func(yield func(id.Offset) bool) {
		for r := range l.visible(max(first, l.start), next) {
			removable := l.compacted && (r.keyless || r.tombstone || l.newest[r.keyHash] > r.offset)
			if !removable && !yield(r.offset) {
				return
			}
		}
	}
}

// stable returns the first offset of the oldest open transaction, or the end.
func (l *partitionLog) stable() id.Offset {
	stable := l.end
	for _, indexes := range l.open { // any order: a minimum
		stable = min(stable, l.records[indexes[0]].offset)
	}
	return stable
}

func (l *partitionLog) name() string {
	if l.topic == "" && !l.refresh() {
		return l.id.String()
	}
	return l.label
}

// describe names a record, such as `orders/0 offset 17 (key "a")`.
func (l *partitionLog) describe(offset id.Offset) string {
	text := fmt.Sprintf("%s offset %d", l.name(), offset)
	i := l.search(offset)
	if i == len(l.records) || l.records[i].offset != offset || l.records[i].keyless {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, l.records[i].describeKey())
}

func (r *record) describeKey() string {
	switch {
	case r.keyless:
		return "no key"
	case len(r.key) > maxKeyBytes:
		return fmt.Sprintf("key %q...", strings.ToValidUTF8(r.key[:maxKeyBytes], ""))
	}
	return fmt.Sprintf("key %q", r.key)
}
