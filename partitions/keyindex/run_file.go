package keyindex

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"sort"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// The file of a run has its pairs in blocks, sorted by hash and offset, and then a trailer. Little endian:
//
//	block    +------------------------------+------------+
//	         | n × { hash u64, offset i64 } | crc32c u32 |   n is 128, and 1 to 128 in the last block
//	         +------------------------------+------------+
//	trailer  +---------+-------------+------------+-----------+----------+-------------+------------+
//	         | magic 4 | replica u64 | number u64 | first i64 | next i64 | through i64 | purged i64 |
//	         +---------+-+-----------+---+--------+-------+---+----------+-+-----------+----+-------+----+
//	         | pairs i64 | misplaced i64 | sparse end i64 | partitioner u8 | partitions i32 | crc32c u32 |
//	         +-----------+---------------+----------------+----------------+----------------+------------+
//
// A block's CRC starts from blockSeed, so a block is valid only in its place. The last byte of the magic is the
// version. A file of another version counts as damaged, and is rebuilt.
//
// There is no index of the blocks, and so nothing to keep in memory: hashes are spread evenly, and interpolation
// finds a block in two or three reads.
const (
	blockPairs = 128
	blockBytes = blockPairs*pairBytes + 4
)

var (
	magic        = [4]byte{0xF5, 'T', 'K', 1}
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	le           = binary.LittleEndian
	trailerBytes = binary.Size(trailer{}) + 4
)

type trailer struct {
	Magic            [4]byte
	Replica          id.Replica
	Number           uint64
	Span             partitions.Span
	Compacted        Compacted
	Pairs, Misplaced int64
	SparseEnd        id.Offset
	Placement        batch.Placement
}

func blockSeed(number uint64, block int64) uint32 {
	return uint32(number)*0x9e3779b1 + uint32(block) + 1
}

// pairsBytes returns the size of the blocks for a number of pairs.
func pairsBytes(pairs int64) int64 { return pairs*pairBytes + (pairs+blockPairs-1)/blockPairs*4 }

// DamageError reports that the file of a run is missing or corrupt. The log is not affected.
type DamageError struct {
	Run   *Run
	Cause error
}

// Error names the file and the cause.
func (e *DamageError) Error() string {
	return fmt.Sprintf("file %d of the index by key is damaged: %v", e.Run.Number, e.Cause)
}

var errChecksum = errors.New("checksum mismatch")

// readRun reads the trailer of a file.
func readRun(files partitions.KeyFiles, file partitions.KeyFile, replica id.Replica) (*Run, error) {
	f, err := files.Open(file.Number)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, blocks := make([]byte, trailerBytes), file.Bytes-int64(trailerBytes)
	if _, err := io.ReadFull(io.NewSectionReader(f, max(blocks, 0), int64(len(b))), b); err != nil {
		return nil, err
	}
	var t trailer
	n, _ := binary.Decode(b, le, &t)
	switch {
	case le.Uint32(b[n:]) != crc32.Checksum(b[:n], castagnoli):
		return nil, errChecksum
	case t.Magic != magic || t.Replica != replica || t.Number != file.Number:
		return nil, errors.New("it has another version, replica or name")
	case t.Pairs < 0 || t.Pairs > blocks || pairsBytes(t.Pairs) != blocks || t.Span.First < 0 || t.Span.First >= t.Span.Next:
		return nil, errors.New("its trailer does not match its size")
	}
	return &Run{
		Span: t.Span, Number: t.Number, placement: t.Placement, compacted: t.Compacted, pairs: t.Pairs, misplaced: t.Misplaced,
		sparseEnd: t.SparseEnd,
	}, nil
}

// runWriter writes sorted pairs to a new file.
type runWriter struct {
	file partitions.NewKeyFile
	run  Run    // its counts grow with each pair
	out  []byte // not appended to the file yet; it starts with a block
}

func (w *runWriter) add(p pair) {
	w.out = le.AppendUint64(le.AppendUint64(w.out, p.hash), uint64(p.offset))
	if w.run.pairs++; p.hash == misplacedHash {
		w.run.misplaced++
	}
	if w.run.pairs%blockPairs == 0 {
		w.endBlock(blockPairs)
	}
}

func (w *runWriter) endBlock(pairs int) {
	seed := blockSeed(w.run.Number, (w.run.pairs-1)/blockPairs)
	w.out = le.AppendUint32(w.out, crc32.Update(seed, castagnoli, w.out[len(w.out)-pairs*pairBytes:]))
}

// flush appends the blocks so far to the file. The last must be complete.
func (w *runWriter) flush() error {
	err := w.file.Append(w.out)
	w.out = w.out[:0]
	return err
}

// commit ends the file, and returns its run.
func (w *runWriter) commit(replica id.Replica) (*Run, error) {
	r := w.run
	if n := int(r.pairs % blockPairs); n > 0 {
		w.endBlock(n)
	}
	at := len(w.out)
	w.out, _ = binary.Append(w.out, le, trailer{magic, replica, r.Number, r.Span, r.compacted, r.pairs, r.misplaced, r.sparseEnd, r.placement})
	w.out = le.AppendUint32(w.out, crc32.Checksum(w.out[at:], castagnoli))
	if err := w.flush(); err != nil {
		return nil, err
	}
	return &r, w.file.Commit()
}

// runReader reads the pairs of a file by their position in it. After an error, all pairs are zero.
type runReader struct {
	run    *Run
	file   compaction.File
	buffer []byte // its capacity is the size of a read
	first  int64  // the first block in buffer
	err    error
}

// openRun returns a reader that reads as many blocks at once as fit into buffer.
func openRun(files partitions.KeyFiles, r *Run, buffer []byte) (*runReader, error) {
	f, err := files.Open(r.Number)
	if errors.Is(err, compaction.ErrCorrupt) {
		return nil, &DamageError{r, err}
	}
	return &runReader{run: r, file: f, buffer: buffer[:0]}, err
}

func (r *runReader) at(i int64) pair {
	block := i / blockPairs
	at := (block-r.first)*blockBytes + i%blockPairs*pairBytes
	if block < r.first || at >= int64(len(r.buffer)) {
		if r.load(block); r.err != nil {
			return pair{}
		}
		at = i % blockPairs * pairBytes
	}
	b := r.buffer[at : at+pairBytes]
	return pair{le.Uint64(b), id.Offset(le.Uint64(b[8:]))}
}

// load fills the buffer from a block on, and verifies it.
func (r *runReader) load(block int64) {
	if r.err != nil {
		return
	}
	start := block * blockBytes
	b := r.buffer[:min(int64(cap(r.buffer)), pairsBytes(r.run.pairs)-start)]
	r.first, r.buffer = block, r.buffer[:0]
	if n, err := r.file.ReadAt(b, start); n < len(b) {
		r.err = &DamageError{r.run, err}
		return
	}
	for rest := b; len(rest) > 0; block++ {
		n := min(len(rest), blockBytes) - 4
		if le.Uint32(rest[n:]) != crc32.Update(blockSeed(r.run.Number, block), castagnoli, rest[:n]) {
			r.err = &DamageError{r.run, fmt.Errorf("block %d: %w", block, errChecksum)}
			return
		}
		rest = rest[n+4:]
	}
	r.buffer = b
}

// interpolations is how many blocks rank guesses from the hash, before it bisects. Guesses are poor beside a key
// with very many records.
const interpolations = 5

// rank returns the number of pairs below p.
func (r *runReader) rank(p pair) int64 {
	lo, hi := int64(0), (r.run.pairs+blockPairs-1)/blockPairs // blocks before lo are below p, and those from hi on are not
	loHash, hiHash := uint64(0), uint64(math.MaxUint64)
	for probes := 0; lo < hi && r.err == nil; probes++ {
		block := (lo + hi) / 2
		if probes < interpolations && loHash < hiHash {
			share := float64(p.hash-loHash) / float64(hiHash-loHash)
			block = min(lo+int64(share*float64(hi-lo)), hi-1)
		}
		first, last := block*blockPairs, min((block+1)*blockPairs, r.run.pairs)-1
		if q := r.at(first); !q.less(p) {
			hi, hiHash = block, q.hash
		} else if q := r.at(last); q.less(p) {
			lo, loHash = block+1, q.hash
		} else {
			return first + int64(sort.Search(int(last-first), func(i int) bool { return !r.at(first + int64(i)).less(p) }))
		}
	}
	return min(lo*blockPairs, r.run.pairs)
}
