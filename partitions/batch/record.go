package batch

import (
	"math"

	"troupe/partitions/id"
)

// Record is one record of a batch.
type Record struct {
	Offset    id.Offset
	Timestamp id.Timestamp
	Key       []byte // nil: no key, which differs from an empty one
	Value     []byte // nil: a tombstone
	Headers   []RecordHeader
}

// RecordHeader is a name and a value attached to a record. Names may repeat.
type RecordHeader struct {
	Key   string
	Value []byte // nil differs from empty
}

// One record. Every number is a zigzag varint; a length of -1 means nil:
//
//	+--------+------------+-----------------+--------------+---------+-----+-----------+-------+---------+----------+
//	| length | attributes | timestamp delta | offset delta | key len | key | value len | value | headers | header…  |
//	+--------+------------+-----------------+--------------+---------+-----+-----------+-------+---------+----------+
//	header: | key len | key | value len | value |
//
// length counts what follows it; attributes is one unused byte.

// smallestRecord is the size of a record without key, value and headers: seven one-byte fields.
const smallestRecord = 7

// view is a parsed record whose slices alias the batch.
type view struct {
	timestampDelta int64
	offsetDelta    int32
	key, value     []byte
	headers        int    // the number of headers
	headerBytes    []byte // the encoded headers, already validated
}

// readRecord parses the first record in body and returns the rest. It checks every length,
// including those of headers, and does not allocate.
func readRecord(body []byte, v *view) (rest []byte, ok bool) {
	if end := readPlainRecord(body, v); end > 0 {
		return body[end:], true
	}
	return readAnyRecord(body, v)
}

// readAnyRecord is readRecord for records of every form.
func readAnyRecord(body []byte, v *view) (rest []byte, ok bool) {
	length, at := varintAt(body, 0)
	if length < smallestRecord-1 || length > int64(len(body)-at) {
		return nil, false
	}
	end := at + int(length)
	b, rest := body[:end], body[end:]
	v.timestampDelta, at = varintAt(b, at+1) // after the attributes
	delta, at := varintAt(b, at)
	size, at := varintAt(b, at)
	v.key, at = bytesAt(b, at, size)
	size, at = varintAt(b, at)
	v.value, at = bytesAt(b, at, size)
	headers, at := varintAt(b, at)
	if at < 0 || uint64(delta) > math.MaxInt32 || uint64(headers) > math.MaxInt32 {
		return nil, false
	}
	v.offsetDelta, v.headers, b = int32(delta), int(headers), b[at:]
	v.headerBytes = b
	for range v.headers {
		var key []byte
		if key, b, ok = readBytes(b); !ok || key == nil {
			return nil, false
		}
		if _, b, ok = readBytes(b); !ok {
			return nil, false
		}
	}
	return rest, len(b) == 0
}

// varintAt decodes the varint at b[at] and returns the position after it. It returns 0 and -1 if the
// varint is truncated or too large, or if at is -1, so callers need to check only the last position.
// It and bytesAt are small enough to be inlined, which matters for the cost of each record.
func varintAt(b []byte, at int) (value int64, next int) {
	var u uint64
	for shift := 0; uint(at) < uint(len(b)) && (shift < 63 || b[at] < 2); shift += 7 {
		u |= uint64(b[at]&0x7f) << (shift & 63)
		at++
		if b[at-1] < 0x80 {
			return int64(u>>1) ^ -int64(u&1), at
		}
	}
	return 0, -1
}

// bytesAt returns the size bytes at b[at], or nil for the size -1. Positions are as in varintAt.
func bytesAt(b []byte, at int, size int64) (value []byte, next int) {
	if size == -1 {
		return nil, at
	}
	if at < 0 || uint64(size) > uint64(len(b)-at) {
		return nil, -1
	}
	next = at + int(size)
	return b[at:next:next], next
}

// appendHeaders decodes the headers of a view that readRecord filled.
func (v *view) appendHeaders(dst []RecordHeader) []RecordHeader {
	b := v.headerBytes
	for range v.headers {
		var key, value []byte
		key, b, _ = readBytes(b)
		value, b, _ = readBytes(b)
		dst = append(dst, RecordHeader{Key: string(key), Value: value})
	}
	return dst
}

// readBytes reads a length-prefixed byte string. The value is nil only for the length -1.
func readBytes(b []byte) (value, rest []byte, ok bool) {
	n, b, ok := readLength(b)
	switch {
	case !ok || n < -1 || n > len(b):
		return nil, nil, false
	case n == -1:
		return nil, b, true
	}
	return b[:n:n], b[n:], true
}

func readLength(b []byte) (int, []byte, bool) {
	n, rest, ok := readVarint(b)
	if n < math.MinInt32 || n > math.MaxInt32 {
		return 0, nil, false
	}
	return int(n), rest, ok
}

func readVarint(b []byte) (int64, []byte, bool) {
	v, next := varintAt(b, 0)
	if next < 0 {
		return 0, nil, false
	}
	return v, b[next:], true
}

// varintSize returns the encoded size of v.
func varintSize(v int64) int {
	n := 1
	for u := uint64(v)<<1 ^ uint64(v>>63); u >= 0x80; u >>= 7 {
		n++
	}
	return n
}

// bytesSize returns how many bytes appendBytes appends for v.
func bytesSize(v []byte) int {
	if v == nil {
		return 1
	}
	return varintSize(int64(len(v))) + len(v)
}

func appendBytes(dst, v []byte) []byte {
	if v == nil {
		return append(dst, 1) // -1 in zigzag
	}
	return append(appendVarint(dst, int64(len(v))), v...)
}

func appendVarint(dst []byte, v int64) []byte {
	u := uint64(v)<<1 ^ uint64(v>>63)
	for u >= 0x80 {
		dst = append(dst, byte(u)|0x80)
		u >>= 7
	}
	return append(dst, byte(u))
}
