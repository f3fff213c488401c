package format

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The commit journal is two files. Generation g of the journal is written to the file journal-<g%2>,
// over generation g-2. A file is a sequence of groups, each of which starts at a 4 KiB block and is
// padded with zeros. Little endian:
//
//	 0       4        8         9      12       16   24           32      36       40      44      48
//	+-------+--------+---------+------+--------+----+------------+-------+--------+-------+-------+
//	| magic | crc32c | version | zero | length | id | generation | block | number | prior | count |
//	+-------+--------+---------+------+--------+----+------------+-------+--------+-------+-------+
//	| records … | the record headers of the previous group: count × 64 bytes |
//	+-----------+------------------------------------------------------------+
//
// The checksum covers the bytes from 8 to length. id is random, so that no payload that is left in
// reused space can pass for a group. block is the group's position in the file. number counts the
// groups of a generation from 0, and prior is the number of groups in the previous generation.
//
// Block 0 holds an empty group of generation 0, whose number is that of the file. It is never
// rewritten. At least one block follows the last group, so a file that lost its end is recognized.
//
// A record has the fields of a JournalRecord:
//
//	 0         8          16     24     32       40     48        56   60       64
//	+---------+----------+------+------+--------+------+---------+----+--------+---------+
//	| replica | sequence | term | vote | commit | last | segment | at | length | bytes … |
//	+---------+----------+------+------+--------+------+---------+----+--------+---------+
const (
	journalVersion    = 1
	JournalBlock      = 4096
	GroupHeaderBytes  = 48
	RecordHeaderBytes = 64
	// JournalLostName is an empty file in a replica's directory. It says that a journal was lost
	// which may have held writes of the replica.
	JournalLostName = "journal-lost"
)

var (
	groupMagic = [4]byte{0xF5, 'T', 'R', 'J'}
	// JournalNames has the file of each generation, by its parity.
	JournalNames = [2]string{"journal-0", "journal-1"}
)

// JournalState is what the identity file says about the commit journal. It is zero if the logs'
// own files hold everything that was acknowledged.
type JournalState struct {
	// ID is in every group of this journal. It is never 0.
	ID uint64
	// Generation is the oldest one that must be replayed. The next one may have started, too.
	Generation uint64
}

// JournalRecord is one commit of one log.
type JournalRecord struct {
	Replica id.Replica
	// Sequence is that of the newest slot that the log had written. A slot with a higher sequence
	// makes the record obsolete.
	Sequence  uint64
	HardState partitions.HardState
	// Last is the log's last index after the commit.
	Last id.Index
	// Bytes belong at position At of the segment that starts with the index Segment. They are empty
	// for a vote, and for a record of which only the repeated header is left.
	Segment id.Index
	At      int64
	Bytes   []byte
}

// AppendRecordHeader appends the header of a record with length bytes.
func AppendRecordHeader(dst []byte, r *JournalRecord, length int) []byte {
	le := binary.LittleEndian
	for _, v := range [...]uint64{
		uint64(r.Replica), r.Sequence, uint64(r.HardState.Term), uint64(r.HardState.Vote), uint64(r.HardState.Commit),
		uint64(r.Last), uint64(r.Segment),
	} {
		dst = le.AppendUint64(dst, v)
	}
	return le.AppendUint32(le.AppendUint32(dst, uint32(r.At)), uint32(length))
}

func parseRecordHeader(b []byte) (r JournalRecord, length int64) {
	le := binary.LittleEndian
	return JournalRecord{
		Replica: id.Replica(le.Uint64(b)), Sequence: le.Uint64(b[8:]),
		HardState: partitions.HardState{
			Term: id.Term(le.Uint64(b[16:])), Vote: id.Replica(le.Uint64(b[24:])), Commit: id.Index(le.Uint64(b[32:])),
		},
		Last: id.Index(le.Uint64(b[40:])), Segment: id.Index(le.Uint64(b[48:])), At: int64(le.Uint32(b[56:])),
	}, int64(le.Uint32(b[60:]))
}

// GroupHeader is the header of a group, without its length.
type GroupHeader struct {
	ID, Generation              uint64
	Block, Number, Prior, Count uint32
}

// Seal fills in the header at the start of a group.
func (h GroupHeader) Seal(group []byte) {
	le := binary.LittleEndian
	b := append(append(group[:0], groupMagic[:]...), 0, 0, 0, 0, journalVersion, 0, 0, 0)
	b = le.AppendUint64(le.AppendUint64(le.AppendUint32(b, uint32(len(group))), h.ID), h.Generation)
	for _, v := range [...]uint32{h.Block, h.Number, h.Prior, h.Count} {
		b = le.AppendUint32(b, v)
	}
	le.PutUint32(b[4:], Checksum(0, group[8:]))
}

// WholeBlocks rounds a size up to a multiple of the block size.
func WholeBlocks(n int64) int64 { return (n + JournalBlock - 1) &^ (JournalBlock - 1) }

// parsedGroup is a group as it was found in a file.
type parsedGroup struct {
	GroupHeader
	end               int64 // where the next group starts; 0 if no header was found
	length            int64
	Valid             bool
	records, repeated []JournalRecord
}

// parseGroup reads the group of a generation at a position that has a whole block.
func parseGroup(file []byte, at int64, journal, generation uint64) (g parsedGroup) {
	le, b := binary.LittleEndian, file[at:]
	g.GroupHeader = GroupHeader{
		ID: le.Uint64(b[16:]), Generation: le.Uint64(b[24:]),
		Block: le.Uint32(b[32:]), Number: le.Uint32(b[36:]), Prior: le.Uint32(b[40:]), Count: le.Uint32(b[44:]),
	}
	if [4]byte(b) != groupMagic || g.ID != journal || g.Generation != generation || int64(g.Block) != at/JournalBlock {
		return parsedGroup{}
	}
	length := int64(le.Uint32(b[12:]))
	g.length, g.end = length, at+WholeBlocks(length)
	split := length - int64(g.Count)*RecordHeaderBytes
	if split < GroupHeaderBytes || length > int64(len(b)) || b[8] != journalVersion ||
		le.Uint32(b[4:]) != Checksum(0, b[8:length]) {
		return g
	}
	for rest := b[GroupHeaderBytes:split]; len(rest) > 0; {
		if len(rest) < RecordHeaderBytes {
			return g
		}
		r, n := parseRecordHeader(rest)
		rest = rest[RecordHeaderBytes:]
		if n > int64(len(rest)) {
			return g
		}
		r.Bytes, rest = rest[:n:n], rest[n:]
		g.records = append(g.records, r)
	}
	for rest := b[split:length]; len(rest) > 0; rest = rest[RecordHeaderBytes:] {
		r, _ := parseRecordHeader(rest)
		g.repeated = append(g.repeated, r)
	}
	g.Valid = true
	return g
}

// JournalContents is what a commit journal holds.
type JournalContents struct {
	// Records has, for each replica, its records with the highest sequence, in the order in which
	// they were written. The replica's own files held all earlier ones when these were written.
	Records map[id.Replica][]JournalRecord
	// Damage is set if acknowledged records of unknown replicas may be missing. It unwraps to
	// partitions.ErrDamaged.
	Damage error
	// Groups has the position of each valid group, in the order in which they were written.
	Groups []JournalExtent

	// generation and groups say where the journal ends: after so many groups of that generation.
	generation uint64
	groups     uint32
}

// EndsBefore reports whether a journal lacks some of the first groups of a generation.
func EndsBefore(c *JournalContents, generation uint64, groups uint32) bool {
	return c.generation < generation || c.generation == generation && c.groups < groups
}

// JournalExtent is a range of bytes in a file of the journal.
type JournalExtent struct {
	File    string
	At, End int64
}

// JournalFiles returns the names of the journal's files within a data directory.
func JournalFiles() [2]string { return JournalNames }

// ParseJournal reads the two files of a commit journal. A missing file is nil. The records share
// memory with the files.
//
// A group is durable before the next one is written. So an invalid group at the end is a torn
// write, and one that is followed by a valid group is damage. The loss of one group costs only the
// bytes of its records, because the next group repeats their headers.
func ParseJournal(state JournalState, files [2][]byte) *JournalContents {
	c := &JournalContents{Records: map[id.Replica][]JournalRecord{}, generation: state.Generation}
	for _, generation := range [...]uint64{state.Generation, state.Generation + 1} {
		next := FirstGroup(files[(generation+1)%2])
		continued := next.Valid && next.ID == state.ID && next.Generation == generation+1
		if problem := c.read(files[generation%2], state.ID, generation, continued); problem != "" && c.Damage == nil {
			c.Damage = fmt.Errorf("commit journal: %s %s: %w", JournalNames[generation%2], problem, partitions.ErrDamaged)
		}
	}
	return c
}

// read adds the groups of one generation, and describes the damage that it finds.
//
// An invalid last group that reaches beyond the file may be truncated, or only have a corrupt length.
// If the journal is continued in the other file, the first group there says how many are missing.
func (c *JournalContents) read(file []byte, journal, generation uint64, continued bool) (problem string) {
	size := int64(len(file))
	if file == nil {
		return "is missing"
	}
	if g := FirstGroup(file); g.Valid && g.ID == journal && g.Generation > generation {
		return "is newer than the identity file"
	}
	end := int64(JournalBlock) // of the last valid group
	for at := end; at+JournalBlock <= size; {
		g := parseGroup(file, at, journal, generation)
		if !g.Valid {
			at += JournalBlock
			continue
		}
		if missing := c.add(&g); missing != 0 && problem == "" {
			problem = fmt.Sprintf("has lost %d commits before byte %d", missing, at)
		}
		c.Groups = append(c.Groups, JournalExtent{JournalNames[generation%2], at, at + g.length})
		at, end = g.end, g.end
	}
	switch {
	case problem != "":
		return problem
	case end+JournalBlock > size || !continued && parseGroup(file, end, journal, generation).end+JournalBlock > size:
		return fmt.Sprintf("is truncated at byte %d", size)
	case end == JournalBlock:
		if g := parseGroup(file, 0, journal, 0); !g.Valid || uint64(g.Number) != generation%2 {
			return "is corrupt, or belongs to another journal"
		}
	}
	return ""
}

// add adds the next valid group. It returns how many groups are missing before it, or 0 if the
// group's repeated headers account for them.
func (c *JournalContents) add(g *parsedGroup) (missing int64) {
	missing = int64(g.Number) - int64(c.groups)
	if g.Generation != c.generation {
		missing += int64(g.Prior)
	}
	c.generation, c.groups = g.Generation, g.Number+1
	if missing != 0 {
		c.addRecords(g.repeated)
	}
	c.addRecords(g.records)
	if missing == 1 {
		return 0
	}
	return missing
}

func (c *JournalContents) addRecords(records []JournalRecord) {
	for _, r := range records {
		known := c.Records[r.Replica]
		if len(known) > 0 && known[0].Sequence != r.Sequence {
			known = known[:0]
		}
		c.Records[r.Replica] = append(known, r)
	}
}

// FirstGroup returns the first group of the generation that a file holds, whichever that is.
func FirstGroup(file []byte) parsedGroup {
	if len(file) < 2*JournalBlock {
		return parsedGroup{}
	}
	header := file[JournalBlock:]
	return parseGroup(file, JournalBlock, binary.LittleEndian.Uint64(header[16:]), binary.LittleEndian.Uint64(header[24:]))
}
