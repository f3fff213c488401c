// Drives kafkajs. See cmd/interop/doc.go for the arguments and the protocol.

import console from "node:console";
import { randomBytes } from "node:crypto";
import process from "node:process";
import { createInterface } from "node:readline";
import kafkajs from "kafkajs";

const [bootstrap, topic, metadataAge] = process.argv.slice(2);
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
        await this.producer.send({ topic, messages: [{ key, value: randomBytes(size) }] });
        console.log(`ack ${key}`);
      } catch (error) {
        console.log(`fail ${key} ${JSON.stringify(String(error))}`);
      }
    });
  }
}

/**
 * @param {string} member
 * @returns {Promise<import("kafkajs").Consumer>}
 */
async function join(member) {
  const consumer = kafka.consumer({ groupId: topic, ...config });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (payload.restart) return;
    console.error(payload.error);
    process.exit(1);
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({
    eachMessage: async ({ partition, message }) =>
      console.log(`record ${member} ${partition} ${message.offset} ${message.key}`),
  });
  return consumer;
}

/** @type {Map<string, Sender>} */
const senders = new Map();
/** @type {ReturnType<typeof join>[]} */
const members = [];

for await (const line of createInterface({ input: process.stdin })) {
  const [command, id, key, size] = line.split(" ");
  if (command === "send") {
    const sender = senders.get(id) ?? new Sender();
    senders.set(id, sender);
    sender.send(key, Number(size));
  } else if (command === "join") {
    members.push(join(id));
  } else if (command === "leave") {
    await Promise.all(members.splice(0).map(async (member) => (await member).disconnect()));
    console.log("left");
  } else {
    throw new Error(`unknown command: ${line}`);
  }
}
process.exit(0);
