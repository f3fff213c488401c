"""Drives aiokafka. All producers and consumers share one event loop, which runs in its own thread."""

import asyncio
import logging
import threading

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError

import protocol

config: dict[str, object] = {"bootstrap_servers": protocol.BOOTSTRAP}
if protocol.METADATA_AGE_MS:
    config["metadata_max_age_ms"] = protocol.METADATA_AGE_MS
producers: dict[str, AIOKafkaProducer] = {}


async def send(name: str, key: int, value: bytes) -> None:
    if name not in producers:
        producers[name] = AIOKafkaProducer(**config)
        await producers[name].start()
    try:
        future = await producers[name].send(protocol.TOPIC, value, str(key).encode())
    except KafkaError as error:
        protocol.report_send(key, error)
        return
    future.add_done_callback(lambda done: protocol.report_send(key, done.exception()))


async def consume(member: str, leaving: threading.Event) -> None:
    async with AIOKafkaConsumer(protocol.TOPIC, group_id=protocol.TOPIC, **config) as consumer:
        while not leaving.is_set():
            for records in (await consumer.getmany(timeout_ms=1000)).values():
                for record in records:
                    protocol.report_record(member, record.partition, record.offset, record.key)


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever).start()
protocol.serve(
    lambda name, key, value: asyncio.run_coroutine_threadsafe(send(name, key, value), loop).result(),
    lambda member, leaving: asyncio.run_coroutine_threadsafe(consume(member, leaving), loop).result(),
)
