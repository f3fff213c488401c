// Drives kafkajs. See cmd/interop/doc.go for the arguments and the protocol.

import console from "node:console";
import { createHash, randomBytes } from "node:crypto";
import process from "node:process";
import { createInterface } from "node:readline";
import kafkajs from "kafkajs";

/** Stands for a missing key or value. */
const NULL = "-";

const [bootstrap, topic, group, metadataAge] = process.argv.slice(2);
const config = metadataAge === "0" ? {} : { metadataMaxAge: Number(metadataAge) };
const kafka = new kafkajs.Kafka({
  brokers: bootstrap.split(","),
  logCreator: () => (entry) => console.error(entry.label, JSON.stringify(entry.log)),
});

/**
 * A producer that awaits each send before the next, which is how applications keep records in order.
 *
 * Each send has one record. When kafkajs retries a send to several partitions, it skips the brokers
 * that have already responded, so it silently drops the records whose leader moved to one of them.
 */
class Sender {
  producer = kafka.producer(config);
  done = this.producer.connect();

  /**
   * @param {string} key
   * @param {number} size
   */
  send(key, size) {
    this.done = this.done.then(async () => {
      try {
        const message = { key: key === NULL ? null : key, value: randomBytes(size) };
        await this.producer.send({ topic, messages: [message] });
        console.log(`ack ${key}`);
      } catch (error) {
        console.log(`fail ${key} ${JSON.stringify(String(error))}`);
      }
    });
  }
}

/**
 * @param {string} member
 * @param {string} groupId
 * @param {string[]} offsets where to start in each partition; empty for the group's committed offsets
 * @returns {Promise<import("kafkajs").Consumer>}
 */
async function join(member, groupId, offsets) {
  const consumer = kafka.consumer({ groupId, ...config });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (payload.restart) return;
    console.error(payload.error);
    process.exit(1);
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  const running = consumer.run({
    eachMessage: async ({ partition, message: { offset, key, value } }) => {
      const digest = value === null ? NULL : createHash("sha256").update(value).digest("hex");
      console.log(`record ${member} ${partition} ${offset} ${key} ${digest}`);
    },
  });
  offsets.forEach((offset, partition) => consumer.seek({ topic, partition, offset }));
  await running;
  return consumer;
}

/** @type {Map<string, Sender>} */
const senders = new Map();
/** @type {ReturnType<typeof join>[]} */
const members = [];

for await (const line of createInterface({ input: process.stdin })) {
  const [command, id, ...rest] = line.split(" ");
  if (command === "send") {
    const sender = senders.get(id) ?? new Sender();
    senders.set(id, sender);
    sender.send(rest[0], Number(rest[1]));
  } else if (command === "join") {
    members.push(join(id, group, []));
  } else if (command === "read") {
    // kafkajs consumes only in groups, so the reader gets its own.
    members.push(join(id, `${group}-${id}`, rest));
  } else if (command === "leave") {
    await Promise.all(members.splice(0).map(async (member) => (await member).disconnect()));
    console.log("left");
  } else {
    throw new Error(`unknown command: ${line}`);
  }
}
process.exit(0);
