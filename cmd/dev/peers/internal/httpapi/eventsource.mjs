// Reads the stream at the first URL, and posts the values to the second. It runs in Node.js, with the
// package eventsource, and in a browser. EventSource reconnects by itself.
const inBrowser = "document" in globalThis;
const [stream, judge] = inBrowser ? new URLSearchParams(location.search).values() : process.argv.slice(1);
const { EventSource } = inBrowser ? globalThis : await import("eventsource");

const values = [];
new EventSource(stream).onmessage = (event) => values.push(JSON.parse(event.data).value);
for (;;) {
  await new Promise((resolve) => setTimeout(resolve, 200));
  await (await fetch(judge, { method: "POST", body: values.splice(0).join("\n") })).text();
}
