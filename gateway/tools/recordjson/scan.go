package recordjson

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"
)

// field is a member of a record or header, in Troupe's lines or in those of kcat and rpk.
type field uint8

// The most common fields come first.
const (
	fieldValue field = iota
	fieldKey
	fieldTime
	fieldHeaders
	fieldTopic
	fieldPartition
	fieldOffset
	fieldValueBase64
	fieldKeyBase64
	fieldValueSchema
	fieldKeySchema
	fieldTimestamp
	fieldPayload
	fieldTS
	fieldTSType
	fieldBroker
	fieldOther
)

var fieldNames = [fieldOther]string{
	"value", "key", "time", "headers", "topic", "partition", "offset", "value_base64", "key_base64", "value_schema",
	"key_schema", "timestamp", "payload", "ts", "tstype", "broker",
}

// fieldSet has a bit for each field.
type fieldSet uint32

const (
	recordFields fieldSet = 1<<fieldTimestamp - 1
	headerFields fieldSet = 1<<fieldKey | 1<<fieldKeyBase64 | 1<<fieldValue | 1<<fieldValueBase64
)

// object is a JSON object whose members are not interpreted yet.
type object struct {
	values [fieldOther][]byte // as written; nil if missing
	has    fieldSet
	other  string // the name of the first member that is no field
}

func (o *object) hasOnly(allowed fieldSet) bool { return o.has&^allowed == 0 }

// firstOutside names a member that is not allowed. There must be one.
func (o *object) firstOutside(allowed fieldSet) string {
	if f := field(bits.TrailingZeros32(uint32(o.has &^ allowed))); f < fieldOther {
		return fieldNames[f]
	}
	return o.other
}

// scanner splits JSON text into the members of its objects, without copying them.
type scanner struct {
	text    []byte
	source  bytes.Buffer // of text; the decoder reads such a buffer in place
	decoder jsontext.Decoder
}

// A value that is kept as written may have duplicate names and half a surrogate pair.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// open starts on a text, and returns the kind of its first token.
func (s *scanner) open(text []byte) jsontext.Kind {
	s.text, s.source = text, *bytes.NewBuffer(text)
	s.decoder.Reset(&s.source, lenient...)
	return s.token()
}

// token reads a token and returns its kind, which is 0 after an error.
func (s *scanner) token() jsontext.Kind {
	t, _ := s.decoder.ReadToken()
	return t.Kind()
}

// value reads a value, and returns it as a part of the text.
func (s *scanner) value() ([]byte, error) {
	v, err := s.decoder.ReadValue()
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errors.New("the JSON object is incomplete; if objects span several lines, convert them with `jq -c .`")
	} else if err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", Cause(err))
	}
	end := int(s.decoder.InputOffset())
	return s.text[end-len(v) : end : end], nil
}

// Cause returns the reason and position of a JSON decoder's error, without the name of its package.
func Cause(err error) error {
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("%w, at byte %d", e.Err, e.ByteOffset+1)
	}
	return err
}

// scanLine reads a line that must be one object.
func (s *scanner) scanLine(line []byte, o *object, advice string) error {
	if !utf8.Valid(line) {
		return errors.New("the line is not valid UTF-8; convert the file, or put binary data in value_base64")
	}
	if kind := s.open(line); kind == '[' {
		return errors.New("expected one JSON object per line, got an array; convert it with `jq -c '.[]'`")
	} else if kind != '{' {
		return errors.New(`expected a JSON object such as {"key":"k","value":"v"}; for plain lines, ` + advice)
	}
	if err := s.scanMembers(o); err != nil {
		return err
	}
	if len(bytes.TrimSpace(line[s.decoder.InputOffset():])) > 0 {
		return errors.New("unexpected text after the JSON object; each line must have one object")
	}
	return nil
}

// scanMembers reads the rest of an object whose first token has been read.
func (s *scanner) scanMembers(o *object) error {
	for s.decoder.PeekKind() != '}' {
		quoted, err := s.value()
		if err != nil {
			return err
		}
		value, err := s.value()
		if err != nil {
			return err
		}
		f, name := fieldOf(quoted)
		switch {
		case f == fieldOther && o.has&(1<<f) == 0:
			o.other = name
		case f == fieldOther:
		case o.values[f] != nil:
			return fmt.Errorf("the field %q is given twice", name)
		default:
			o.values[f] = value
		}
		o.has |= 1 << f
	}
	s.token()
	return nil
}

// fieldOf returns the field with a quoted name, in upper or lower case.
func fieldOf(quoted []byte) (field, string) {
	for f, name := range &fieldNames {
		if name == string(quoted[1:len(quoted)-1]) {
			return field(f), name
		}
	}
	name, _ := jsontext.AppendUnquote(nil, quoted) // an invalid name matches none
	if f := slices.Index(fieldNames[:], strings.ToLower(string(name))); f >= 0 {
		return field(f), fieldNames[f]
	}
	return fieldOther, string(name)
}
