package jsontext

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math"
	"strconv"
	"unicode/utf8"
)

// unpacker converts msgpack to JSON: https://github.com/msgpack/msgpack/blob/master/spec.md
//
// Integers keep every digit. A type that JSON lacks becomes a string that names the type.
type unpacker struct {
	in     []byte
	out    []byte
	bad    bool
	inName bool // a map key is being converted
}

// maxDepth limits the nesting of msgpack values.
const maxDepth = 64

// FromMsgpack returns the JSON text of exactly one msgpack value, or nil and false.
func FromMsgpack(b []byte) ([]byte, bool) {
	u := &unpacker{in: b}
	if u.value(0); u.bad || len(u.in) > 0 {
		return nil, false
	}
	return u.out, true
}

// StartsMsgpackContainer reports whether b starts as a msgpack map or array does.
func StartsMsgpackContainer(b []byte) bool {
	return len(b) > 0 && (b[0] >= 0x80 && b[0] <= 0x9f || b[0] >= 0xdc && b[0] <= 0xdf)
}

// take consumes n bytes. If there are fewer, it sets u.bad and returns nil.
func (u *unpacker) take(n uint64) []byte {
	if u.bad || n > uint64(len(u.in)) {
		u.bad = true
		return nil
	}
	taken := u.in[:n]
	u.in = u.in[n:]
	return taken
}

// number reads a big-endian unsigned integer of width bytes.
func (u *unpacker) number(width int) uint64 {
	var wide [8]byte
	copy(wide[8-width:], u.take(uint64(width)))
	return binary.BigEndian.Uint64(wide[:])
}

func (u *unpacker) value(depth int) {
	first := u.take(1)
	if u.bad || depth > maxDepth {
		u.bad = true
		return
	}
	switch c := first[0]; {
	case c <= 0x7f:
		u.out = strconv.AppendInt(u.out, int64(c), 10)
	case c <= 0x8f:
		u.list('{', uint64(c&15), depth)
	case c <= 0x9f:
		u.list('[', uint64(c&15), depth)
	case c <= 0xbf:
		u.text(u.take(uint64(c & 31)))
	case c >= 0xe0:
		u.out = strconv.AppendInt(u.out, int64(int8(c)), 10)
	case c == 0xc0:
		u.out = append(u.out, "null"...)
	case c == 0xc2 || c == 0xc3:
		u.out = strconv.AppendBool(u.out, c == 0xc3)
	case c >= 0xc4 && c <= 0xc6:
		u.binary("bytes", u.take(u.number(1<<(c-0xc4))))
	case c >= 0xc7 && c <= 0xc9:
		n := u.number(1 << (c - 0xc7))
		u.extension(n)
	case c == 0xca:
		u.float(float64(math.Float32frombits(uint32(u.number(4)))), 32)
	case c == 0xcb:
		u.float(math.Float64frombits(u.number(8)), 64)
	case c >= 0xcc && c <= 0xcf:
		u.out = strconv.AppendUint(u.out, u.number(1<<(c-0xcc)), 10)
	case c >= 0xd0 && c <= 0xd3:
		width := 1 << (c - 0xd0)
		shift := 64 - 8*width // for sign extension
		u.out = strconv.AppendInt(u.out, int64(u.number(width)<<shift)>>shift, 10)
	case c >= 0xd4 && c <= 0xd8:
		u.extension(1 << (c - 0xd4))
	case c >= 0xd9 && c <= 0xdb:
		u.text(u.take(u.number(1 << (c - 0xd9))))
	case c == 0xdc || c == 0xdd:
		u.list('[', u.number(2<<(c-0xdc)), depth)
	case c == 0xde || c == 0xdf:
		u.list('{', u.number(2<<(c-0xde)), depth)
	default: // 0xc1 is never used
		u.bad = true
	}
}

// list converts an array or map of n entries. Each consumes at least one byte, so a bogus count
// fails quickly.
func (u *unpacker) list(open byte, n uint64, depth int) {
	u.out = append(u.out, open)
	for i := uint64(0); i < n && !u.bad; i++ {
		if i > 0 {
			u.out = append(u.out, ',')
		}
		if open == '{' {
			u.name(depth)
			u.out = append(u.out, ':')
		}
		u.value(depth + 1)
	}
	u.out = append(u.out, open+2) // the closing bracket
}

// name converts a map key. JSON keys must be strings, so any other value is quoted. A map within a
// key is refused, because each level of quoting would double the size.
func (u *unpacker) name(depth int) {
	began := len(u.out)
	u.bad, u.inName = u.bad || u.inName, true
	u.value(depth + 1)
	u.inName = false
	if name := string(u.out[began:]); !u.bad && name[0] != '"' {
		u.out = u.out[:began]
		u.text([]byte(name))
	}
}

func (u *unpacker) text(b []byte) {
	if !utf8.Valid(b) {
		u.binary("bytes", b)
		return
	}
	var quoted bytes.Buffer
	writer := json.NewEncoder(&quoted)
	writer.SetEscapeHTML(false) // the template escapes it
	u.bad = u.bad || writer.Encode(string(b)) != nil
	u.out = append(u.out, bytes.TrimSpace(quoted.Bytes())...)
}

// float writes the shortest representation that round-trips.
func (u *unpacker) float(f float64, bits int) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		u.text([]byte(strconv.FormatFloat(f, 'g', -1, bits)))
		return
	}
	u.out = strconv.AppendFloat(u.out, f, 'g', -1, bits)
}

func (u *unpacker) binary(what string, b []byte) {
	u.text([]byte(what + ":" + base64.StdEncoding.EncodeToString(b)))
}

func (u *unpacker) extension(n uint64) {
	kind := u.number(1)
	u.binary("extension "+strconv.Itoa(int(int8(kind))), u.take(n))
}
