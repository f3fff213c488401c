package rest

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"troupe/gateway/charset"
)

func errBodyTooLarge() *failure {
	return tooLargef("the request body exceeds the limit of %d MiB; send fewer records at a time", maxBodyBytes>>20)
}

// mediaType returns the request's content type without its parameters.
func (c *call) mediaType() string {
	name, _, _ := strings.Cut(c.r.Header.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(name))
}

// readBody returns the whole body, decompressed. It takes memory as the bytes arrive, so that merely
// announcing a large body takes none from other clients.
func (c *call) readBody() ([]byte, error) {
	encoding := strings.ToLower(c.r.Header.Get("Content-Encoding"))
	packed := encoding == "gzip" || encoding == "x-gzip"
	size := int(c.r.ContentLength)
	switch {
	case c.r.ContentLength > maxBodyBytes:
		return nil, errBodyTooLarge()
	case !packed && encoding != "" && encoding != "identity":
		return nil, unsupportedf("unsupported Content-Encoding %.64q: use gzip, or none", encoding)
	case size < 0:
		size = maxBodyBytes
	}
	c.body.Expect(int(c.r.ContentLength))
	body, err := c.readAll(http.MaxBytesReader(c.w, c.r.Body, maxBodyBytes), 0, min(size, 4<<10), size)
	if c.bodyEnded = err == nil || errors.Is(err, os.ErrDeadlineExceeded); err == nil && packed {
		body, err = c.unpack(body)
	}
	if err != nil {
		return nil, readFailure(err)
	}
	return body, nil
}

// unpack decompresses a body. Its last four bytes say how much memory to take first, unless it has several members.
func (c *call) unpack(packed []byte) (body []byte, err error) {
	const maxRatio = 1032 // of the deflate format
	size, held := 0, c.body.Bytes()
	if len(packed) >= 4 {
		size = min(int(binary.LittleEndian.Uint32(packed[len(packed)-4:])), maxRatio*len(packed), maxBodyBytes)
	}
	if err := c.reserve(held + size + 1); err != nil {
		return nil, err
	}
	err = c.parse(true, func() error {
		from, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			return fmt.Errorf("it is not in the gzip format: %w", err)
		}
		body, err = c.readAll(from, held, size, maxBodyBytes)
		return err
	})
	return body, err
}

// readAll reads up to limit bytes into a buffer that starts with room for first. It takes the memory for the buffer
// before it allocates it, in addition to held.
func (c *call) readAll(from io.Reader, held, first, limit int) (body []byte, err error) {
	for err == nil {
		if len(body) == cap(body) {
			next := min(max(2*len(body), first), limit) + 1 // one more, to see the end
			if next > smallBytes && limit == int(c.r.ContentLength) && c.memory.Waiting() > 0 {
				next = limit + 1 // bodies that each got a little would all be stuck
			}
			if err := c.reserve(held + next); err != nil {
				return nil, err
			}
			body = append(make([]byte, 0, next), body...)
		}
		var n int
		n, err = from.Read(body[len(body):cap(body)])
		if body = body[:len(body)+n]; len(body) > limit {
			return nil, errBodyTooLarge()
		}
	}
	if err != io.EOF {
		return nil, err
	}
	return body, nil
}

func readFailure(err error) error {
	switch {
	case errors.As(err, new(*failure)):
		return err
	case errors.As(err, new(*http.MaxBytesError)):
		return errBodyTooLarge()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return failf(http.StatusRequestTimeout, "TIMED_OUT", "the request did not arrive within 30 s")
	}
	return invalidf("cannot read the request body: %v", err)
}

// decodeText returns a body as UTF-8 without a byte-order mark.
func decodeText(body []byte) ([]byte, error) {
	if format, _ := charset.Archive(body); format == "gzip" {
		return nil, invalidf("the body is compressed; add the header Content-Encoding: gzip")
	} else if format != "" {
		return nil, invalidf("the body is compressed with %s; unpack it first", format)
	}
	text, err := charset.Decode(body)
	if err != nil {
		return nil, invalidf("cannot read the body as text: %v", err)
	}
	return text, nil
}

// decodeJSON parses a body that is one JSON object, whose field list has an array of objects. shape is an example,
// for messages.
func decodeJSON(body []byte, into any, list, shape string) error {
	text, err := decodeText(body)
	if err != nil {
		return err
	}
	if !utf8.Valid(text) { // encoding/json would replace the bytes
		return invalidf("the body is not valid UTF-8")
	}
	if err = strictJSON(text, into); err == nil {
		err = checkRepeated(jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true),
			jsontext.AllowInvalidUTF8(true)), list)
	}
	if err == nil || errors.As(err, new(*failure)) {
		return err
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		what := "the body"
		if mismatch.Field != "" {
			what = fmt.Sprintf("%q", mismatch.Field)
		}
		return invalidf("%s cannot be a JSON %.64s; expected %s", what, mismatch.Value, shape)
	}
	if errors.As(err, new(*json.SyntaxError)) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errTrailing) {
		return invalidf("the body is not valid JSON: %v; expected %s", err, shape)
	}
	if err == io.EOF {
		return invalidf("the body is empty; expected %s", shape)
	}
	return failf(http.StatusUnprocessableEntity, "INVALID_REQUEST", "%.200v; expected %s", err, shape)
}

var errTrailing = errors.New("unexpected text after the object")

// strictJSON is json.Unmarshal that refuses unknown fields.
func strictJSON(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if len(bytes.TrimSpace(text[decoder.InputOffset():])) > 0 {
		return errTrailing
	}
	return nil
}

// checkRepeated reads a value that strictJSON has accepted. It returns an error if that is an object with a repeated
// field, of which encoding/json has kept only the last. It does the same for the elements of the field list, if any.
func checkRepeated(d *jsontext.Decoder, list string) error {
	if d.PeekKind() != '{' {
		return d.SkipValue()
	}
	names := make([]string, 0, 8) // there are few, because unknown ones were refused
	_, err := d.ReadToken()
	for err == nil {
		var token jsontext.Token
		if token, err = d.ReadToken(); err != nil || token.Kind() == '}' {
			break
		}
		name := token.String()
		if slices.ContainsFunc(names, func(earlier string) bool { return strings.EqualFold(earlier, name) }) {
			return invalidf("the field %q is given twice, at %s", name, d.StackPointer())
		}
		if names = append(names, name); !strings.EqualFold(name, list) || d.PeekKind() != '[' {
			err = d.SkipValue()
			continue
		}
		for _, err = d.ReadToken(); err == nil && d.PeekKind() != ']'; {
			err = checkRepeated(d, "")
		}
		if err == nil {
			_, err = d.ReadToken()
		}
	}
	return err
}

// arrayLength counts the elements of a JSON array without storing them.
func arrayLength(array []byte) int {
	var elements []struct{}
	_ = json.Unmarshal(array, &elements) // it goes on after an element of another type
	return len(elements)
}

// boundedList is a JSON array of up to limit elements. Millions of empty objects would otherwise take
// many times the memory of their text.
type boundedList[T any] struct {
	limit    int
	elements []T // nil if the array is missing
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *boundedList[T]) UnmarshalJSON(array []byte) error {
	if l.elements != nil { // encoding/json would let the second list replace the first
		return invalidf("the body has its list twice; put all elements into one")
	}
	if len(array) > 2*l.limit && arrayLength(array) > l.limit {
		return errTooMany(l.limit)
	}
	return strictJSON(array, &l.elements)
}

func errTooMany(limit int) *failure {
	return tooLargef("the request exceeds the limit of %d records; send fewer at a time", limit)
}

// parse calls f, which converts a body to records. If that is expensive, it waits for its turn, which
// leaves processors for other clients.
func (c *call) parse(expensive bool, f func() error) error {
	if expensive {
		select {
		case c.parsers <- struct{}{}:
			defer func() { <-c.parsers }()
		case <-c.r.Context().Done():
			return c.r.Context().Err()
		}
	}
	return f()
}
