package batch

// plainPrefix covers the fields of a plain record before its key: four varints of up to two bytes,
// and the attributes. It is a power of two, so that masked positions need no bounds check.
const plainPrefix = 16

// readPlainRecord parses the most common form of record: it has no headers, and each varint has one
// or two bytes. It returns the record's size, or 0 for anything else, which readAnyRecord must then
// judge. Whatever it accepts, readAnyRecord accepts with the same result.
func readPlainRecord(body []byte, v *view) (end int) {
	if len(body) < plainPrefix {
		return 0
	}
	const mask = plainPrefix - 1
	p := (*[plainPrefix]byte)(body)
	length, at := shortVarint(p[0], p[1], 0)
	end = at + int(length>>1)
	timestamp, at := shortVarint(p[(at+1)&mask], p[(at+2)&mask], at+1) // after the attributes
	delta, at := shortVarint(p[at&mask], p[(at+1)&mask], at)
	keySize, at := shortVarint(p[at&mask], p[(at+1)&mask], at)
	if (length|timestamp|delta|keySize) > maxShortVarint || (length|delta)&1 != 0 || end > len(body) {
		return 0
	}
	key, valueAt := at, at+int(keySize>>1)
	if keySize&1 != 0 && keySize != nilSize || valueAt+1 >= end {
		return 0
	}
	size, at := shortVarint(body[valueAt], body[valueAt+1], valueAt)
	if size > maxShortVarint || size&1 != 0 || at+int(size>>1) != end-1 || body[end-1] != 0 {
		return 0
	}
	v.timestampDelta, v.offsetDelta = int64(timestamp>>1)^-int64(timestamp&1), int32(delta>>1)
	v.key, v.value, v.headers, v.headerBytes = nil, body[at:end-1:end-1], 0, nil
	if keySize != nilSize {
		v.key = body[key:valueAt:valueAt]
	}
	return end
}

const (
	maxShortVarint = 1<<14 - 1
	nilSize        = 1 // -1 in zigzag
)

// shortVarint decodes the varint at position at, whose first bytes are first and second. The result
// is still in zigzag form, and above maxShortVarint if the varint has more than two bytes.
func shortVarint(first, second byte, at int) (zigzag uint, next int) {
	if first < 0x80 {
		return uint(first), at + 1
	}
	return uint(first&0x7f) | uint(second)<<7, at + 2
}
