package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// The supported checkpoint versions. Any other is ErrNewer. Version 2 is written only if there is
// an assignment version, so a partition whose replicas never changed keeps the format that every
// release reads. Version 3 is written only if there are sections (checkpoint_sections.go), which
// need feature level 6.
const (
	checkpointVersion         = 1
	checkpointAssignedVersion = 2
	checkpointSectionsVersion = 3
)

// A checkpoint, little endian, no padding; the storage layer adds the checksum.
//
//	 0        1         9        17
//	+---------+---------+---------+-----------+
//	| version | index   | term    | autoleave |
//	+---------+---------+---------+-----------+
//	| voters  | outgoing | learners | learners next |   each: count u32, then count × replica u64
//	+---------+----------+----------+---------------+
//	| nodes: count u32, then count × { replica u64, node u64 }  |
//	+------------+-------------+-----------+-------+------------+
//	| assignment | next offset | log start | clock |     i64 each; assignment not in version 1, above 0 in version 2
//	+------------+-------------+-----------+-------+
//	| producers: count u32, then count × { producer i64, epoch i16, touched u64,       |
//	|            batches u8, then batches × { first i32, final i32, base i64 } }       |
//	+-----------+---------------------+------------------------------------------------+
//	| folded u8 | length u32 | fold   |   folded = 0: no length and no fold
//	+-----------+------------+--------+
//	| sections, in version 3 only     |
//	+---------------------------------+
//
// Empty lists and absent ones are the same. Equal checkpoints have equal bytes, and whatever parses encodes to the bytes
// it was parsed from.

// AppendTo appends the encoded checkpoint to dst and returns the result.
func (c *Checkpoint) AppendTo(dst []byte) []byte {
	le := binary.LittleEndian
	version, sections := byte(checkpointVersion), c.encodeSections()
	if sections != nil {
		version = checkpointSectionsVersion
	} else if c.Assignment > 0 {
		version = checkpointAssignedVersion
	}
	dst = append(dst, version)
	dst = le.AppendUint64(dst, uint64(c.Index))
	dst = le.AppendUint64(dst, uint64(c.Term))
	dst = appendBool(dst, c.Configuration.AutoLeave)
	for _, list := range c.Configuration.Lists() {
		dst = le.AppendUint32(dst, uint32(len(*list)))
		for _, r := range *list {
			dst = le.AppendUint64(dst, uint64(r))
		}
	}
	dst = le.AppendUint32(dst, uint32(len(c.Nodes)))
	for _, n := range c.Nodes {
		dst = le.AppendUint64(dst, uint64(n.Replica))
		dst = le.AppendUint64(dst, uint64(n.Node))
	}
	if version >= checkpointAssignedVersion {
		dst = le.AppendUint64(dst, uint64(c.Assignment))
	}
	dst = le.AppendUint64(dst, uint64(c.NextOffset))
	dst = le.AppendUint64(dst, uint64(c.LogStart))
	dst = le.AppendUint64(dst, uint64(c.Clock))
	dst = le.AppendUint32(dst, uint32(len(c.Producers)))
	for i := range c.Producers {
		dst = c.Producers[i].appendTo(dst)
	}
	dst = appendBool(dst, c.Fold != nil)
	if c.Fold != nil {
		dst = le.AppendUint32(dst, uint32(len(c.Fold)))
		dst = append(dst, c.Fold...)
	}
	return append(dst, sections...)
}

// Lists returns the four lists in encoding order.
func (c *Configuration) Lists() [4]*[]id.Replica {
	return [4]*[]id.Replica{&c.Voters, &c.Outgoing, &c.Learners, &c.LearnersNext}
}

func (p *ProducerState) appendTo(dst []byte) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint64(dst, uint64(p.Producer))
	dst = le.AppendUint16(dst, uint16(p.Epoch))
	dst = le.AppendUint64(dst, uint64(p.Touched))
	dst = append(dst, byte(len(p.Last)))
	for _, a := range p.Last {
		dst = le.AppendUint32(dst, uint32(a.First))
		dst = le.AppendUint32(dst, uint32(a.Final))
		dst = le.AppendUint64(dst, uint64(a.Base))
	}
	return dst
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// ParseCheckpoint decodes the output of AppendTo. The result shares no memory with b. It returns
// ErrMalformed for invalid input, and ErrNewer for an unknown version.
func ParseCheckpoint(b []byte) (*Checkpoint, error) {
	d := fixed.Decoder{Rest: b}
	version := d.U8()
	if !d.Short && (version < checkpointVersion || version > checkpointSectionsVersion) {
		return nil, fmt.Errorf("unsupported checkpoint version %d: this broker supports up to %d: %w",
			version, checkpointSectionsVersion, ErrNewer)
	}
	c := &Checkpoint{Index: id.Index(d.U64()), Term: id.Term(d.U64())}
	c.Configuration.AutoLeave = d.Bool()
	for _, list := range c.Configuration.Lists() {
		*list = make([]id.Replica, d.Count(8))
		for i := range *list {
			(*list)[i] = id.Replica(d.U64())
		}
		*list = fixed.NilIfEmpty(*list)
	}
	c.Nodes = make([]Placed, d.Count(16))
	for i := range c.Nodes {
		c.Nodes[i] = Placed{Replica: id.Replica(d.U64()), Node: id.Node(d.U64())}
	}
	c.Nodes = fixed.NilIfEmpty(c.Nodes)
	if version >= checkpointAssignedVersion {
		c.Assignment = id.Offset(d.U64())
		d.Short = d.Short || c.Assignment < 0 || c.Assignment == 0 && version == checkpointAssignedVersion
	}
	c.NextOffset, c.LogStart, c.Clock = id.Offset(d.U64()), id.Offset(d.U64()), id.Timestamp(d.U64())
	c.Producers = make([]ProducerState, d.Count(producerBytes))
	for i := range c.Producers {
		c.Producers[i] = decodeProducer(&d)
	}
	c.Producers = fixed.NilIfEmpty(c.Producers)
	if d.Bool() {
		c.Fold = append([]byte{}, d.Take(d.Count(1))...)
	}
	if version == checkpointSectionsVersion {
		if err := c.decodeSections(&d); err != nil {
			return nil, err
		}
	}
	if d.Short || len(d.Rest) > 0 {
		return nil, fmt.Errorf("cannot decode checkpoint of %d bytes: %w", len(b), ErrMalformed)
	}
	return c, nil
}

// The encoded sizes of a producer without batches, and of one batch.
const (
	producerBytes = 8 + 2 + 8 + 1
	appendedBytes = 4 + 4 + 8
)

func decodeProducer(d *fixed.Decoder) ProducerState {
	p := ProducerState{Producer: id.Producer(d.U64()), Epoch: int16(d.U16()), Touched: id.Index(d.U64())}
	n := int(d.U8())
	if n*appendedBytes > len(d.Rest) {
		d.Short = true
		return p
	}
	for range n {
		p.Last = append(p.Last, Appended{First: int32(d.U32()), Final: int32(d.U32()), Base: id.Offset(d.U64())})
	}
	return p
}
