"""Drives kafka-python."""

import logging
import threading

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.errors import KafkaError

import protocol

config: dict[str, object] = {"bootstrap_servers": protocol.BOOTSTRAP.split(",")}
if protocol.METADATA_AGE_MS:
    config["metadata_max_age_ms"] = protocol.METADATA_AGE_MS
producers: dict[str, KafkaProducer] = {}


def send(name: str, key: bytes | None, value: bytes) -> None:
    if name not in producers:
        producers[name] = KafkaProducer(**config)
    try:
        future = producers[name].send(protocol.TOPIC, value, key)
    except KafkaError as error:
        protocol.report_send(key, error)
        return
    future.add_callback(lambda _: protocol.report_send(key, None))
    future.add_errback(lambda error: protocol.report_send(key, error))


def consume(member: str, offsets: list[int], leaving: threading.Event) -> None:
    if offsets:
        consumer = KafkaConsumer(**config)
        partitions = [TopicPartition(protocol.TOPIC, p) for p in range(len(offsets))]
        consumer.assign(partitions)
        for partition, offset in zip(partitions, offsets, strict=True):
            consumer.seek(partition, offset)
    else:
        consumer = KafkaConsumer(protocol.TOPIC, group_id=protocol.GROUP, **config)
    while not leaving.is_set():
        for records in consumer.poll(timeout_ms=1000).values():
            for record in records:
                protocol.report_record(member, record.partition, record.offset, record.key, record.value)
    consumer.close()


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
protocol.serve(send, consume)
