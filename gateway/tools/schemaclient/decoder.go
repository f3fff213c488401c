package schemaclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/schema"
	"troupe/gateway/schema/wire"
)

// Part selects the key or the value of a record.
type Part uint8

// The parts.
const (
	Value Part = iota
	Key
)

// String returns "key" or "value".
func (p Part) String() string { return [...]string{"value", "key"}[p] }

// Header returns the name of the header that can hold the part's schema ID.
func (p Part) Header() string { return [...]string{wire.ValueHeader, wire.KeyHeader}[p] }

// Decoded is a key or value as JSON.
type Decoded struct {
	JSON []byte // on one line
	// ID is 0 if the record names its schema by GUID.
	ID      int
	GUID    string
	Type    string
	Message string // Protobuf only
}

// ErrNoSchema means that data has neither a schema ID prefix nor a schema ID header.
var ErrNoSchema = errors.New("the data names no schema")

// A DataError means that data names a schema but cannot be decoded with it, or that this schema is
// missing or not readable. Unlike after other errors, the next record may still be decodable.
type DataError struct {
	Schema string // the ID or GUID
	Err    error
}

// Error names the schema and the cause.
func (e *DataError) Error() string { return fmt.Sprintf("schema %s: %v", e.Schema, e.Err) }

// Unwrap returns the cause.
func (e *DataError) Unwrap() error { return e.Err }

// Limits of a Decoder's cache.
const (
	maxCachedSchemas = 1000
	maxCachedBytes   = 16 << 20 // of schema text
	// failureTime is how long a missing schema is not requested again. A migration may yet import it.
	failureTime = 5 * time.Second
)

// A Decoder converts keys and values to JSON. It is safe for concurrent use. Its cache holds what
// its Client may read, so it must not be shared between users.
type Decoder struct {
	// MapEntries says how the writer has counted Protobuf messages. Set it before the first Decode.
	MapEntries schema.MapEntries

	client *Client
	now    func() time.Time

	mu    sync.Mutex
	cache map[wire.ID]cached
	bytes int // the sum over cache
}

// cached is a schema, or why there is none.
type cached struct {
	schema  *schema.Schema
	bytes   int
	err     *DataError
	expires time.Time // only with err
}

// NewDecoder returns a decoder with an empty cache.
func NewDecoder(c *Client) *Decoder {
	return &Decoder{client: c, now: time.Now, cache: map[wire.ID]cached{}}
}

// Decode converts a record's key or value. Its errors are ErrNoSchema, a *DataError, or a failure to
// reach the registry.
func (d *Decoder) Decode(ctx context.Context, part Part, data []byte, headers []client.Header) (Decoded, error) {
	var header []byte
	for _, h := range headers {
		if h.Key == part.Header() {
			header = h.Value
		}
	}
	id, indexes, payload, ok := wire.Split(data, header)
	if !ok || data == nil || id == (wire.ID{}) {
		return Decoded{}, ErrNoSchema
	}
	s, err := d.schema(ctx, id)
	if err != nil {
		return Decoded{}, err
	}
	if len(indexes) > 0 {
		payload = slices.Concat(indexes, payload)
	}
	decoded := Decoded{ID: int(id.Number), Type: string(s.Type()), Message: s.MessageOf(payload)}
	if id.Number == 0 {
		decoded.GUID = id.GUID.String()
	}
	if decoded.JSON, err = s.Decode(payload); err != nil {
		return Decoded{}, dataError(id, err)
	}
	return decoded, nil
}

func dataError(id wire.ID, err error) *DataError {
	if id.Number == 0 {
		return &DataError{id.GUID.String(), err}
	}
	return &DataError{fmt.Sprint(id.Number), err}
}

func (d *Decoder) schema(ctx context.Context, id wire.ID) (*schema.Schema, error) {
	d.mu.Lock()
	entry, ok := d.cache[id]
	d.mu.Unlock()
	if !ok || entry.err != nil && d.now().After(entry.expires) {
		var err error
		entry.schema, entry.bytes, err = d.load(ctx, id)
		switch {
		case err == nil:
			entry.err = nil
		case IsNotFound(err), HasStatus(err, http.StatusForbidden), errors.Is(err, schema.ErrInvalid),
			errors.Is(err, schema.ErrLimit):
			entry = cached{err: dataError(id, err), expires: d.now().Add(failureTime)}
		default:
			return nil, err
		}
		d.store(id, entry)
	}
	if entry.err != nil {
		return nil, entry.err
	}
	return entry.schema, nil
}

func (d *Decoder) load(ctx context.Context, id wire.ID) (parsed *schema.Schema, bytes int, err error) {
	var s *Schema
	if id.Number == 0 {
		s, err = d.client.SchemaByGUID(ctx, id.GUID.String())
	} else {
		s, err = d.client.SchemaByID(ctx, int(id.Number))
	}
	if err != nil {
		return nil, 0, err
	}
	if parsed, bytes, err = d.client.compile(ctx, s); err != nil {
		return nil, 0, err
	}
	return parsed.Counting(d.MapEntries), bytes, nil
}

// store adds an entry to the cache, and evicts random ones to make room.
func (d *Decoder) store(id wire.ID, entry cached) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bytes += entry.bytes - d.cache[id].bytes
	delete(d.cache, id)
	for other, old := range d.cache {
		if len(d.cache) < maxCachedSchemas && d.bytes <= maxCachedBytes {
			break
		}
		d.bytes -= old.bytes
		delete(d.cache, other)
	}
	d.cache[id] = entry
}
