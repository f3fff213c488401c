package keyindex

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// IDHeader names the record header with the idempotency key of an append. It is on the append's last record.
const IDHeader = "troupe.id"

// Limits set the sizes of an index. Zero fields take their defaults.
type Limits struct {
	// A run from a scan ends after RunPairs pairs or RunBytes of the log.
	RunPairs int // default 65,536
	RunBytes int // default 16 MiB
	// RecentPairs bounds a Recent.
	RecentPairs int // default 262,144
	// ReadBytes is how much of the log one request may read.
	ReadBytes int // default 16 MiB
	// HashBits is how many bits of a hash are used. Fewer make collisions common, for tests. Files are valid
	// only for the value with which they were written.
	HashBits int // default 64
}

// OrDefaults returns l with the defaults in place of its zero fields.
func (l Limits) OrDefaults() Limits {
	return Limits{
		RunPairs: cmp.Or(l.RunPairs, 1<<16), RunBytes: cmp.Or(l.RunBytes, 16<<20), RecentPairs: cmp.Or(l.RecentPairs, 1<<18),
		ReadBytes: cmp.Or(l.ReadBytes, 16<<20), HashBits: cmp.Or(l.HashBits, 64),
	}
}

// Config is what all work on one replica's index shares. It is immutable.
type Config struct {
	Limits
	Replica   id.Replica
	Partition int32
	Placement batch.Placement
	Files     partitions.KeyFiles
	// Lend calls f with the exclusive use of a decompressor.
	Lend func(f func(*batch.Decompressor))
}

// pair says that the record at an offset may have the key or the ID with some hash.
type pair struct {
	hash   uint64
	offset id.Offset
}

// pairBytes is the size of a pair, in memory and in a file.
const pairBytes = 16

// misplacedHash stands for every key that belongs in another partition. All other hashes are odd.
const misplacedHash = 0

func (p pair) less(q pair) bool { return p.hash < q.hash || p.hash == q.hash && p.offset < q.offset }

func (c *Config) shorten(hash uint64) uint64 { return hash&^(1<<(64-c.HashBits)-1) | 1 }

func (c *Config) keyHash(key []byte) uint64 { return c.shorten(xxhash.Sum64(key)) }

// idHash depends on the key too, because IDs need to be unique only within a key.
func (c *Config) idHash(key, name []byte) uint64 {
	return c.shorten(xxhash.Sum64(name) ^ bits.RotateLeft64(xxhash.Sum64(key), 29))
}

// appendPairs appends the pairs of a record at an offset.
func (c *Config) appendPairs(pairs []pair, r *batch.RawRecord, at id.Offset) []pair {
	switch {
	case len(r.Key) == 0:
		return pairs
	case c.Placement.Misplaced(r.Key, c.Partition):
		return append(pairs, pair{misplacedHash, at})
	}
	pairs = append(pairs, pair{c.keyHash(r.Key), at})
	if name := r.Header(IDHeader); len(name) > 0 {
		pairs = append(pairs, pair{c.idHash(r.Key, name), at})
	}
	return pairs
}

// plain scans batches without compression, which do not change it.
var plain batch.Decompressor

// withRecords calls visit for the records of a batch, and then after, while they are still valid. after may be nil.
func (c *Config) withRecords(b []byte, visit func(batch.RawRecord) bool, after func()) (err error) {
	if !batch.HasData(b) {
		return nil
	}
	scan := func(d *batch.Decompressor) {
		if err = d.Scan(b, visit); err != nil {
			err = fmt.Errorf("%w: %w", partitions.ErrDamaged, err) // it passed every check when it was produced
		} else if after != nil {
			after()
		}
	}
	if h, _ := batch.ParseHeader(b); h.Codec() == batch.None {
		scan(&plain)
	} else {
		c.Lend(scan)
	}
	return err
}

// sortPairs returns a sorted copy of pairs that are in the order of their offsets. It first distributes them by
// their leading bits, which leaves about one in each bucket.
func sortPairs(pairs []pair) []pair {
	shift := 64 - min(bits.Len(uint(len(pairs))), 16)
	ends := make([]int32, 1<<(64-shift)+1)
	for _, p := range pairs {
		ends[p.hash>>shift+1]++
	}
	for i := 1; i < len(ends); i++ {
		ends[i] += ends[i-1]
	}
	sorted := make([]pair, len(pairs))
	for _, p := range pairs {
		at := &ends[p.hash>>shift]
		sorted[*at] = p
		*at++
	}
	start := int32(0)
	for _, end := range ends {
		if end-start > 1 {
			slices.SortFunc(sorted[start:end], func(a, b pair) int {
				return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.offset, b.offset))
			})
		}
		start = max(start, end)
	}
	return sorted
}
