package schemaclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/schema"
	"troupe/gateway/schema/wire"
)

// fakeRegistry responds with the versions at some paths, and with 404 elsewhere.
type fakeRegistry struct {
	paths    map[string]Schema
	requests int
	down     bool
}

var errDown = errors.New("down")

func (f *fakeRegistry) call(_ context.Context, _, path string, _ []byte) (int, []byte, error) {
	f.requests++
	path, _, _ = strings.Cut(path, "?")
	s, ok := f.paths[path]
	switch {
	case f.down:
		return 0, nil, errDown
	case !ok:
		return 404, []byte(`{"error_code":40403,"message":"not found"}`), nil
	}
	body, err := json.Marshal(Version{ID: 1, Version: 1, Schema: s})
	return 200, body, err
}

func TestProtobufWithAReference(t *testing.T) {
	order := Schema{
		Type: "PROTOBUF", References: []Reference{{Name: "money.proto", Subject: "money", Version: 2}},
		Text: `syntax = "proto3"; package shop; import "money.proto"; message First {} message Order { Money price = 1; }`,
	}
	guid := wire.GUID{1: 7}
	c := New((&fakeRegistry{paths: map[string]Schema{
		"/subjects/orders/versions/latest": order, "/schemas/ids/1": order, "/schemas/guids/" + guid.String(): order,
		"/subjects/money/versions/2": {Type: "PROTOBUF", Text: `syntax = "proto3"; message Money { int32 cents = 1; }`},
	}}).call)
	if _, err := NewEncoder(t.Context(), c, "orders", Latest, "der"); err == nil || !strings.Contains(err.Error(), "shop.Order") {
		t.Errorf("an unknown message: %v", err)
	}
	e, err := NewEncoder(t.Context(), c, "orders", Latest, "Order")
	if err != nil {
		t.Fatal(err)
	}
	const text, indexes, payload = `{"price":{"cents":5}}`, "\x02\x02", "\x0a\x02\x08\x05"
	data, err := e.Encode([]byte(text))
	if string(data) != "\x00\x00\x00\x00\x01"+indexes+payload {
		t.Fatalf("%q, %v", data, err)
	}
	d := NewDecoder(c)
	if got, err := d.Decode(t.Context(), Value, data, nil); string(got.JSON) != text || got.Message != "shop.Order" || got.ID != 1 {
		t.Errorf("%+v, %v", got, err)
	}
	headers := []client.Header{{Key: wire.KeyHeader, Value: append(wire.AppendHeader(nil, guid), indexes...)}}
	if got, err := d.Decode(t.Context(), Key, []byte(payload), headers); string(got.JSON) != text || got.GUID != guid.String() {
		t.Errorf("%+v, %v", got, err)
	}
	for part, data := range map[Part][]byte{Key: nil, Value: []byte(payload)} {
		if _, err := d.Decode(t.Context(), part, data, headers); !errors.Is(err, ErrNoSchema) {
			t.Errorf("%v %q: %v", part, data, err)
		}
	}
}

func TestDecoderCache(t *testing.T) {
	f, now := &fakeRegistry{paths: map[string]Schema{}}, time.Unix(0, 0)
	d := NewDecoder(New(f.call))
	d.now = func() time.Time { return now }
	decode := func(id int32, wantRequests int) error {
		t.Helper()
		f.requests = 0
		_, err := d.Decode(t.Context(), Value, append(wire.AppendPrefix(nil, id), 2), nil)
		if f.requests != wantRequests {
			t.Errorf("ID %d took %d requests, want %d", id, f.requests, wantRequests)
		}
		return err
	}
	if err := decode(1, 1); !IsNotFound(err) || !errors.As(decode(1, 0), new(*DataError)) {
		t.Errorf("an unknown ID: %v", err)
	}
	f.paths["/schemas/ids/1"], f.down, now = Schema{Text: `"int"`}, true, now.Add(2*failureTime)
	if err := decode(1, 1); !errors.Is(err, errDown) || errors.As(err, new(*DataError)) {
		t.Errorf("without a registry: %v", err)
	}
	f.down = false
	if err := errors.Join(decode(1, 1), decode(1, 0)); err != nil {
		t.Error(err)
	}
	for id := range int32(2 * maxCachedSchemas) {
		f.paths[fmt.Sprint("/schemas/ids/", id+2)] = Schema{Text: `"int"`}
		_ = decode(id+2, 1)
	}
	if len(d.cache) != maxCachedSchemas || d.bytes != len(`"int"`)*maxCachedSchemas {
		t.Errorf("the cache has %d schemas with %d bytes", len(d.cache), d.bytes)
	}
}

func TestCircularReferences(t *testing.T) {
	loop := Schema{Text: `"A"`, References: []Reference{{Name: "A", Subject: "a", Version: 1}}}
	f := &fakeRegistry{paths: map[string]Schema{"/subjects/a/versions/1": loop}}
	if _, err := NewEncoder(t.Context(), New(f.call), "a", 1, ""); !errors.Is(err, schema.ErrInvalid) {
		t.Error(err)
	}
}
