package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
)

// serdeMessage is a line of JSON to or from a program that drives Confluent's serializers. The
// program's argument is the registry's comma-separated URLs. If Order is set, it registers the
// schema and sets Value and Header. Otherwise it sets Order. It then writes the message back, or
// exits on an error. It caches nothing between messages, so that each one needs the registry.
type serdeMessage struct {
	Format string `json:"format"`
	Topic  string `json:"topic"`
	// Schema is, for Protobuf, a FileDescriptorSet in JSON that includes the referenced file.
	Schema string `json:"schema"`
	// ReferenceName is also the subject of ReferenceSchema.
	ReferenceName   string `json:"reference_name"`
	ReferenceSchema string `json:"reference_schema"`
	// UseHeader puts the schema's GUID in a header, instead of its ID in the value.
	UseHeader bool   `json:"use_header"`
	Order     *order `json:"order"`
	Value     []byte `json:"value"`
	Header    []byte `json:"header"`
}

type order struct {
	Number  int `json:"number"`
	Address struct {
		City string `json:"city"`
	} `json:"address"`
}

// serdeFormats has a message for each format. Replacing MARK in it yields a new, compatible schema.
var serdeFormats = []serdeMessage{
	{
		Format: "AVRO", Topic: "avro", ReferenceName: "shop.Address",
		ReferenceSchema: `{"type":"record","name":"shop.Address","fields":[{"name":"city","type":"string"}]}`,
		Schema: `{"type":"record","name":"shop.Order","doc":"MARK","fields":[{"name":"number","type":"int"},
			{"name":"address","type":"shop.Address"}]}`,
	},
	{
		Format: "JSON", Topic: "json", ReferenceName: "address.json",
		ReferenceSchema: `{"type":"object","properties":{"city":{"type":"string"}},"required":["city"]}`,
		Schema: `{"title":"Order","description":"MARK","type":"object",
			"properties":{"number":{"type":"integer"},"address":{"$ref":"address.json"}}}`,
	},
	{Format: "PROTOBUF", Topic: "protobuf", Schema: protocDescriptors},
}

// The descriptors of order.proto as protoc gives them to plugins, and as its Python code holds them.
// gateway/schema/testdata/generated/generate.py records them.
var (
	//go:embed clients/serdes/shop/order.protoc.json
	protocDescriptors string
	//go:embed clients/serdes/shop/order.python.json
	pythonDescriptors string
)

// serializer is a running program. One goroutine at a time may call it.
type serializer struct {
	language, logFile string
	timeout           time.Duration
	in                *json.Encoder
	out               *os.File
	responses         *json.Decoder
}

// startSerializers starts the program of each language.
func (t *trial) startSerializers(urls []string) (all []*serializer, err error) {
	for _, p := range []struct {
		language string
		argv     []string
	}{
		{"python", []string{t.dirs.installed("python/bin/python"), "-B", t.dirs.source("clients/python/serdes.py")}},
		{"javascript", []string{"node", t.dirs.installed("serdes/serdes.mjs")}},
		{"go", []string{t.dirs.installed("serdes/golang")}},
	} {
		s := &serializer{language: p.language, logFile: t.file(p.language + ".log"), timeout: t.timeout}
		if err := t.startSerializer(s, exec.Command(p.argv[0], append(p.argv[1:], strings.Join(urls, ","))...)); err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

func (t *trial) startSerializer(s *serializer, cmd *exec.Cmd) error {
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, child, err := os.Pipe()
	if err != nil {
		return err
	}
	defer child.Close() // The child has its own descriptor.
	t.stops = append(t.stops, func() { out.Close() })
	cmd.Stdout = child
	process, err := launch.Start(cmd, s.logFile)
	if err != nil {
		return err
	}
	t.stops = append(t.stops, process.Kill)
	s.in, s.out, s.responses = json.NewEncoder(stdin), out, json.NewDecoder(out)
	return nil
}

func (s *serializer) call(req serdeMessage) (resp serdeMessage, err error) {
	if err = s.out.SetReadDeadline(time.Now().Add(s.timeout)); err == nil {
		err = s.in.Encode(req)
	}
	if err == nil {
		err = s.responses.Decode(&resp)
	}
	if err != nil {
		return resp, fmt.Errorf("%s, %s: %w; see %s", s.language, req.Format, err, s.logFile)
	}
	return resp, nil
}

// checkRead returns an error unless a value and header decode to the order of a written message.
func (s *serializer) checkRead(written serdeMessage, value, header []byte) error {
	req := written
	req.Order, req.Value, req.Header = nil, value, header
	resp, err := s.call(req)
	if err == nil && (resp.Order == nil || *resp.Order != *written.Order) {
		return fmt.Errorf("%s, %s: read %+v, want %+v", s.language, req.Format, resp.Order, *written.Order)
	}
	return err
}
