"""Produces the lines of an Apache access log, from standard input, through Confluent's Avro serializer.

Usage: access_log_avro.py BOOTSTRAP REGISTRY_URL TOPIC
"""

import json
import re
import sys
from datetime import datetime
from typing import Any

from confluent_kafka import KafkaError, Message, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

SCHEMA = {
    "type": "record",
    "name": "Request",
    "namespace": "web",
    "fields": [
        {"name": "client", "type": "string"},
        {"name": "time", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "method", "type": "string"},
        {"name": "path", "type": "string"},
        {"name": "status", "type": "int"},
        {"name": "size", "type": ["null", "long"], "default": None},
        {"name": "referrer", "type": ["null", "string"], "default": None},
        {"name": "agent", "type": "string"},
    ],
}

# The combined log format. One line of the log lacks its last quote.
LINE = re.compile(r'(\S+) \S+ \S+ \[(.+?)\] "(\S+) (\S+) \S+" (\d+) (\S+) "(.*?)" "(.*?)"?')

FLUSH_SECONDS = 60


def parse(line: str) -> dict[str, Any]:
    match = LINE.fullmatch(line)
    if match is None:
        raise ValueError(f"not in the combined log format: {line!r}")
    client, time, method, path, status, size, referrer, agent = match.groups()
    return {
        "client": client,
        "time": datetime.strptime(time, "%d/%b/%Y:%H:%M:%S %z"),
        "method": method,
        "path": path,
        "status": int(status),
        "size": None if size == "-" else int(size),
        "referrer": None if referrer == "-" else referrer,
        "agent": agent,
    }


def main() -> None:
    bootstrap, registry_url, topic = sys.argv[1:]
    registry = SchemaRegistryClient({"url": registry_url})
    keys, values = AvroSerializer(registry, '"string"'), AvroSerializer(registry, json.dumps(SCHEMA))
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    errors: list[KafkaError] = []

    def delivered(error: KafkaError | None, _: Message) -> None:
        if error is not None:
            errors.append(error)

    for line in sys.stdin:
        request = parse(line.rstrip("\n"))
        key = keys(request["client"], SerializationContext(topic, MessageField.KEY))
        value = values(request, SerializationContext(topic, MessageField.VALUE))
        producer.produce(topic, key=key, value=value, on_delivery=delivered)
    pending = producer.flush(FLUSH_SECONDS)
    if pending or errors:
        sys.exit(f"{pending} records are still pending, and {len(errors)} failed: {errors[:1]}")


if __name__ == "__main__":
    main()
