// How each type of lane is drawn and described. A row is a lane with its top and height.

const headingHeight = 20, stripHeight = 14;

function laneHeight(lane) {
  if (lane.type === "run") return 26;
  if (lane.type !== "partition") return 38;
  if (!lane.end.length && !lane.groups.size) return 22;
  return lane === recordLane ? 132 : 78;
}

const tints = new Map();
const tintOf = name => `owner-${getOrAdd(tints, name, () => tints.size % 6)}`;
sorted(sourceLanes.values()).forEach(lane => tintOf(lane.name));

function drawMarks(parent, scale, row) {
  const drawnAt = new Map(), y = row.top + (row.lane === runLane ? 13 : 28);
  const visible = between(row.lane.marks, scale.from, scale.to);
  visible.forEach((e, i) => {
    const shape = markOfKind.get(e.kind), x = scale.x(e.at);
    if (x < (drawnAt.get(shape) ?? -Infinity) + 7) return;
    drawnAt.set(shape, x);
    mark(parent, shape, x, y);
    if (row.lane === runLane) {
      const room = (visible[i + 1] ? scale.x(visible[i + 1].at) : scale.right) - x - 20;
      const text = e.source === "scenario" || e.what === "scenario" ? e.detail : e.kind === "violation" ? e.what : `${e.what} ${e.detail}`;
      if (room > 50) label(parent, "small halo", x + 11, y + 4, fit(text.trim(), room, "10.5px", false));
    }
  });
}

function drawSourceLane(parent, scale, row) {
  const {lane, top, height} = row;
  drawFlow(parent, scale, lane.flow, top + height - 1, height - 20);
  for (const [bar, spans] of Object.entries(lane.bars)) {
    eachSpan(spans, scale, (span, left, width) => {
      rect(parent, `bar ${bar}`, left, top + 2, width, 16, 3);
      const indent = width > 120 ? 14 : 4; // a badge may cover the start
      const full = [span.label, span.detail].filter(Boolean).join(" ");
      const text = [full, span.label, bar].find(candidate => fit(candidate, width - indent - 3, "650 11px") === candidate);
      label(parent, `bar-label ${bar}`, left + indent, top + 14, text);
    });
  }
  drawMarks(parent, scale, row);
  const peak = lane.flow.peak ? `peak ${lane.flow.peak}${scale.left > 120 ? " per 100 ms" : ""}` : "";
  label(parent, "name", 12, top + (peak ? 17 : height / 2 + 4), fit(lane.name, scale.left - 20, "600 12.5px"));
  label(parent, "small", 12, top + 30, fit(peak, scale.left - 16, "10.5px"));
}

function drawStrip(parent, scale, spans, top, title) {
  label(parent, "small right", scale.left - 6, top + 10.5, title);
  eachSpan(spans, scale, (span, left, width) => {
    rect(parent, tintOf(span.label), left, top, Math.max(1, width - 1), stripHeight - 1, 2);
    const last = span.label.split("-").at(-1); // "a" for broker-a
    const text = fit(span.label, width - 6, "10.5px") || fit(last, width - 6, "10.5px");
    label(parent, "strip-label", left + 4, top + 10.5, text);
  });
}

// offsetAxis returns the vertical scale of a partition's row for the visible points.
function offsetAxis(scale, row, group) {
  const progress = row.lane.groups.get(group);
  const series = Object.entries({end: row.lane.end, processed: progress?.processed ?? [], committed: progress?.committed ?? []})
    .map(([name, points]) => [name, visiblePoints(points, scale)]);
  let low = Infinity, high = -Infinity;
  for (const [, points] of series) {
    for (const {value} of points) {
      low = Math.min(low, value);
      high = Math.max(high, value);
    }
  }
  const top = row.top + (progress ? 2 : 1) * stripHeight + 12, bottom = row.top + row.height - 7;
  const y = value => Math.round(10 * (bottom - (bottom - top) * (value - low) / Math.max(1, high - low))) / 10;
  return {series, low, high, top, bottom, y};
}

// offsetText describes a series' value, which is a next offset. "processed 10" would suggest that
// record 10 was processed.
const offsetText = (series, value) => series === "processed" ? `processed through ${value - 1}` : `${series} ${value}`;

// labelSeries names each series at its right end. Series that end together share a label.
function labelSeries(parent, scale, axis) {
  const ends = axis.series.filter(([, points]) => points.length)
    .map(([name, points]) => ({text: offsetText(name, points.at(-1).value), y: axis.y(points.at(-1).value)}))
    .sort((a, b) => a.y - b.y);
  for (let i = 0; i < ends.length;) {
    const near = ends.slice(i).filter(end => end.y < ends[i].y + 14);
    const y = Math.min(near.at(-1).y + 13, axis.bottom + 4);
    label(parent, "small right halo", scale.right - 4, y, near.map(end => end.text).join(", "));
    i += near.length;
  }
}

function drawPartitionLane(parent, scale, row, group) {
  const {lane, top, height} = row, hasOffsets = height > 2 * stripHeight, roomy = scale.left > 120;
  const name = fit(lane.name, scale.left - (roomy ? 56 : 16), "600 12.5px");
  label(parent, isInternal(lane) ? "small" : "name", 12, top + 15, name);
  drawStrip(parent, scale, lane.leader, top + 4, roomy ? "leader" : "");
  if (!hasOffsets) return;
  const owner = lane.groups.get(group)?.owner;
  if (owner?.items.length) drawStrip(parent, scale, owner, top + 4 + stripHeight, "owner");
  const axis = offsetAxis(scale, row, group), {offset} = input.story;
  if (axis.low > axis.high) return;
  label(parent, "small right", scale.left - 6, axis.bottom + 3, `offset ${axis.low}`);
  if (axis.high > axis.low) label(parent, "small right", scale.left - 6, axis.top + 5, String(axis.high));
  for (const [series, points] of axis.series) drawSteps(parent, series, scale, points, axis.y);
  if (lane === recordLane) labelSeries(parent, scale, axis);
  if (lane === recordLane && offset >= axis.low && offset < axis.high) {
    const y = axis.y(offset + 0.5); // a series is above this line once it includes the record
    line(parent, "record-line", scale.left, y, scale.right, y);
    label(parent, "record-label halo", scale.left + 6, y - 4, `record ${offset}`);
  }
}

// stateAt returns lines that describe a lane at a time.
function stateAt(lane, at, group) {
  if (lane.type !== "partition") {
    const bars = Object.entries(lane.bars).map(([bar, spans]) => [bar, spans.covering(at)]).filter(([, span]) => span);
    const bucket = latest(lane.flow.items, at), records = bucket && at < bucket.at + bucketSeconds ? bucket.value : 0;
    const until = span => span.to === Infinity ? "the end" : `${span.to.toFixed(3)} s`;
    return [
      ...bars.map(([bar, span]) => `${bar} from ${span.at.toFixed(3)} s to ${until(span)} ${span.detail}`),
      ...lane.flow.peak ? [`${records} ${records === 1 ? "record" : "records"} in these 100 ms`] : [],
    ];
  }
  const progress = lane.groups.get(group);
  const holders = [["leader", lane.leader], ["owner", progress?.owner]].filter(([, spans]) => spans?.items.length);
  const offsets = [["end", lane.end], ["committed", progress?.committed], ["processed", progress?.processed]]
    .map(([name, points]) => [name, latest(points ?? [], at)]).filter(([, point]) => point);
  return [
    holders.map(([role, spans]) => `${role} ${spans.covering(at)?.label ?? "none"}`).join(", "),
    offsets.map(([name, point]) => offsetText(name, point.value)).join(", "),
  ].filter(Boolean);
}
