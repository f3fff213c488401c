package recordjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"unicode/utf8"

	"troupe/gateway/client"
	"troupe/gateway/tools/display"
)

// Decoded is a key or value that was converted to JSON with its schema.
type Decoded struct {
	JSON    []byte `json:"-"`
	ID      int    `json:"id,omitempty"`
	GUID    string `json:"guid,omitempty"`
	Type    string `json:"type"`
	Message string `json:"message,omitempty"` // Protobuf only
}

// Header is a record header. Key is always set; if it is not valid UTF-8, KeyBase64 has its exact bytes.
type Header struct {
	Key         string  `json:"key"`
	KeyBase64   string  `json:"key_base64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 string  `json:"value_base64,omitempty"`
}

// Headers converts headers. The result is not nil.
func Headers(headers []client.Header) []Header {
	all := make([]Header, len(headers))
	for i, h := range headers {
		all[i] = Header{Key: h.Key, KeyBase64: display.CodedText(h.Key)}
		all[i].Value, all[i].ValueBase64 = display.JSONText(h.Value)
	}
	return all
}

const timeLayout = "2006-01-02T15:04:05.000Z"

// Time formats a record's timestamp to the millisecond, in UTC.
func Time(r *client.Record) string { return r.Timestamp.UTC().Format(timeLayout) }

// Append appends a record as one line, with its line feed. Bytes that are not valid UTF-8 go in a base64
// field instead. A missing key or value is null.
func Append(dst []byte, r *client.Record) []byte { return AppendDecoded(dst, r, nil, nil) }

// AppendDecoded is like Append, but embeds the JSON of a key or value that is not nil, and names its
// schema.
func AppendDecoded(dst []byte, r *client.Record, key, value *Decoded) []byte {
	p := printer{out: append(dst, '{')}
	p.record(r, key, value)
	return append(p.out, '\n')
}

// AppendInPieces is like Append without the line feed, but needs little memory for a large record. Between its
// pieces it calls drain, which may write the buffer, and returns the one to go on with. The object starts with
// members, which is empty or ends with a comma.
func AppendInPieces(dst []byte, members string, r *client.Record, drain func([]byte) []byte) []byte {
	p := printer{out: append(append(dst, '{'), members...), drain: drain}
	p.record(r, nil, nil)
	return p.out
}

// pieceBytes is how much of a key or value is converted at a time. It is a multiple of 3, for base64.
const pieceBytes = 3 << 11

type printer struct {
	out   []byte
	drain func([]byte) []byte // may be nil
}

func (p *printer) add(text string) { p.out = append(p.out, text...) }

func (p *printer) endPiece() {
	if p.drain != nil {
		p.out = p.drain(p.out)
	}
}

// record adds the members of a record, and ends its object.
func (p *printer) record(r *client.Record, key, value *Decoded) {
	p.add(`"topic":`)
	p.text([]byte(r.Topic))
	p.out = strconv.AppendInt(append(p.out, `,"partition":`...), int64(r.Partition), 10)
	p.out = strconv.AppendInt(append(p.out, `,"offset":`...), int64(r.Offset), 10)
	p.out = r.Timestamp.UTC().AppendFormat(append(p.out, `,"time":"`...), timeLayout)
	p.add(`"`)
	p.part("key", r.Key, key)
	p.part("value", r.Value, value)
	separator := `,"headers":[`
	for _, h := range r.Headers {
		p.out, separator = append(append(p.out, separator...), `{"key":`...), ","
		if p.text([]byte(h.Key)); !utf8.ValidString(h.Key) {
			p.base64("key", []byte(h.Key))
		}
		p.part("value", h.Value, nil)
		p.add("}")
		p.endPiece()
	}
	if len(r.Headers) > 0 {
		p.add("]")
	}
	p.add("}")
}

// name starts a member other than an object's first.
func (p *printer) name(name, suffix string) {
	p.out = append(append(append(append(p.out, `,"`...), name...), suffix...), `":`...)
}

// part adds a key or value.
func (p *printer) part(name string, data []byte, decoded *Decoded) {
	p.name(name, "")
	if decoded != nil {
		if out := bytes.NewBuffer(p.out); json.Compact(out, decoded.JSON) == nil { // it may be nested too deeply
			p.out = out.Bytes()
			p.name(name, "_schema")
			schema, _ := json.Marshal(decoded) // cannot fail
			p.out = append(p.out, schema...)
			return
		}
	}
	switch {
	case data == nil:
		p.add("null")
	case utf8.Valid(data):
		p.text(data)
	default:
		p.add("null")
		p.base64(name, data)
	}
}

func (p *printer) base64(name string, data []byte) {
	p.name(name, "_base64")
	p.add(`"`)
	for piece := range slices.Chunk(data, pieceBytes) {
		p.out = base64.StdEncoding.AppendEncode(p.out, piece)
		p.endPiece()
	}
	p.add(`"`)
}

// lineBreaks has the characters that JSON allows in a string, but at which some readers end a line.
var lineBreaks = []struct{ char, escape []byte }{
	{[]byte("\u0085"), []byte(`\u0085`)}, {[]byte("\u2028"), []byte(`\u2028`)}, {[]byte("\u2029"), []byte(`\u2029`)},
}

// text adds a string. Invalid bytes become U+FFFD.
func (p *printer) text(data []byte) {
	p.add(`"`)
	for len(data) > 0 {
		n := min(len(data), pieceBytes)
		for n < len(data) && n < pieceBytes+utf8.UTFMax && !utf8.RuneStart(data[n]) {
			n++
		}
		start := len(p.out)
		p.out, _ = jsontext.AppendQuote(p.out, data[:n])
		escaped := p.out[start+1 : len(p.out)-1]
		for _, b := range lineBreaks {
			if bytes.Contains(escaped, b.char) {
				escaped = bytes.ReplaceAll(escaped, b.char, b.escape)
			}
		}
		p.out, data = append(p.out[:start], escaped...), data[n:]
		p.endPiece()
	}
	p.add(`"`)
}
