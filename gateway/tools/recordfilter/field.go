package recordfilter

import (
	"bytes"
	"unicode/utf8"

	"troupe/gateway/tools/jsontext"
	"troupe/gateway/tools/schemaclient"
)

// kind is the type of a field or literal.
type kind uint8

const (
	kindMissing kind = iota
	kindUnset        // a null key or value: it equals null, but does not exist
	kindNull
	kindBool
	kindNumber
	kindText      // a string, or the bytes of a key, value or header
	kindContainer // an object or array
)

// value is a field's content or a literal. text has a string without its quotes, and anything else
// as JSON.
type value struct {
	kind kind
	text []byte
}

// jsonValue classifies valid JSON that has no surrounding white space.
func jsonValue(raw []byte) value {
	switch raw[0] {
	case 'n':
		return value{kind: kindNull}
	case 't', 'f':
		return value{kindBool, raw}
	case '{', '[':
		return value{kindContainer, raw}
	case '"':
		if bytes.IndexByte(raw, '\\') < 0 && utf8.Valid(raw) {
			return value{kindText, raw[1 : len(raw)-1]}
		}
		return value{kindText, []byte(unquote(raw))}
	}
	return value{kindNumber, raw}
}

// field names what a comparison reads.
type field struct {
	header bool              // path is a header's name
	part   schemaclient.Part // otherwise
	nested bool              // path leads into the part
	path   string
	every  bool // with header: any header of that name may match, not only the first
}

// content is a key or value. It is converted on first use.
type content struct {
	stored []byte
	whole  value // kindMissing until it is decoded
	parsed bool
	json   []byte // if parsed: valid JSON, or nil
}

// part returns the current record's key or value, decoded.
func (f *Filter) part(which schemaclient.Part) *content {
	c := &f.parts[which]
	if c.whole.kind != kindMissing {
		return c
	}
	if c.stored == nil {
		c.whole.kind = kindUnset
	} else if decoded := bytes.TrimSpace(f.decoder.JSON(which)); len(decoded) > 0 {
		c.whole = jsonValue(decoded)
	} else {
		c.whole = value{kindText, c.stored}
	}
	return c
}

// document returns the content as valid JSON, or nil if it has no fields.
func (c *content) document() []byte {
	if c.parsed {
		return c.json
	}
	c.parsed = true
	if text := c.whole.text; jsontext.Structured(text) {
		c.json = text
	} else if jsontext.StartsMsgpackContainer(text) {
		c.json, _ = jsontext.FromMsgpack(text)
	}
	return c.json
}

// read returns a field of the current record. Of headers with the same name, it returns the first.
func (f *Filter) read(at *field) value {
	switch {
	case at.header:
		for _, h := range f.headers {
			if h.Key == at.path {
				return headerValue(h.Value)
			}
		}
	case !at.nested:
		return f.part(at.part).whole
	default:
		if raw, ok := f.followPath(f.part(at.part).document(), at.path); ok {
			return jsonValue(raw)
		}
	}
	return value{}
}

func headerValue(data []byte) value {
	if data == nil {
		return value{kind: kindNull}
	}
	return value{kindText, data}
}
