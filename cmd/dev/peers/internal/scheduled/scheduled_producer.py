"""Sends a record for each line "TIMESTAMP HEX_VALUE": scheduled_producer.py SEEDS TOPIC"""

import sys

from confluent_kafka import KafkaError, Message, Producer

failures: list[KafkaError] = []


def note(error: KafkaError | None, _record: Message) -> None:
    if error is not None:
        failures.append(error)


producer = Producer({"bootstrap.servers": sys.argv[1]})
for line in sys.stdin:
    timestamp, value = line.split()
    while True:
        try:
            producer.produce(sys.argv[2], bytes.fromhex(value), timestamp=int(timestamp), on_delivery=note)
            break
        except BufferError:
            producer.poll(0.1)
unsent = producer.flush(120)
if unsent or failures:
    sys.exit(f"{unsent} records were not sent, and {len(failures)} failed: {failures[:1]}")
