package jsontext

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// unpacker converts msgpack to JSON: https://github.com/msgpack/msgpack/blob/master/spec.md
//
// Integers keep every digit, and maps their order. A type that JSON lacks becomes a string that names the
// type. The library reads only headers and scalars, because it trusts lengths and recurses without a limit.
type unpacker struct {
	in     *bytes.Buffer
	from   *msgpack.Decoder // reads in, without a buffer of its own
	out    []byte
	bad    bool
	inName bool // a map key is being converted
}

// maxDepth limits the nesting of msgpack values.
const maxDepth = 64

// FromMsgpack returns the JSON text of exactly one msgpack value, or nil and false.
func FromMsgpack(b []byte) ([]byte, bool) {
	in := bytes.NewBuffer(b)
	u := &unpacker{in: in, from: msgpack.NewDecoder(in)}
	if u.value(0); u.bad || in.Len() > 0 {
		return nil, false
	}
	return u.out, true
}

// StartsMsgpackContainer reports whether b starts as a msgpack map or array does.
func StartsMsgpackContainer(b []byte) bool {
	return len(b) > 0 && (b[0] >= 0x80 && b[0] <= 0x9f || b[0] >= 0xdc && b[0] <= 0xdf)
}

// take consumes the n bytes that a header announced. If there are fewer, it sets u.bad and returns nil.
func (u *unpacker) take(n int, err error) []byte {
	if u.bad = err != nil || n < 0 || n > u.in.Len(); u.bad {
		return nil
	}
	return u.in.Next(n)
}

func (u *unpacker) value(depth int) {
	c, err := u.from.PeekCode()
	switch {
	case u.bad || err != nil || depth > maxDepth:
		u.bad = true
	case msgpcode.IsFixedMap(c) || c == msgpcode.Map16 || c == msgpcode.Map32:
		u.list('{', u.from.DecodeMapLen, depth)
	case msgpcode.IsFixedArray(c) || c == msgpcode.Array16 || c == msgpcode.Array32:
		u.list('[', u.from.DecodeArrayLen, depth)
	case msgpcode.IsString(c):
		u.text(u.take(u.from.DecodeBytesLen()))
	case msgpcode.IsBin(c):
		u.binary("bytes", u.take(u.from.DecodeBytesLen()))
	case msgpcode.IsExt(c):
		kind, n, err := u.from.DecodeExtHeader()
		u.binary(fmt.Sprint("extension ", kind), u.take(n, err))
	default:
		scalar, err := u.from.DecodeInterface()
		u.bad = err != nil
		switch text := fmt.Sprint(scalar); text {
		case "<nil>":
			u.out = append(u.out, "null"...)
		case "NaN", "+Inf", "-Inf":
			u.text([]byte(text))
		default:
			u.out = append(u.out, text...)
		}
	}
}

// list converts an array or map. Each entry consumes at least one byte, so a bogus count
// fails quickly.
func (u *unpacker) list(open byte, length func() (int, error), depth int) {
	n, err := length()
	u.bad = err != nil || n < 0
	u.out = append(u.out, open)
	for i := 0; i < n && !u.bad; i++ {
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

func (u *unpacker) binary(what string, b []byte) {
	u.text([]byte(what + ":" + base64.StdEncoding.EncodeToString(b)))
}
