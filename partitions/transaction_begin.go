package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// Begin opens a transaction in a partition. The leader proposes it together with the transaction's
// first batch, but it can commit without that batch.
//
// It is the payload of an EntryBegin, little endian:
//
//	+--------------+-----------+------------+------------+------------------+
//	| producer i64 | epoch i16 | number i64 | length u32 | transactional id |
//	+--------------+-----------+------------+------------+------------------+
type Begin struct {
	ID       string
	Producer id.Producer
	Epoch    int16
	Number   TransactionNumber
}

// AppendTo appends the payload of an EntryBegin to dst.
func (b Begin) AppendTo(dst []byte) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint16(le.AppendUint64(dst, uint64(b.Producer)), uint16(b.Epoch))
	dst = le.AppendUint32(le.AppendUint64(dst, uint64(b.Number)), uint32(len(b.ID)))
	return append(dst, b.ID...)
}

// ParseBegin decodes the payload of an EntryBegin. Errors unwrap to ErrMalformed.
func ParseBegin(payload []byte) (Begin, error) {
	d := fixed.Decoder{Rest: payload}
	b := decodeBegin(&d)
	if d.Short || len(d.Rest) > 0 || b.ID == "" {
		return Begin{}, fmt.Errorf("invalid entry for the start of a transaction (%d bytes): %w",
			len(payload), ErrMalformed)
	}
	return b, nil
}

func decodeBegin(d *fixed.Decoder) Begin {
	b := Begin{Producer: id.Producer(d.U64()), Epoch: int16(d.U16()), Number: TransactionNumber(d.U64())}
	b.ID = string(d.Take(d.Count(1)))
	d.Short = d.Short || b.Producer <= 0 || b.Epoch < 0 || b.Number <= 0
	return b
}

// Lost reports whether the transaction's EntryBegin was lost in a repair. Its id is then unknown,
// and Number is only a lower bound.
func (b *Begin) Lost() bool { return b.ID == "" }

// EndedBy reports whether a marker with a number ends the transaction. b may be nil.
func (b *Begin) EndedBy(n TransactionNumber) bool {
	return b != nil && (n == b.Number || b.Lost() && n > b.Number)
}
