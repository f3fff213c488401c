"""The drill's application. Usage: rehearsal_shop.py CLIENT_FILE REGISTRY_URL COMMAND...

order FIRST END FIELD...  writes orders in transactions, with more fields in their schema, and prints the schema ID
book DATABASE LIMIT       books orders with their offsets in SQLite, and prints all that it has ever booked
"""

import sqlite3
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

TOPIC, PARTITIONS = "access-orders", 3
CONTEXT = SerializationContext(TOPIC, MessageField.VALUE)

with open(sys.argv[1]) as lines:
    settings = dict(line.rstrip("\n").split("=", 1) for line in lines)
registry_settings = {"url": sys.argv[2]}
if sys.argv[2].startswith("https:"):
    registry_settings["ssl.ca.location"] = settings["ssl.ca.location"]
    registry_settings["basic.auth.user.info"] = settings["sasl.username"] + ":" + settings["sasl.password"]
registry = SchemaRegistryClient(registry_settings)


def order_class(*more):
    """Builds the class from a serialized descriptor, as protoc's output does."""
    file = descriptor_pb2.FileDescriptorProto(name="shop.proto", package="shop", syntax="proto3")
    message = file.message_type.add(name="Order")
    for number, name in enumerate(("label", "customer", *more), 1):
        message.field.add(name=name, number=number, type="TYPE_STRING", label="LABEL_OPTIONAL")
    descriptor = descriptor_pool.Default().AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(descriptor.message_types_by_name["Order"])


def order(first, end, *fields):
    new = order_class(*fields)
    serialize = ProtobufSerializer(new, registry)
    producer = Producer({**settings, "transactional.id": "shop"})
    producer.init_transactions()
    for start in range(int(first), int(end), 10):
        for finish in producer.abort_transaction, producer.commit_transaction:
            producer.begin_transaction()
            for n in range(start, start + 10):
                value = serialize(new(label=f"order-{n:04}", customer="ann"), CONTEXT)
                producer.produce(TOPIC, value, partition=n % PARTITIONS)
            producer.flush()
            finish()
    print("schema", int.from_bytes(value[1:5], "big"))


def book(database, limit):
    deserialize = ProtobufDeserializer(order_class(), schema_registry_client=registry)
    db = sqlite3.connect(database)
    db.execute("create table if not exists booked (label, part, position)")
    saved = dict(db.execute("select part, max(position) + 1 from booked group by part"))
    consumer = Consumer(
        {
            **settings,
            "group.id": "unused",
            "enable.auto.commit": False,
            "auto.offset.reset": "error",
            "enable.partition.eof": True,
        }
    )
    consumer.assign([TopicPartition(TOPIC, p, saved.get(p, 0)) for p in range(PARTITIONS)])
    left, ended = int(limit), set()
    while left and len(ended) < PARTITIONS:
        m = consumer.poll()
        if not m.error():
            db.execute(
                "insert into booked values (?, ?, ?)",
                (deserialize(m.value(), CONTEXT).label, m.partition(), m.offset()),
            )
            left -= 1
        elif m.error().code() == KafkaError._PARTITION_EOF:
            ended.add(m.partition())
        else:
            raise KafkaException(m.error())
    db.commit()
    consumer.close()
    print(*(label for (label,) in db.execute("select label from booked")))


{"order": order, "book": book}[sys.argv[3]](*sys.argv[4:])
