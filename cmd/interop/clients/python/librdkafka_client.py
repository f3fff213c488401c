"""Drives librdkafka through confluent-kafka."""

import logging
import threading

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
        producers[name] = Producer(dict(config))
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
    consumer = Consumer({**config, **group})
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


protocol.serve(send, consume)
