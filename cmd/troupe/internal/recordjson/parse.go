package recordjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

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
func (p Parsed) CheckTime() error {
	if utc := p.Time.UTC(); p.TimeIsNumber && utc.Year() == 1970 {
		return fmt.Errorf(`"time" is in milliseconds, so %d is in 1970; multiply seconds by 1000, omit it for `+
			`the current time, or write %q if you mean that`, utc.UnixMilli(), utc.Format(time.RFC3339Nano))
	}
	return nil
}

// input accepts every line that Append prints.
type input struct {
	Topic       json.RawMessage `json:"topic"`  // ignored
	Offset      json.RawMessage `json:"offset"` // ignored
	Partition   int32           `json:"partition"`
	Time        json.RawMessage `json:"time"`
	Key         json.RawMessage `json:"key"`
	KeyBase64   *string         `json:"key_base64"`
	KeySchema   *Decoded        `json:"key_schema"`
	Value       json.RawMessage `json:"value"`
	ValueBase64 *string         `json:"value_base64"`
	ValueSchema *Decoded        `json:"value_schema"`
	Headers     []inputHeader   `json:"headers"`
}

type inputHeader struct {
	Key         *string         `json:"key"`
	KeyBase64   *string         `json:"key_base64"`
	Value       json.RawMessage `json:"value"`
	ValueBase64 *string         `json:"value_base64"`
}

// Parse parses one line. The result does not refer to it.
func Parse(line []byte) (p Parsed, err error) { return ParseWithAdvice(line, "omit --format json") }

// ParseWithAdvice is like Parse. If the line is not meant as a record, the error ends with advice, which
// says how to send each line as a value.
func ParseWithAdvice(line []byte, advice string) (p Parsed, err error) {
	j := input{Partition: -1}
	if err := decodeLine(line, &j, advice); err != nil {
		if j, err = decodeForeign(line, err); err != nil {
			return p, err
		}
	}
	if j.Value == nil && j.ValueBase64 == nil {
		return p, errors.New(`the record has no "value"; for a tombstone, use "value": null`)
	}
	p = Parsed{Partition: j.Partition, Key: j.Key, KeySchema: j.KeySchema, Value: j.Value, ValueSchema: j.ValueSchema}
	if j.KeySchema == nil || j.KeyBase64 != nil {
		if p.Key, err = fieldBytes("key", j.Key, j.KeyBase64); err != nil {
			return p, err
		}
	}
	if j.ValueSchema == nil || j.ValueBase64 != nil {
		if p.Value, err = fieldBytes("value", j.Value, j.ValueBase64); err != nil {
			return p, err
		}
	}
	if p.Time, err = parseTime(j.Time); err != nil {
		return p, err
	}
	p.TimeIsNumber = !isNull(j.Time) && j.Time[0] != '"'
	p.Headers, err = j.headers()
	return p, err
}

func decodeLine(line []byte, j any, advice string) error {
	if !utf8.Valid(line) { // encoding/json would replace the bytes
		return errors.New("the line is not valid UTF-8; convert the file, or put binary data in value_base64")
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(j)
	var mismatch *json.UnmarshalTypeError
	switch text := bytes.TrimSpace(line); {
	case bytes.HasPrefix(text, []byte("[")):
		return errors.New("expected one JSON object per line, got an array; convert it with `jq -c '.[]'`")
	case !bytes.HasPrefix(text, []byte("{")):
		return errors.New(`expected a JSON object such as {"key":"k","value":"v"}; for plain lines, ` + advice)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON object is incomplete; if objects span several lines, convert them with `jq -c .`")
	case errors.As(err, &mismatch) && strings.HasPrefix(mismatch.Field, "headers"):
		return errors.New(`"headers" must be an array such as [{"key":"k","value":"v"}]`)
	case errors.As(err, &mismatch):
		return fmt.Errorf("%q cannot be a JSON %s", mismatch.Field, mismatch.Value)
	case err != nil && strings.HasPrefix(err.Error(), "json: unknown field"):
		return fmt.Errorf("%s; a record has key, value, headers and time. To send each line as a value, %s",
			strings.TrimPrefix(err.Error(), "json: "), advice)
	case err != nil:
		return fmt.Errorf("invalid JSON: %w", err)
	case len(bytes.TrimSpace(line[decoder.InputOffset():])) > 0:
		return errors.New("unexpected text after the JSON object; each line must have one object")
	}
	return nil
}

func (j *input) headers() (all []client.Header, err error) {
	for n, h := range j.Headers {
		var header client.Header
		switch {
		case h.KeyBase64 != nil: // it takes precedence, because the key is then only an approximation
			var key []byte
			key, err = fieldBytes("key", nil, h.KeyBase64)
			header.Key = string(key)
		case h.Key != nil:
			header.Key = *h.Key
		default:
			err = errors.New(`it has no "key"`)
		}
		if err == nil {
			header.Value, err = fieldBytes("value", h.Value, h.ValueBase64)
		}
		if err != nil {
			return nil, fmt.Errorf("header %d: %w", n+1, err)
		}
		all = append(all, header)
	}
	return all, nil
}

func isNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// fieldBytes returns the bytes of a field and its base64 counterpart. A string is its text, null is
// nil, and any other JSON value is kept as written.
func fieldBytes(name string, raw json.RawMessage, coded *string) ([]byte, error) {
	switch {
	case coded != nil && !isNull(raw):
		return nil, fmt.Errorf("%[1]s and %[1]s_base64 cannot both be set", name)
	case coded != nil:
		b, err := base64.StdEncoding.DecodeString(*coded)
		if err != nil {
			return nil, fmt.Errorf("%s_base64: %w", name, err)
		}
		return b, nil
	case isNull(raw):
		return nil, nil
	case raw[0] != '"':
		return raw, nil
	}
	var text string
	err := json.Unmarshal(raw, &text)
	return []byte(text), err
}

// parseTime parses a time with a zone, as in RFC 3339 or SQL, or milliseconds since 1970. It returns
// the zero time for null.
func parseTime(raw json.RawMessage) (time.Time, error) {
	if isNull(raw) {
		return time.Time{}, nil
	}
	if millis, err := strconv.ParseInt(string(raw), 10, 64); err == nil && millis >= -1 {
		return time.UnixMilli(millis), nil
	}
	var text string
	_ = json.Unmarshal(raw, &text) // other types fail below
	// A producer that sends microseconds yields years beyond 9999, which time.Parse rejects. The
	// calendar repeats every 400 years.
	digits, rest, _ := strings.Cut(text, "-")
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
