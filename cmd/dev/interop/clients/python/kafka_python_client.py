"""Drives kafka-python."""

import logging
import threading
from contextlib import closing

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.errors import KafkaConnectionError, KafkaError
from kafka.protocol.api_header import ResponseClassRegistry

import protocol

config: dict[str, object] = {"bootstrap_servers": protocol.BOOTSTRAP.split(",")}
if protocol.METADATA_AGE_MS:
    config["metadata_max_age_ms"] = protocol.METADATA_AGE_MS
producers: dict[str, KafkaProducer] = {}


def send(name: str, key: bytes | None, value: bytes) -> None:
    if name not in producers:
        settings = protocol.keywords("client.id")
        if "retries" in protocol.settings:
            settings.update(retries=int(protocol.settings["retries"]), enable_idempotence=False, acks="all")
        producers[name] = KafkaProducer(**config, **settings)
    try:
        future = producers[name].send(protocol.TOPIC, value, key)
    except KafkaError as error:
        protocol.report_send(key, error)
        return
    future.add_callback(lambda _: protocol.report_send(key, None))
    future.add_errback(lambda error: protocol.report_send(key, error))


def consume(member: str, offsets: list[int], leaving: threading.Event) -> None:
    settings = protocol.keywords("client.id", "isolation.level")
    if offsets:
        consumer = KafkaConsumer(**config, **settings)
        partitions = [TopicPartition(protocol.TOPIC, p) for p in range(len(offsets))]
        consumer.assign(partitions)
        for partition, offset in zip(partitions, offsets, strict=True):
            consumer.seek(partition, offset)
    else:
        consumer = KafkaConsumer(protocol.TOPIC, group_id=protocol.GROUP, **config, **settings)
    while not leaving.is_set():
        try:
            batches = consumer.poll(timeout_ms=1000)
        except KafkaConnectionError as error:  # The lookup of a coordinator does not retry its metadata request.
            logging.getLogger(member).warning("%s", error)
            continue
        for records in batches.values():
            for record in records:
                protocol.report_record(member, record.partition, record.offset, record.key, record.value)
    consumer.close()


def copy(output: str) -> None:
    reading = {"isolation_level": "read_committed", "enable_auto_commit": False, "auto_offset_reset": "earliest"}
    producer = KafkaProducer(transactional_id=protocol.GROUP, **config)
    try:
        protocol.with_timeout(producer.init_transactions)
        with closing(KafkaConsumer(protocol.TOPIC, group_id=protocol.GROUP, **reading, **config)) as consumer:
            while True:
                transact(consumer, producer, output)
    finally:
        producer.close(timeout=0)


def transact(consumer: KafkaConsumer, producer: KafkaProducer, output: str) -> None:
    """Every call has a timeout: the library drops a request if it cannot connect to the coordinator."""
    batches = consumer.poll(timeout_ms=1000, max_records=protocol.TRANSACTION_RECORDS)
    if not batches:
        return
    producer.begin_transaction()
    for records in batches.values():
        for record in records:
            producer.send(output, record.value, record.key)
    protocol.with_timeout(producer.flush)
    offsets = {partition: OffsetAndMetadata(records[-1].offset + 1, "", -1) for partition, records in batches.items()}
    protocol.with_timeout(lambda: producer.send_offsets_to_transaction(offsets, consumer.group_metadata()))
    if protocol.prepared():
        protocol.with_timeout(producer.commit_transaction)
        protocol.emit("committed")
        return
    protocol.with_timeout(producer.abort_transaction)
    protocol.emit("aborted")
    for partition, records in batches.items():
        consumer.seek(partition, records[0].offset)


def create_response_classes() -> None:
    """Creates the class of every response version before threads can race to do so.

    kafka-python 3.0.13 creates each on first use. If two threads do, it may keep a weak reference to the
    discarded class, and then fails on every such response with a ReferenceError.
    """
    for response in list(ResponseClassRegistry._response_class_registry.values()):
        for version in range(response.max_version + 1):
            _ = response[version]


create_response_classes()
logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
protocol.serve(send, consume, copy)
