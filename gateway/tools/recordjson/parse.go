package recordjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/schema"
)

// Parsed is the record that a line describes.
type Parsed struct {
	Key, Value []byte
	// KeySchema and ValueSchema are set if Key or Value is the JSON of a decoded one. Their own JSON is nil.
	KeySchema, ValueSchema *Decoded
	Headers                []client.Header
	Time                   time.Time // zero if the line has none
	TimeIsNumber           bool
	Partition              int32 // -1 if the line has none
}

// CheckTime returns an error if Time is a number that falls in 1970, as seconds do.
func (p *Parsed) CheckTime() error {
	if utc := p.Time.UTC(); p.TimeIsNumber && utc.Year() == 1970 {
		return fmt.Errorf(`"time" is in milliseconds, so %d is in 1970; multiply seconds by 1000, omit it for `+
			`the current time, or write %q if you mean that`, utc.UnixMilli(), utc.Format(time.RFC3339Nano))
	}
	return nil
}

// Parser parses lines. It accepts every line that Append prints. It is not safe for concurrent use.
type Parser struct {
	// Advice says how to send each line as a value. It ends the error for a line that is not meant as a record.
	Advice string
	// MaxHeaders limits a record's headers, if it is positive.
	MaxHeaders int

	scanner
}

// Parse parses one line. The result's key and value may refer to it.
func (r *Parser) Parse(line []byte) (p Parsed, err error) {
	var o object
	if err := r.scanLine(line, &o, r.Advice); err != nil {
		return p, err
	}
	kcat := o.isKcat()
	switch {
	case kcat:
		o.values[fieldValue], o.values[fieldTime] = o.values[fieldPayload], o.values[fieldTS]
	case o.isRpk():
		if o.values[fieldTime] = o.values[fieldTimestamp]; hasReplacement(line) {
			return p, errReplacement
		}
	case !o.hasOnly(recordFields):
		return p, fmt.Errorf("unknown field %.64q; a record has key, value, headers and time. To send each line as "+
			"a value, %s", o.firstOutside(recordFields), r.Advice)
	}
	if o.values[fieldValue] == nil && isNull(o.values[fieldValueBase64]) {
		return p, errors.New(`the record has no "value"; for a tombstone, use "value": null`)
	}
	if p.Partition, err = parsePartition(o.values[fieldPartition]); err != nil {
		return p, err
	}
	if p.Key, p.KeySchema, err = o.part(fieldKey, fieldKeyBase64, fieldKeySchema); err != nil {
		return p, err
	}
	if p.Value, p.ValueSchema, err = o.part(fieldValue, fieldValueBase64, fieldValueSchema); err != nil {
		return p, err
	}
	if when := o.values[fieldTime]; !isNull(when) {
		p.TimeIsNumber = when[0] != '"'
		if p.Time, err = parseTime(when); err != nil {
			return p, err
		}
	}
	if headers := o.values[fieldHeaders]; !isNull(headers) {
		p.Headers, err = r.parseHeaders(headers, kcat)
	}
	return p, err
}

func isNull(raw []byte) bool { return raw == nil || string(raw) == "null" }

// wrongType returns the error for a field's value.
func wrongType(f field, raw []byte) error {
	name := map[byte]string{'"': "string", '{': "object", '[': "array", 't': "bool", 'f': "bool"}[raw[0]]
	if name == "" {
		name = fmt.Sprintf("number %.40s", raw)
	}
	return fmt.Errorf("%q cannot be a JSON %s", fieldNames[f], name)
}

func parsePartition(raw []byte) (int32, error) {
	if isNull(raw) {
		return -1, nil
	}
	n, err := strconv.ParseInt(string(raw), 10, 32)
	if err != nil {
		return 0, wrongType(fieldPartition, raw)
	}
	return int32(n), nil
}

// part returns a key or value. If it was decoded with a schema, it stays JSON.
func (o *object) part(plain, coded, decodedWith field) (data []byte, d *Decoded, err error) {
	if raw := o.values[decodedWith]; !isNull(raw) {
		d = new(Decoded)
		decoder := json.NewDecoder(bytes.NewReader(raw))
		if decoder.DisallowUnknownFields(); decoder.Decode(d) != nil {
			return nil, nil, fmt.Errorf(`%q must be an object such as {"id":1,"type":"AVRO"}`, fieldNames[decodedWith])
		} else if isNull(o.values[coded]) {
			return o.values[plain], d, nil
		}
	}
	data, err = o.bytes(plain, coded)
	return data, d, err
}

// bytes returns the bytes of a field and its base64 counterpart. A string is its text, null is nil, and any
// other JSON value is kept as written.
func (o *object) bytes(plain, coded field) ([]byte, error) {
	raw, inBase64 := o.values[plain], o.values[coded]
	switch {
	case isNull(inBase64) && isNull(raw):
		return nil, nil
	case isNull(inBase64) && raw[0] != '"':
		return raw, nil
	case isNull(inBase64):
		return unquote(plain, raw)
	case !isNull(raw):
		return nil, fmt.Errorf("%s and %s cannot both be set", fieldNames[plain], fieldNames[coded])
	}
	text, err := unquote(coded, inBase64)
	if err != nil {
		return nil, err
	}
	data, err := base64.StdEncoding.AppendDecode([]byte{}, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", fieldNames[coded], err)
	}
	return data, nil
}

// unquote returns the text of a field that must be a string.
func unquote(f field, raw []byte) ([]byte, error) {
	if raw[0] != '"' {
		return nil, wrongType(f, raw)
	} else if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1 : len(raw)-1], nil
	}
	text, err := jsontext.AppendUnquote(make([]byte, 0, len(raw)), raw)
	if err != nil { // the line is valid otherwise
		return nil, fmt.Errorf(`%q has half of a surrogate pair, such as \ud83d, which is no character; the text `+
			"was probably cut inside an emoji", fieldNames[f])
	}
	return text, nil
}

// parseTime parses a time with a zone, as in RFC 3339 or SQL, or milliseconds since 1970.
func parseTime(raw []byte) (time.Time, error) {
	if raw[0] != '"' {
		if millis, err := strconv.ParseInt(string(raw), 10, 64); err == nil && millis >= -1 {
			return time.UnixMilli(millis), nil
		}
	}
	text, _ := unquote(fieldTime, raw) // other types fail below
	var t time.Time
	if t.UnmarshalText(text) == nil && t.UnixMilli() >= -1 {
		return t, nil
	}
	// A producer that sends microseconds yields years beyond 9999, which time.Parse rejects. The
	// calendar repeats every 400 years.
	digits, rest, _ := strings.Cut(string(text), "-")
	if year, err := strconv.Atoi(digits); err == nil && len(digits) >= 4 && len(digits) <= 9 {
		near := 2000 + year%400
		t, err := time.Parse(time.RFC3339, schema.StandardTimestamp(fmt.Sprintf("%d-%s", near, rest)))
		if t = t.UTC().AddDate(year-near, 0, 0); err == nil && !t.Before(time.UnixMilli(-1)) {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf(`invalid "time" %.40s: must be a time from 1970 on with a zone, `+
		`such as "2015-05-17T10:05:03Z", or milliseconds since 1970`, raw)
}

var errHeadersShape = errors.New(`"headers" must be an array such as [{"key":"k","value":"v"}]`)

// parseHeaders parses an array of objects, or kcat's array of names and values in turn.
func (r *Parser) parseHeaders(array []byte, kcat bool) (all []client.Header, err error) {
	if r.open(array) != '[' {
		return nil, errHeadersShape
	}
	for r.decoder.PeekKind() != ']' {
		var o object
		switch {
		case len(all) == r.MaxHeaders && r.MaxHeaders > 0:
			return nil, fmt.Errorf("a record can have at most %d headers", r.MaxHeaders)
		case kcat:
			err = r.scanPair(&o)
		case r.token() != '{':
			err = errHeadersShape
		default:
			if err = r.scanMembers(&o); err == nil && !o.hasOnly(headerFields) {
				err = fmt.Errorf("unknown field %.64q; a header has key and value", o.firstOutside(headerFields))
			}
		}
		var h client.Header
		if err == nil {
			h, err = o.header()
		}
		if err != nil {
			return nil, fmt.Errorf("header %d: %w", len(all)+1, err)
		}
		all = append(all, h)
	}
	return all, nil
}

func (o *object) header() (h client.Header, err error) {
	var key []byte
	switch {
	case !isNull(o.values[fieldKeyBase64]): // it takes precedence, because the key is then only an approximation
		o.values[fieldKey] = nil
		key, err = o.bytes(fieldKey, fieldKeyBase64)
	case !isNull(o.values[fieldKey]):
		key, err = unquote(fieldKey, o.values[fieldKey])
	default:
		err = errors.New(`it has no "key"`)
	}
	if h.Key = string(key); err == nil {
		h.Value, err = o.bytes(fieldValue, fieldValueBase64)
	}
	h.Value = bytes.Clone(h.Value)
	return h, err
}
