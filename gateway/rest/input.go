package rest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"troupe/gateway/charset"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/recordjson"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// The formats of a body.
const (
	formatRaw   = "raw"   // the body is one value
	formatLines = "lines" // each line is a value
	formatJSON  = "json"  // each line is a record, as for troupe produce --format json
)

// curlType is the content type that curl sends if it is given none.
const curlType = "application/x-www-form-urlencoded"

var jsonLinesTypes = []string{
	"application/x-ndjson", "application/ndjson", "application/jsonl", "application/jsonlines",
	"application/x-jsonlines", "application/json-lines", "application/jsonlines+json",
}

// maxRecordsBytes bounds the records of a request, which the key and headers in its query, or a schema's
// defaults, can make larger than its body.
const maxRecordsBytes = 16 << 20

// input converts a body of Troupe's own route to records.
type input struct {
	*call
	common     record // what the parameters give every record
	pathKey    []byte // the key of records without one, or nil
	due        bool   // common.time replaces the time of a line
	key, value partSchema
	parser     recordjson.Parser

	bytes int // of the records so far
	paid  int // the bytes of records for which the request holds memory
	work  int // the memory that it holds for encoding one document
}

// format returns the body's format.
func (in *input) format(body []byte) (string, error) {
	switch format, mediaType := in.query.Get("format"), in.mediaType(); {
	case (format == formatLines || format == formatJSON) && strings.HasPrefix(mediaType, "multipart/"):
		return "", unsupportedf("this route does not unpack %.64s; send the lines themselves as the body, with curl's "+
			"--data-binary instead of -F", mediaType)
	case format == formatRaw, format == formatLines, format == formatJSON:
		return format, nil
	case in.query.Has("format"):
		return "", invalidf("invalid value %.64q for format: must be raw, lines or json", format)
	case slices.Contains(jsonLinesTypes, mediaType):
		return formatJSON, nil
	case strings.HasPrefix(mediaType, "multipart/"), strings.HasPrefix(mediaType, v2Prefix):
		return "", unsupportedf("this route does not unpack %.64s; send the value itself as the body, use POST "+
			"/topics/TOPIC for Confluent's format, or add format=raw to store the body as it is", mediaType)
	case mediaType == curlType && ambiguous(body):
		return "", unsupportedf("the body has curl's default content type, and may be meant as several records or " +
			"as one value; add format=json (a record per line), format=lines (a value per line) or format=raw (one " +
			"value), and send files with --data-binary, because -d removes their line breaks")
	case (mediaType == jsonType || strings.HasSuffix(mediaType, "+json")) && severalDocuments(body):
		return "", unsupportedf("the body has several JSON documents, but its content type means one; add format=json " +
			"(a record per line), format=lines (a value per line) or format=raw (one value)")
	}
	return formatRaw, nil
}

// outline returns a body's text well enough to see its structure. It is never stored.
func outline(body []byte) []byte {
	text, err := charset.Decode(body)
	if err != nil {
		return bytes.ReplaceAll(body, []byte{0}, nil)
	}
	return text
}

// ambiguous reports whether a body looks like lines, or like the description of a record.
func ambiguous(body []byte) bool {
	text := bytes.TrimSpace(outline(body))
	if !json.Valid(text) {
		return bytes.ContainsAny(text, "\r\n") || bytes.HasPrefix(text, []byte("{"))
	}
	var fields struct {
		Value, Records json.RawMessage
		Base64         json.RawMessage `json:"value_base64"`
	}
	return json.Unmarshal(text, &fields) == nil && (fields.Value != nil || fields.Records != nil || fields.Base64 != nil)
}

// severalDocuments reports whether a body starts with two JSON values.
func severalDocuments(body []byte) bool {
	text := outline(body)
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if d.SkipValue() != nil {
		return false
	}
	rest := bytes.TrimPrefix(bytes.TrimSpace(text[d.InputOffset():]), []byte("\ufeff"))
	return len(rest) > 0 && jsontext.NewDecoder(bytes.NewBuffer(rest)).PeekKind() != 0
}

// records returns the body's records, of which there is at least one. The request holds the memory for count.
func (in *input) records(body []byte, format string, count int) (records []record, err error) {
	in.paid = len(body)
	switch {
	case format == formatJSON && in.common.key != nil:
		return nil, invalidf(`the parameter key cannot be used with JSON lines; give each line a "key"`)
	case format == formatRaw && len(body) == 0 && !in.query.Has("format"):
		return nil, invalidf("the body is empty; to write an empty value, add format=raw")
	case format == formatRaw:
		r := in.common
		if r.value = body; in.value.encoder != nil {
			r.value, err = decodeText(body)
		}
		if err == nil {
			err = in.finish(&r, recordjson.Parsed{})
		}
		return []record{r}, invalidRecord("the record", err)
	}
	if body, err = decodeText(body); err != nil {
		return nil, err
	}
	if !bytes.Contains(body, []byte("\n")) && bytes.Contains(bytes.TrimSpace(body), []byte("\r")) {
		return nil, invalidf("the lines end with carriage returns alone; convert them to line feeds, or add format=raw for one value")
	}
	records = make([]record, 0, count)
	number := 0
	for line := range bytes.Lines(body) {
		number++
		if line = charset.TrimLine(line); len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if len(records) == maxWriteRecords {
			return nil, errTooMany(maxWriteRecords)
		}
		r, err := in.parseLine(line, format)
		if r.line = number; err != nil {
			return nil, invalidRecord(fmt.Sprintf("line %d", number), err)
		}
		records = append(records, r)
	}
	if len(records) == 0 {
		return nil, invalidf("the body has no records")
	}
	return records, nil
}

// invalidRecord adds a record's position to the error of its conversion, which may be nil.
func invalidRecord(where string, err error) error {
	if err == nil || errors.As(err, new(*failure)) {
		return err
	}
	return failf(http.StatusUnprocessableEntity, "INVALID_RECORD", "%s: %v", where, err)
}

func (in *input) parseLine(line []byte, format string) (r record, err error) {
	var parsed recordjson.Parsed
	if r = in.common; format == formatLines {
		r.value = line
		return r, in.finish(&r, parsed)
	}
	if parsed, err = in.parser.Parse(line); err != nil {
		return r, err
	}
	r.key, r.value, r.headers = parsed.Key, parsed.Value, nil
	for _, h := range parsed.Headers {
		r.headers = append(r.headers, batch.RecordHeader(h))
	}
	if r.headers = append(r.headers, in.common.headers...); !parsed.Time.IsZero() && !in.due {
		r.time = id.Timestamp(parsed.Time.UnixMilli())
		if err := parsed.CheckTime(); err != nil {
			return r, err
		}
	}
	return r, in.finish(&r, parsed)
}

// finish applies the schemas to a record, and counts its size.
func (in *input) finish(r *record, from recordjson.Parsed) error {
	if len(r.headers) > protocol.MaxHeaders {
		return fmt.Errorf("a record can have at most %d headers", protocol.MaxHeaders)
	}
	if err := cmp.Or(in.reserveEncoding(&in.key, r.key), in.reserveEncoding(&in.value, r.value)); err != nil {
		return err
	}
	if err := in.key.encode(r, &r.key, from.KeySchema); err != nil {
		return err
	}
	if err := in.value.encode(r, &r.value, from.ValueSchema); err != nil {
		return err
	}
	if r.key == nil {
		r.key = in.pathKey
	}
	const headerBytes = 40 // in memory
	if in.bytes += batch.RecordBound(r.key, r.value, r.headers) + headerBytes*len(r.headers); in.bytes > maxRecordsBytes {
		return tooLargef("the records exceed the limit of %d MiB; send fewer at a time", maxRecordsBytes>>20)
	}
	if more := in.bytes - in.paid; more > smallBytes {
		in.paid = in.bytes
		return in.reserveWithin(in.body.Bytes()+more, 0) // the body that could make room may wait for this parser
	}
	return nil
}
