"""Drives Confluent's Python serializers for the scenario "schemas". serializers.go describes the messages."""

import base64
import json
import sys
from typing import Any

from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

HEADER = "__value_schema_id"

Message = dict[str, Any]


def proto_order(message: Message) -> type[Any]:
    pool = descriptor_pool.DescriptorPool()
    for file in json_format.Parse(message["schema"], descriptor_pb2.FileDescriptorSet()).file:
        pool.Add(file)
    order: type[Any] = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    return order


def write(client: SchemaRegistryClient, message: Message) -> None:
    headers: list[Any] = []
    context = SerializationContext(message["topic"], MessageField.VALUE, headers)
    conf = {"schema.id.serializer": header_schema_id_serializer} if message["use_header"] else {}
    kind, order = message["format"], message["order"]
    if kind == "PROTOBUF":
        order_type = proto_order(message)
        value = ProtobufSerializer(order_type, client, conf)(json_format.ParseDict(order, order_type()), context)
    else:
        name = message["reference_name"]
        version = client.register_schema_full_response(name, Schema(message["reference_schema"], kind)).version
        schema = Schema(message["schema"], kind, [SchemaReference(name, name, version)])
        if kind == "AVRO":
            value = AvroSerializer(client, schema, conf=conf)(order, context)
        else:
            value = JSONSerializer(schema, client, conf=conf)(order, context)
    assert value is not None
    message["value"] = base64.b64encode(value).decode()
    for _, header in headers:
        message["header"] = base64.b64encode(header).decode()


def read(client: SchemaRegistryClient, message: Message) -> None:
    headers: list[Any] = [(HEADER, base64.b64decode(message["header"]))] if message["header"] else []
    context = SerializationContext(message["topic"], MessageField.VALUE, headers)
    value = base64.b64decode(message["value"])
    if message["format"] == "AVRO":
        message["order"] = AvroDeserializer(client)(value, context)
    elif message["format"] == "JSON":
        message["order"] = JSONDeserializer(None, schema_registry_client=client)(value, context)
    else:
        order = ProtobufDeserializer(proto_order(message), schema_registry_client=client)(value, context)
        message["order"] = json_format.MessageToDict(order)


def main() -> None:
    # Every request retries a dead first URL before it tries the next, which takes seconds by default.
    client = SchemaRegistryClient({"url": sys.argv[1], "retries.wait.ms": 50})
    for line in sys.stdin:
        message = json.loads(line)
        client.clear_caches()  # type: ignore[no-untyped-call]
        if message["order"]:
            write(client, message)
        else:
            read(client, message)
        print(json.dumps(message), flush=True)


if __name__ == "__main__":
    main()
