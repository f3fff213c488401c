// Drives kafkajs. See cmd/dev/interop/doc.go for the arguments and the protocol.

import console from "node:console";
import { createHash, randomBytes } from "node:crypto";
import { EventEmitter, once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import kafkajs from "kafkajs";

/** Stands for a missing key or value. */
const NULL = "-";
const TRANSACTION_RECORDS = 250;

const [bootstrap, topic, group, metadataAge] = process.argv.slice(2);
const config = metadataAge === "0" ? {} : { metadataMaxAge: Number(metadataAge) };
/** @type {import("kafkajs").ProducerConfig} */
const producerConfig = { ...config };

/** @param {string} [clientId] */
function newKafka(clientId) {
  return new kafkajs.Kafka({
    clientId,
    brokers: bootstrap.split(","),
    logCreator: () => (entry) => console.error(entry.label, JSON.stringify(entry.log)),
  });
}

let kafka = newKafka();

/**
 * Applies a set command. The default isolation level is already read_committed.
 *
 * @param {string} name
 * @param {string} value
 */
function set(name, value) {
  if (name === "client.id") {
    kafka = newKafka(value);
  } else if (name === "retries") {
    producerConfig.retry = { retries: Number(value) };
  } else if (name !== "isolation.level") {
    throw new Error(`unknown setting: ${name}`);
  }
}

/**
 * A producer that awaits each send before the next, which is how applications keep records in order.
 *
 * Each send has one record. When kafkajs retries a send to several partitions, it skips the brokers
 * that have already responded, so it silently drops the records whose leader moved to one of them.
 */
class Sender {
  producer = kafka.producer(producerConfig);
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
  // KafkaJS rejoins its group after a leader change, and its first commit after a seek can be missing:
  // a concurrent lookup of the latest offset makes it believe that it has committed that offset.
  const positions = [...offsets];
  consumer.on(consumer.events.GROUP_JOIN, () => {
    positions.forEach((offset, partition) => consumer.seek({ topic, partition, offset }));
  });
  await consumer.run({
    eachMessage: async ({ partition, message: { offset, key, value } }) => {
      if (partition < positions.length) positions[partition] = String(BigInt(offset) + 1n);
      const digest = value === null ? NULL : createHash("sha256").update(value).digest("hex");
      console.log(`record ${member} ${partition} ${offset} ${key} ${digest}`);
    },
  });
  return consumer;
}

/** Emits "decision" with the runner's command for the prepared transaction. */
const runner = new EventEmitter();

/**
 * Copies messages in one transaction.
 *
 * @param {import("kafkajs").Producer} producer
 * @param {string} output
 * @param {number} partition the messages' partition
 * @param {import("kafkajs").KafkaMessage[]} messages
 * @returns {Promise<boolean>} whether the transaction was committed
 */
async function transact(producer, output, partition, messages) {
  const transaction = await producer.transaction();
  // A send has one partition, for the reason given at Sender.
  await transaction.send({ topic: output, messages: messages.map(({ key, value }) => ({ key, value, partition })) });
  const offset = String(Number(messages[messages.length - 1].offset) + 1);
  await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic, partitions: [{ partition, offset }] }] });
  console.log("prepared");
  const commit = (await once(runner, "decision"))[0] === "commit";
  await (commit ? transaction.commit() : transaction.abort());
  console.log(commit ? "committed" : "aborted");
  return commit;
}

/**
 * Copies the topic with a new producer and a new consumer, until one of them fails.
 *
 * @param {string} output
 * @returns {Promise<void>}
 */
async function copy(output) {
  const producer = kafka.producer({ transactionalId: group, idempotent: true, maxInFlightRequests: 1, ...config });
  // The default isolation level is read_committed.
  const consumer = kafka.consumer({ groupId: group, retry: { restartOnFailure: async () => false }, ...config });
  const failure = new EventEmitter();
  let failed = false;
  consumer.on(consumer.events.CRASH, ({ payload }) => failure.emit("failed", payload.error));
  /** @type {import("kafkajs").EachBatchHandler} */
  const eachBatch = async ({ batch: { partition, messages }, heartbeat, resolveOffset }) => {
    for (let i = 0; i < messages.length && !failed; await heartbeat()) {
      try {
        const next = messages.slice(i, i + TRANSACTION_RECORDS);
        if (await transact(producer, output, partition, next)) {
          i += next.length;
          resolveOffset(messages[i - 1].offset); // After a failed heartbeat, kafkajs resumes here.
        }
      } catch (error) {
        failed = true;
        failure.emit("failed", error);
      }
    }
  };
  try {
    await producer.connect();
    // The first transaction ends that of the previous producer. Only then are the group's offsets final.
    await (await producer.transaction()).abort();
    await consumer.connect();
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    const [[error]] = await Promise.all([once(failure, "failed"), consumer.run({ autoCommit: false, eachBatch })]);
    throw error;
  } finally {
    await Promise.allSettled([consumer.disconnect(), producer.disconnect()]);
  }
}

/**
 * @param {string} output
 * @returns {Promise<never>}
 */
async function keepCopying(output) {
  for (;;) {
    await copy(output).catch((error) => console.log(`error ${JSON.stringify(String(error))}`));
    await setTimeout(1000);
  }
}

/** @type {Map<string, Sender>} */
const senders = new Map();
/** @type {ReturnType<typeof join>[]} */
const members = [];

for await (const line of createInterface({ input: process.stdin })) {
  const [command, id, ...rest] = line.split(" ");
  if (command === "set") {
    set(id, rest[0]);
  } else if (command === "send") {
    const sender = senders.get(id) ?? new Sender();
    senders.set(id, sender);
    sender.send(rest[0], Number(rest[1]));
  } else if (command === "join") {
    members.push(join(id, group, []));
  } else if (command === "read") {
    // kafkajs consumes only in groups, so the reader gets its own.
    members.push(join(id, `${group}-${id}`, rest));
  } else if (command === "copy") {
    void keepCopying(id);
  } else if (command === "commit" || command === "abort") {
    runner.emit("decision", command);
  } else if (command === "leave") {
    await Promise.all(members.splice(0).map(async (member) => (await member).disconnect()));
    console.log("left");
  } else {
    throw new Error(`unknown command: ${line}`);
  }
}
process.exit(0);
