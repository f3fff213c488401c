"""Prints a line for each committed record that librdkafka reads.

rehearsal_reader.py SETTINGS dump TOPIC...
rehearsal_reader.py SETTINGS consume GROUP COUNT TOPIC...

`consume` resumes a group and commits after COUNT records, or at the end of the topics if COUNT is 0.
"""

import hashlib
import sys
from pathlib import Path
from typing import Any

import confluent_kafka


def main(path: str, mode: str, *arguments: str) -> None:
    group, count, *topics = arguments if mode == "consume" else ("dump", "0", *arguments)
    settings: dict[str, Any] = dict(line.split("=", 1) for line in Path(path).read_text().splitlines())
    settings |= {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    settings |= {"enable.partition.eof": True, "check.crcs": True, "max.partition.fetch.bytes": 20_000}
    consumer = confluent_kafka.Consumer(settings)
    consumer.subscribe(topics)
    ended = set()
    records = 0
    while count == "0" or records < int(count):
        record = consumer.poll(90)
        if record is None:
            sys.exit("no record for 90 seconds")
        if error := record.error():
            if error.code() != confluent_kafka.KafkaError._PARTITION_EOF:
                sys.exit(str(error))
            ended.add((record.topic(), record.partition()))
            if count == "0" and len(ended) == len(consumer.assignment()):
                break
            continue
        content = hashlib.sha256(repr((record.value(), record.headers())).encode()).hexdigest()
        print(record.topic(), record.partition(), record.offset(), record.key(), *record.timestamp(), content[:16])
        records += 1
    if mode == "consume":
        consumer.commit(asynchronous=False)
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
