package queue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/tools/recordjson"
	"troupe/gateway/tools/schemaclient"
)

// This file implements --decode, for deliveries and for dead letters.

// A registryError means that a schema cannot be read, which is not the fault of the record.
type registryError struct{ cause error }

func (e *registryError) Error() string { return fmt.Sprintf("cannot read a schema: %v", e.cause) }

// Unwrap returns client.ErrNotAttempted, so that the delivery does not count toward the limit.
func (e *registryError) Unwrap() error { return client.ErrNotAttempted }

func newDecoder(broker *client.Client) *schemaclient.Decoder {
	return schemaclient.NewDecoder(schemaclient.New(broker.CallRegistry))
}

// decodePart replaces a key or value that has a schema by its JSON, and returns nil for other data.
// A key that is a string loses its quotes. Errors other than a *registryError concern only this data.
func decodePart(ctx context.Context, d *schemaclient.Decoder, part schemaclient.Part, data *[]byte,
	headers []client.Header) (*recordjson.Decoded, error) {
	decoded, err := d.Decode(ctx, part, *data, headers)
	switch {
	case err == nil:
	case errors.Is(err, schemaclient.ErrNoSchema):
		return nil, nil
	case !errors.As(err, new(*schemaclient.DataError)):
		return nil, &registryError{err}
	case part == schemaclient.Key: // a binary number can look like a prefix
		return nil, nil
	case schemaclient.HasStatus(err, http.StatusForbidden):
		return nil, &registryError{err}
	default:
		return nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	*data = decoded.JSON
	if text := (*string)(nil); part == schemaclient.Key && json.Unmarshal(*data, &text) == nil && text != nil {
		*data = []byte(*text)
	}
	return (*recordjson.Decoded)(&decoded), nil
}

// decoding returns a handler that passes decoded records to next.
func decoding(d *schemaclient.Decoder, next client.Handler) client.Handler {
	return func(ctx context.Context, delivery *client.Delivery) error {
		r := delivery.Record
		_, err := decodePart(ctx, d, schemaclient.Key, &r.Key, r.Headers)
		if err == nil {
			_, err = decodePart(ctx, d, schemaclient.Value, &r.Value, r.Headers)
		}
		switch {
		case ctx.Err() != nil: // the lock is lost, which must not stop the worker
			return context.Cause(ctx)
		case err != nil:
			return err
		}
		return next(ctx, &client.Delivery{Record: r, Count: delivery.Count})
	}
}

// A letter is a dead letter whose key and value may have been replaced by decodePart.
type letter struct {
	client.DeadLetter
	key, value *recordjson.Decoded // nil for a part that is unchanged
}

// maxDecodeWarnings is how many undecodable dead letters a command names.
const maxDecodeWarnings = 10

// letterDecoder decodes dead letters. A record may have died because it is malformed, so that only
// causes a warning.
type letterDecoder struct {
	schemas  *schemaclient.Decoder
	problems io.Writer
	warnings int
}

func (d *letterDecoder) decode(ctx context.Context, l *letter) (err error) {
	if l.key, err = d.part(ctx, l, schemaclient.Key, &l.Key, &l.KeySize, l.KeySchema); err != nil {
		return err
	}
	l.value, err = d.part(ctx, l, schemaclient.Value, &l.Value, &l.ValueSize, l.ValueSchema)
	return err
}

func (d *letterDecoder) part(ctx context.Context, l *letter, part schemaclient.Part, data *[]byte, size *int32,
	header []byte) (*recordjson.Decoded, error) {
	if int(*size) != len(*data) { // null or truncated; the start of a Protobuf message may be valid
		return nil, nil
	}
	if *data == nil {
		*data = []byte{}
	}
	decoded, err := decodePart(ctx, d.schemas, part, data, []client.Header{{Key: part.Header(), Value: header}})
	*size = int32(len(*data))
	if err == nil || errors.As(err, new(*registryError)) {
		return decoded, err
	}
	if d.warnings++; d.warnings <= maxDecodeWarnings {
		fmt.Fprintf(d.problems, "warning: %s: %v\n", view.Printable(recordName(&l.DeadLetter)), err)
	}
	return nil, nil
}
