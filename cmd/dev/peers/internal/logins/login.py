"""Writes a record to a topic, or prints the first one there: login.py SETTINGS TOPIC [VALUE]"""
import sys
import confluent_kafka

settings = dict(line.rstrip("\n").split("=", 1) for line in open(sys.argv[1]))
settings["error_cb"] = lambda error: print(error.str())
topic, value = sys.argv[2], sys.argv[3:]

if value:
    outcome = []
    producer = confluent_kafka.Producer(settings)
    producer.produce(topic, value[0].encode(), callback=lambda error, record: outcome.append(error))
    producer.flush(20)
    sys.exit(0 if outcome == [None] else f"not written: {outcome}")

consumer = confluent_kafka.Consumer(settings | {"group.id": topic, "auto.offset.reset": "earliest"})
consumer.subscribe([topic])
record = consumer.poll(60)
if record is None or record.error():
    sys.exit(f"nothing read: {record and record.error()}")
print(record.value().decode())
consumer.close()
