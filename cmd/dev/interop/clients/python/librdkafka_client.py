"""Drives librdkafka through confluent-kafka."""

import logging
import threading
from contextlib import closing

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

import protocol

config: dict[str, str | int] = {"bootstrap.servers": protocol.BOOTSTRAP}
if protocol.METADATA_AGE_MS:
    config["topic.metadata.refresh.interval.ms"] = protocol.METADATA_AGE_MS
producers: dict[str, Producer] = {}


def serve_callbacks(producer: Producer) -> None:
    while True:
        producer.poll(1)


def send(name: str, key: bytes | None, value: bytes) -> None:
    if name not in producers:
        producers[name] = Producer({**config, **protocol.settings})
        threading.Thread(target=serve_callbacks, args=(producers[name],)).start()
    try:
        producers[name].produce(
            protocol.TOPIC, value, key, on_delivery=lambda error, _: protocol.report_send(key, error)
        )
    except (BufferError, KafkaException) as error:
        protocol.report_send(key, error)


def consume(member: str, offsets: list[int], leaving: threading.Event) -> None:
    # confluent-kafka requires a group ID even for a consumer that joins no group.
    group = {"group.id": f"{protocol.GROUP}-{member}" if offsets else protocol.GROUP}
    if protocol.GROUP_PROTOCOL:
        group["group.protocol"] = protocol.GROUP_PROTOCOL
    consumer = Consumer({**config, **group, **protocol.settings})
    if offsets:
        consumer.assign([TopicPartition(protocol.TOPIC, p, offset) for p, offset in enumerate(offsets)])
    else:
        consumer.subscribe([protocol.TOPIC])
    while not leaving.is_set():
        message = consumer.poll(1)
        if message is None:
            continue
        error = message.error()
        if error is None:
            protocol.report_record(member, message.partition(), message.offset(), message.key(), message.value())
        elif error.fatal():
            raise KafkaException(error)
        else:
            logging.getLogger(member).warning("%s", error)
    consumer.close()


def copy(output: str) -> None:
    producer = Producer({**config, "transactional.id": protocol.GROUP})
    producer.init_transactions()
    # The default isolation level is read_committed.
    group = {"group.id": protocol.GROUP, "enable.auto.commit": "false", "auto.offset.reset": "earliest"}
    if protocol.GROUP_PROTOCOL:
        group["group.protocol"] = protocol.GROUP_PROTOCOL
    with closing(Consumer({**config, **group})) as consumer:
        consumer.subscribe([protocol.TOPIC])
        while True:
            transact(consumer, producer, output)


def transact(consumer: Consumer, producer: Producer, output: str) -> None:
    messages = consumer.consume(protocol.TRANSACTION_RECORDS, 0.1)
    if not messages:
        return
    producer.begin_transaction()
    for message in messages:
        if error := message.error():
            raise KafkaException(error)
        producer.produce(output, message.value(), message.key())
    producer.flush()
    offsets, member = consumer.position(consumer.assignment()), consumer.consumer_group_metadata()
    # If the group's coordinator is down, the library may wait for it instead of looking up the new one.
    protocol.with_timeout(lambda: producer.send_offsets_to_transaction(offsets, member))
    if protocol.prepared():
        producer.commit_transaction()
        protocol.emit("committed")
        return
    producer.abort_transaction()
    protocol.emit("aborted")
    for partition in consumer.committed(consumer.assignment()):
        consumer.seek(TopicPartition(partition.topic, partition.partition, max(partition.offset, 0)))


protocol.serve(send, consume, copy)
