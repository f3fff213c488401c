package rest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"unicode/utf8"

	"troupe/gateway/protocol"
	"troupe/gateway/schema"
	"troupe/gateway/tools/recordjson"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

// partSchema encodes the keys or the values of a request with a schema, if it names one.
type partSchema struct {
	part      schemaclient.Part
	parameter string
	message   string                // the Protobuf message in the query, or ""
	encoder   *schemaclient.Encoder // may be nil
}

func (in *input) hasSchema() bool { return in.key.encoder != nil || in.value.encoder != nil }

func (in *input) loadSchemas() (err error) {
	if in.key, err = in.loadSchema(schemaclient.Key, "key_schema", "key_message"); err == nil {
		in.value, err = in.loadSchema(schemaclient.Value, "schema", "message")
	}
	return err
}

// loadSchema looks up the schema for each request, so that a new version and changed ACLs apply at once.
// It parses only one that differs from the session's last.
func (in *input) loadSchema(part schemaclient.Part, parameter, message string) (partSchema, error) {
	s := partSchema{part: part, parameter: parameter, message: in.query.Get(message)}
	if in.query.Get(parameter) == "" {
		if in.query.Has(parameter) || in.query.Has(message) {
			return s, invalidf("the parameter %s must name a subject", parameter)
		}
		return s, nil
	}
	ctx, registry := in.r.Context(), schemaclient.New(in.callRegistry)
	subject, number := schemaclient.SplitVersion(in.query.Get(parameter))
	version, err := registry.Version(ctx, subject, number, false)
	if err != nil {
		return s, schemaFailure(parameter, err)
	}
	if last := in.session.schemas[part]; last.encoder != nil && last.message == s.message &&
		reflect.DeepEqual(last.encoder.Version, version) {
		return last, nil
	}
	err = in.parse(true, func() (err error) {
		s.encoder, err = schemaclient.NewEncoder(ctx, registry, subject, version.Version, s.message)
		return err
	})
	if err != nil {
		return s, schemaFailure(parameter, err)
	}
	in.session.schemas[part] = s
	return s, nil
}

func schemaFailure(parameter string, err error) error {
	status, name := http.StatusUnprocessableEntity, "INVALID_SCHEMA"
	e, ok := errors.AsType[*schemaclient.Error](err)
	switch {
	case errors.As(err, new(*protocol.Error)):
		return err
	case !ok:
	case e.Status == http.StatusForbidden:
		status, name = e.Status, "NOT_AUTHORIZED"
	case e.Status == http.StatusTooManyRequests, e.Status == http.StatusRequestTimeout, e.Status >= 500:
		status, name = http.StatusServiceUnavailable, "UNAVAILABLE"
	}
	return failf(status, name, "cannot load the schema in the parameter %s: %v", parameter, err)
}

// callRegistry implements schemaclient.Transport.
func (c *call) callRegistry(_ context.Context, method, path string, body []byte) (int, []byte, error) {
	var resp protocol.RegistryResponse
	err := c.retry(func() error {
		return c.request(&protocol.RegistryRequest{Method: method, Path: path, Body: body}, &resp)
	})
	return int(resp.Status), resp.Body, err
}

// encodingBytes estimates the memory for encoding the largest document in a body, up to what a request may have.
func (in *input) encodingBytes(body []byte, format string) (largest int) {
	switch {
	case !in.hasSchema():
		return 0
	case format == formatRaw:
		return min(schema.EncodingBytes(body), in.memory.Limit())
	}
	for line := range bytes.Lines(body) {
		largest = max(largest, schema.EncodingBytes(line))
	}
	return min(largest, in.memory.Limit())
}

// reserveEncoding makes sure that the request holds the memory for encoding a document. One that a JSON line has as
// a string or in base64 was not counted before.
func (in *input) reserveEncoding(s *partSchema, document []byte) error {
	if s.encoder == nil || len(document)*schema.ValueBytes <= in.work {
		return nil
	}
	switch need, limit := schema.EncodingBytes(document), in.memory.Limit(); {
	case need > limit:
		return tooLargef("a %v has about %d JSON values, and this broker has the memory to encode %d with a schema; "+
			"split it, or encode it in the client", s.part, need/schema.ValueBytes, limit/schema.ValueBytes)
	case need > max(in.work, smallBytes):
		more := need - in.work
		in.work = need
		return in.reserveWithin(in.body.Bytes()+more, 0) // as in finish
	}
	return nil
}

// encode replaces *data, which is the key or value of r. from is the schema with which a line was decoded,
// or nil. Null stays null.
func (s *partSchema) encode(r *record, data *[]byte, from *recordjson.Decoded) (err error) {
	switch {
	case s.encoder == nil && from != nil:
		// The line's schema ID may be of another cluster, so it cannot be used.
		return fmt.Errorf("the %v was decoded with a schema; add the parameter %s=SUBJECT", s.part, s.parameter)
	case s.encoder == nil || *data == nil:
		return nil
	case !utf8.Valid(*data):
		return fmt.Errorf("the %v is not valid UTF-8, but the parameter %s needs JSON", s.part, s.parameter)
	}
	encode, message := s.encoder.EncodeAs, ""
	if from != nil {
		message = from.Message
	} else if s.part == schemaclient.Key {
		encode = s.encoder.EncodeKey
	}
	if *data, err = encode(*data, message); err != nil {
		return fmt.Errorf("the %v does not match version %d of subject %q: %w", s.part, s.encoder.Version.Version,
			s.encoder.Version.Subject, err)
	}
	// Consumers would prefer such a header to the new prefix.
	if stale := func(h batch.RecordHeader) bool { return h.Key == s.part.Header() }; slices.ContainsFunc(r.headers, stale) {
		r.headers = slices.DeleteFunc(slices.Clone(r.headers), stale)
	}
	return nil
}
