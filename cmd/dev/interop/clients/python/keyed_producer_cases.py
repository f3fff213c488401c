"""Writes to topics with an index by key with Kafka's producers, and reads the keys over HTTP."""

from collections import Counter
from functools import partial
from unittest import TestCase

from confluent_kafka import KafkaError, Message, Producer
from kafka import KafkaProducer

from indexed_topic import BOOTSTRAP, TIMEOUT, IndexedTopic

PARTITIONS = 6
KEYS = [f"key-{n}" for n in range(30)]
RECORDS = [(key, f"{key} event {n}") for n in range(3) for key in KEYS]


def send_with_librdkafka(topic: IndexedTopic, **settings: str) -> dict[str, int | None]:
    """Returns each value's error code, or None if it was acknowledged."""
    codes: dict[str, int | None] = {}

    def report(value: str, error: KafkaError | None, _: Message) -> None:
        codes[value] = None if error is None else error.code()

    producer = Producer({"bootstrap.servers": BOOTSTRAP, **settings})
    for n, (key, value) in enumerate(RECORDS, 1):
        producer.produce(topic.name, value, key, on_delivery=partial(report, value))
        if n % len(KEYS) == 0:  # Without idempotence, a retry could reorder a key's records.
            producer.flush(TIMEOUT)
    return codes


class TestProducers(TestCase):
    def assert_stored(self, topic: IndexedTopic, records: list[tuple[str, str]]) -> None:
        for key in KEYS:
            self.assertEqual([r["value"] for r in topic.history(key)], [v for k, v in records if k == key])
        self.assertCountEqual([(r["key"], r["value"]) for r in topic.scan()], records)

    def assert_librdkafka_writes(self, topic: IndexedTopic, **settings: str) -> None:
        self.assertEqual(Counter(send_with_librdkafka(topic, **settings).values()), {None: len(RECORDS)})
        self.assert_stored(topic, RECORDS)

    def test_librdkafka_with_its_own_partitioner(self) -> None:
        self.assert_librdkafka_writes(IndexedTopic(PARTITIONS, "librdkafka"))

    def test_librdkafka_with_the_partitioner_of_java(self) -> None:
        self.assert_librdkafka_writes(IndexedTopic(PARTITIONS, "java"), partitioner="murmur2_random")

    def test_librdkafka_with_the_wrong_partitioner(self) -> None:
        topic = IndexedTopic(PARTITIONS, "java")
        codes = send_with_librdkafka(topic)
        self.assertEqual(len(codes), len(RECORDS))
        self.assertEqual(set(codes.values()) - {None}, {KafkaError.INVALID_RECORD})
        # Both partitioners agree on some keys.
        self.assert_stored(topic, [(key, value) for key, value in RECORDS if codes[value] is None])

    def test_kafka_python(self) -> None:
        topic = IndexedTopic(PARTITIONS, "java")
        producer = KafkaProducer(bootstrap_servers=BOOTSTRAP.split(","))
        self.addCleanup(producer.close)
        for future in [producer.send(topic.name, value.encode(), key.encode()) for key, value in RECORDS]:
            future.get(TIMEOUT)
        self.assert_stored(topic, RECORDS)
