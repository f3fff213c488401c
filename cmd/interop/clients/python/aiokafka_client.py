"""Drives aiokafka. All producers and consumers share one event loop, which runs in its own thread."""

import asyncio
import logging
import threading

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

import protocol

config: dict[str, object] = {"bootstrap_servers": protocol.BOOTSTRAP}
if protocol.METADATA_AGE_MS:
    config["metadata_max_age_ms"] = protocol.METADATA_AGE_MS
producers: dict[str, AIOKafkaProducer] = {}


async def send(name: str, key: bytes | None, value: bytes) -> None:
    if name not in producers:
        producers[name] = AIOKafkaProducer(**config)
        await producers[name].start()
    try:
        future = await producers[name].send(protocol.TOPIC, value, key)
    except KafkaError as error:
        protocol.report_send(key, error)
        return
    future.add_done_callback(lambda done: protocol.report_send(key, done.exception()))


async def consume(member: str, offsets: list[int], leaving: threading.Event) -> None:
    topics, group = ([], None) if offsets else ([protocol.TOPIC], protocol.GROUP)
    async with AIOKafkaConsumer(*topics, group_id=group, **config) as consumer:
        if offsets:
            partitions = [TopicPartition(protocol.TOPIC, p) for p in range(len(offsets))]
            consumer.assign(partitions)
            for partition, offset in zip(partitions, offsets, strict=True):
                consumer.seek(partition, offset)
        while not leaving.is_set():
            for records in (await consumer.getmany(timeout_ms=1000)).values():
                for record in records:
                    protocol.report_record(member, record.partition, record.offset, record.key, record.value)


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever).start()
protocol.serve(
    lambda name, key, value: asyncio.run_coroutine_threadsafe(send(name, key, value), loop).result(),
    lambda member, offsets, leaving: asyncio.run_coroutine_threadsafe(consume(member, offsets, leaving), loop).result(),
)
