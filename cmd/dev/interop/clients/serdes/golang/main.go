package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type message struct {
	Format          string `json:"format"`
	Topic           string `json:"topic"`
	Schema          string `json:"schema"`
	ReferenceName   string `json:"reference_name"`
	ReferenceSchema string `json:"reference_schema"`
	UseHeader       bool   `json:"use_header"`
	Order           *order `json:"order"`
	Value           []byte `json:"value"`
	Header          []byte `json:"header"`
}

type order struct {
	Number  int `json:"number" avro:"number"`
	Address struct {
		City string `json:"city" avro:"city"`
	} `json:"address" avro:"address"`
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var m message
		if err := in.Decode(&m); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		config := schemaregistry.NewConfig(os.Args[1])
		config.RetriesWaitMs = 50 // it retries a dead first URL on every request
		client := must(schemaregistry.NewClient(config))
		if m.Order != nil {
			write(client, &m)
		} else {
			read(client, &m)
		}
		check(out.Encode(m))
		check(client.Close())
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func write(client schemaregistry.Client, m *message) {
	var serializer serde.Serializer
	var base *serde.BaseSerializer
	var value any = m.Order
	switch m.Format {
	case "AVRO":
		config := &avrov2.SerializerConfig{SerializerConfig: register(client, m)}
		s := must(avrov2.NewSerializer(client, serde.ValueSerde, config))
		serializer, base = s, &s.BaseSerializer
	case "JSON":
		config := &jsonschema.SerializerConfig{SerializerConfig: register(client, m), EnableValidation: true}
		s := must(jsonschema.NewSerializer(client, serde.ValueSerde, config))
		serializer, base = s, &s.BaseSerializer
	default:
		s := must(protobuf.NewSerializer(client, serde.ValueSerde, protobuf.NewSerializerConfig()))
		dynamic := newProtoOrder(m)
		check(protojson.Unmarshal(must(json.Marshal(m.Order)), dynamic))
		serializer, base, value = s, &s.BaseSerializer, dynamic
	}
	if m.UseHeader {
		base.SchemaIDSerializer = serde.HeaderSchemaIDSerializer
	}
	headers, payload, err := serializer.SerializeWithHeaders(m.Topic, value)
	check(err)
	m.Value = payload
	for _, h := range headers {
		m.Header = h.Value
	}
}

// register registers a schema and its reference, and returns a config that selects it. The Avro and
// JSON serializers can register only the schemas that they derive from Go types.
func register(client schemaregistry.Client, m *message) serde.SerializerConfig {
	inner := schemaregistry.SchemaInfo{SchemaType: m.Format, Schema: m.ReferenceSchema}
	version := must(client.RegisterFullResponse(m.ReferenceName, inner, false)).Version
	outer := schemaregistry.SchemaInfo{SchemaType: m.Format, Schema: m.Schema, References: []schemaregistry.Reference{
		{Name: m.ReferenceName, Subject: m.ReferenceName, Version: version},
	}}
	config := serde.NewSerializerConfig()
	config.AutoRegisterSchemas, config.UseSchemaID = false, must(client.Register(m.Topic+"-value", outer, false))
	return *config
}

func newProtoOrder(m *message) *dynamicpb.Message {
	var set descriptorpb.FileDescriptorSet
	check(protojson.Unmarshal([]byte(m.Schema), &set))
	descriptor := must(must(protodesc.NewFiles(&set)).FindDescriptorByName("shop.Order"))
	return dynamicpb.NewMessage(descriptor.(protoreflect.MessageDescriptor))
}

func read(client schemaregistry.Client, m *message) {
	var headers []kafka.Header
	if m.Header != nil {
		headers = append(headers, kafka.Header{Key: "__value_schema_id", Value: m.Header})
	}
	m.Order = new(order)
	switch m.Format {
	case "AVRO":
		d := must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
		check(d.DeserializeWithHeadersInto(m.Topic, headers, m.Value, m.Order))
	case "JSON":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		d := must(jsonschema.NewDeserializer(client, serde.ValueSerde, config))
		check(d.DeserializeWithHeadersInto(m.Topic, headers, m.Value, m.Order))
	default:
		d := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		dynamic := newProtoOrder(m)
		check(d.DeserializeWithHeadersInto(m.Topic, headers, m.Value, dynamic))
		check(json.Unmarshal(must(protojson.Marshal(dynamic)), m.Order))
	}
}
