// Drives Confluent's JavaScript serializers for the scenario "schemas". serializers.go describes the messages.
import { Buffer } from "node:buffer";
import { createRequire } from "node:module";
import process from "node:process";
import { createInterface } from "node:readline";

// The library is CommonJS, so it needs that build of the Protobuf runtime too.
const require = createRequire(import.meta.url);
const sr = require("@confluentinc/schemaregistry");
const { createFileRegistry, createMutableRegistry, fromJson, fromJsonString } = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");

const HEADER = "__value_schema_id";
const VALUE = sr.SerdeType.VALUE;

async function write(client, message) {
  const config = message.use_header ? { schemaIdSerializer: sr.HeaderSchemaIdSerializer } : {};
  let serializer;
  let order = message.order;
  if (message.format === "PROTOBUF") {
    const type = createFileRegistry(fromJsonString(FileDescriptorSetSchema, message.schema)).getMessage("shop.Order");
    const registry = createMutableRegistry(type);
    serializer = new sr.ProtobufSerializer(client, VALUE, { ...config, autoRegisterSchemas: true, registry });
    order = fromJson(type, order);
  } else {
    // These two serializers can register only the schemas that they derive from values.
    const { format: schemaType, reference_name: name } = message;
    const { version } = await client.registerFullResponse(name, { schemaType, schema: message.reference_schema });
    const references = [{ name, subject: name, version }];
    config.useSchemaId = await client.register(`${message.topic}-value`, { schemaType, schema: message.schema, references });
    serializer =
      schemaType === "AVRO"
        ? new sr.AvroSerializer(client, VALUE, config)
        : new sr.JsonSerializer(client, VALUE, { ...config, validate: true });
  }
  const headers = {};
  message.value = (await serializer.serialize(message.topic, order, headers)).toString("base64");
  message.header = headers[HEADER]?.toString("base64");
}

async function read(client, message) {
  const types = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer };
  const deserializer = new types[message.format](client, VALUE, { validate: true });
  const headers = message.header ? { [HEADER]: Buffer.from(message.header, "base64") } : {};
  const order = await deserializer.deserialize(message.topic, Buffer.from(message.value, "base64"), headers);
  message.order = { number: order.number, address: { city: order.address.city } };
}

for await (const line of createInterface({ input: process.stdin })) {
  const message = JSON.parse(line);
  // Every request retries a dead first URL before it tries the next, which takes seconds by default.
  const client = new sr.SchemaRegistryClient({ baseURLs: process.argv[2].split(","), retriesWaitMs: 50 });
  await (message.order ? write : read)(client, message);
  process.stdout.write(`${JSON.stringify(message)}\n`);
}
