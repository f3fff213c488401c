// The model: events, and the lanes derived from them. Times are in seconds. Names come from users,
// so they are keys only of Maps.

const input = JSON.parse(document.getElementById("events").textContent);
const events = input.rows.map(([at, kind, source, what, partition, group, offset, count, detail], index) => ({
  index, at: at / 1e6, kind: input.texts[kind], source: input.texts[source], what: input.texts[what],
  partition: input.texts[partition], group: input.texts[group], offset, count, detail: input.texts[detail],
}));
const violation = events[input.story.violation];
// story lists what happened to the violation's record, or else the faults before it, in time order.
const story = input.story.events.map(i => events[i]);
const runStart = Math.min(0, events[0]?.at ?? 0);
const runEnd = Math.max(runStart + 0.1, events.at(-1)?.at ?? 0);
const bucketSeconds = 0.1;

// description matches Event.description in event.go.
function description(e) {
  if (e.kind === "violation" && e.detail) return e.detail;
  let offsets = "";
  if (e.count > 1) offsets = `offsets ${e.offset} to ${e.offset + e.count - 1}`;
  else if (e.count > 0 || e.kind === "commit") offsets = `offset ${e.offset}`;
  const subject = [e.partition, offsets, e.group && `in group ${e.group}`].filter(Boolean).join(" ");
  return [subject, e.detail].filter(Boolean).join(": ");
}

const sentence = e => `${e.at.toFixed(3)} s  ${e.source}  ${e.what}  ${description(e)}`;

// firstFrom returns the index of the first item at or after a time. Items are sorted by "at".
function firstFrom(items, at) {
  let low = 0, high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (items[middle].at < at) low = middle + 1; else high = middle;
  }
  return low;
}

const between = (items, from, to) => items.slice(firstFrom(items, from), firstFrom(items, to + 1e-7));
const latest = (items, at) => items[firstFrom(items, at + 1e-7) - 1];

function getOrAdd(map, key, create) {
  if (!map.has(key)) map.set(key, create());
  return map.get(key);
}

// Spans is a list of labeled intervals that do not overlap. The last one may be open.
class Spans {
  items = [];
  open = null;

  begin(at, label, detail = "") {
    if (this.open?.label === label && this.open.detail === detail) return;
    this.end(at);
    this.items.push(this.open = {at, to: Infinity, label, detail});
  }

  end(at) {
    if (this.open) this.open.to = at;
    this.open = null;
  }

  within(from, to) {
    return this.items.slice(Math.max(0, firstFrom(this.items, from) - 1), firstFrom(this.items, to)).filter(s => s.to > from);
  }

  covering(at) {
    const span = latest(this.items, at);
    return span && span.to > at ? span : undefined;
  }
}

// Flow counts records in buckets of bucketSeconds.
class Flow {
  items = [];
  peak = 0;

  add(e) {
    const at = Math.floor(e.at / bucketSeconds + 1e-7) * bucketSeconds;
    if (this.items.at(-1)?.at !== at) this.items.push({at, value: 0});
    this.peak = Math.max(this.peak, this.items.at(-1).value += e.count);
  }
}

const isBroker = name => /^broker-[a-z]$/.test(name);
const processKinds = new Set(["up", "down", "exit", "pause", "isolate", "produce", "fetch", "process", "commit", "assign"]);
const markOfKind = new Map([
  ["election", "election"], ["rebalance", "rebalance"], ["assign", "rebalance"], ["revoke", "rebalance"],
  ["fault", "fault"], ["error", "error"], ["step", "step"], ["violation", "violation"],
]);

// A source lane belongs to a broker, a process, or the run as a whole.
function newSourceLane(type, name) {
  return {
    type, name, events: [], marks: [], flow: new Flow(), processes: false, groups: new Set(), held: new Set(),
    bars: {finished: new Spans(), isolated: new Spans(), paused: new Spans(), down: new Spans()},
  };
}

const runLane = newSourceLane("run", "run");
const sourceLanes = new Map(), partitionLanes = new Map(), groups = new Set();
const laneOf = e => sourceLanes.get(e.source) ?? runLane;

function partitionLane(name) {
  return getOrAdd(partitionLanes, name, () => ({
    type: "partition", name, events: [], leader: new Spans(), end: [], groups: new Map(),
  }));
}

const progressOf = (lane, group) => getOrAdd(lane.groups, group, () => ({owner: new Spans(), committed: [], processed: []}));

// The first pass finds the lanes, and the groups of each process.
for (const e of events) {
  if (isBroker(e.source) || processKinds.has(e.kind)) {
    const lane = getOrAdd(sourceLanes, e.source, () => newSourceLane(isBroker(e.source) ? "broker" : "process", e.source));
    lane.processes ||= e.kind === "process";
    if (e.kind === "commit" || e.kind === "assign") {
      lane.groups.add(e.group);
      groups.add(e.group);
    }
  }
}

function applyToSource(lane, e) {
  const {down, paused, isolated, finished} = lane.bars;
  lane.events.push(e);
  if (markOfKind.has(e.kind)) lane.marks.push(e);
  switch (e.kind) {
    case "up": [down, paused, finished].forEach(bar => bar.end(e.at)); break;
    case "down": case "exit":
      paused.end(e.at);
      if (e.kind === "down") down.begin(e.at, e.what);
      else if (!down.open) finished.begin(e.at, "finished");
      for (const spans of lane.held) if (spans.open?.label === lane.name) spans.end(e.at);
      lane.held.clear();
      break;
    case "pause": paused.begin(e.at, e.what); break;
    case "resume": paused.end(e.at); break;
    case "isolate": isolated.begin(e.at, e.what, e.detail); break;
    case "rejoin": isolated.end(e.at); break;
    case "append": case "produce": case "process": lane.flow.add(e); break;
    case "fetch": if (!lane.processes) lane.flow.add(e); break;
  }
}

function applyToPartition(lane, source, e) {
  lane.events.push(e);
  const hold = spans => { spans.begin(e.at, e.source); source.held.add(spans); };
  const next = {at: e.at, value: e.offset + e.count};
  switch (e.kind) {
    case "election": hold(lane.leader); break;
    case "append": case "produce":
      if (e.count > 0 && (e.kind === "append" || next.value > (lane.end.at(-1)?.value ?? 0))) lane.end.push(next);
      break;
    case "assign": hold(progressOf(lane, e.group).owner); break;
    case "revoke": {
      const {owner} = progressOf(lane, e.group);
      if (owner.open?.label === e.source) owner.end(e.at);
      break;
    }
    case "commit": progressOf(lane, e.group).committed.push({at: e.at, value: e.offset}); break;
    case "process":
      for (const group of e.group || !source.groups.size ? [e.group] : source.groups) {
        progressOf(lane, group).processed.push(next);
        groups.add(group);
      }
  }
}

const totalFlow = new Flow();
for (const e of events) {
  applyToSource(laneOf(e), e);
  if (e.partition) applyToPartition(partitionLane(e.partition), laneOf(e), e);
  if (e.kind === "append") totalFlow.add(e);
}

const collator = new Intl.Collator("en", {numeric: true});
const isInternal = lane => lane.name.startsWith("__");
const sorted = lanes => [...lanes].sort((a, b) => collator.compare(a.name, b.name));
const recordLane = partitionLanes.get(input.story.partition);

// With more lanes than this, those that the story touches come first, so that one screen shows it.
const maxLanesInOrder = 14;

// sections returns the headings and lanes in the order in which they are drawn.
function sections() {
  const sources = sorted(sourceLanes.values()), partitions = sorted(partitionLanes.values());
  partitions.sort((a, b) => (b === recordLane) - (a === recordLane));
  const crowded = sources.length + partitions.filter(lane => !isInternal(lane)).length > maxLanesInOrder;
  const involved = new Set(crowded && recordLane ? [...story.map(laneOf), recordLane] : []);
  const rest = lanes => lanes.filter(lane => !involved.has(lane));
  return [
    ["", [runLane]],
    ["INVOLVED IN THE VIOLATION", [...involved].filter(lane => lane !== runLane)],
    ["BROKERS", rest(sources.filter(lane => lane.type === "broker"))],
    ["PROCESSES", rest(sources.filter(lane => lane.type === "process"))],
    ["PARTITIONS", rest(partitions.filter(lane => !isInternal(lane)))],
    ["THE CLUSTER’S OWN PARTITIONS", rest(partitions.filter(isInternal))],
  ];
}

// defaultGroup returns the group whose offsets the partition lanes show at first.
function defaultGroup() {
  const candidates = [input.story.group, ...story.map(e => e.group).filter(Boolean), ...groups];
  return candidates.find(group => groups.has(group)) ?? "";
}
