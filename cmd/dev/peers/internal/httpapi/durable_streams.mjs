// Serves Durable Streams on a port. The second argument is the data directory; without it, data stays in memory.
import { DurableStreamTestServer } from "@durable-streams/server";

const [port, dataDir] = process.argv.slice(1);
await new DurableStreamTestServer({ host: "127.0.0.1", port: Number(port), dataDir }).start();
