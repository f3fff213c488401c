// The chart draws the lanes for one range of time. Only the rows on screen become SVG elements.

const minSpanSeconds = 0.0005;
const margin = (runEnd - runStart) * 0.015;
const notableKinds = new Set(["down", "pause", "isolate", "fault", "violation"]);
const notable = events.filter(e => notableKinds.has(e.kind));
// badges maps the events of the story, and the violation, to their labels.
const badges = new Map(story.map((e, i) => [e, String(i + 1)]));
if (violation) badges.set(violation, "✕");

class Chart {
  from = runStart - margin;
  to = runEnd + margin;
  group = defaultGroup();
  selected = undefined;
  rows = [];
  viewport = byID("viewport");
  onRange = () => {};
  #frame = 0;

  get scale() { return this.#scale(this.from, this.to); }
  get wholeScale() { return this.#scale(runStart - margin, runEnd + margin); }

  #scale(from, to) {
    const width = Math.max(260, this.viewport.clientWidth);
    return new Scale(from, to, width < 700 ? 104 : 176, width - 14);
  }

  // layOut positions the lanes whose names contain one of the words in filter.
  layOut(filter = "") {
    const words = filter.toLowerCase().split(/[\s,]+/).filter(Boolean);
    const matches = lane => lane === runLane || !words.length || words.some(word => lane.name.toLowerCase().includes(word));
    let top = 0;
    const add = (row, height) => { this.rows.push({...row, top, height}); top += height; };
    this.rows = [];
    for (const [heading, all] of sections()) {
      const lanes = all.filter(matches);
      if (heading && lanes.length) add({heading}, headingHeight);
      for (const lane of lanes) add({lane}, laneHeight(lane));
    }
    this.height = top;
    byID("lanes").setAttribute("height", top);
    this.redraw();
  }

  show(from, to) {
    const span = clamp(to - from, minSpanSeconds, runEnd - runStart + 2 * margin);
    this.from = clamp((from + to - span) / 2, runStart - margin, runEnd + margin - span);
    this.to = this.from + span;
    this.redraw();
    this.onRange();
  }

  showWhole() { this.show(runStart - margin, runEnd + margin); }
  pan(seconds) { this.show(this.from + seconds, this.to + seconds); }

  // zoom multiplies the visible span by factor, and keeps the time at where it is.
  zoom(factor, at = this.selected && this.scale.shows(this.selected.at) ? this.selected.at : (this.from + this.to) / 2) {
    factor = Math.max(factor, minSpanSeconds / (this.to - this.from));
    this.show(at - (at - this.from) * factor, at + (this.to - at) * factor);
  }

  // showViolation shows the record's story. A check may notice a lost record much later, so the
  // violation itself is included only if it is near.
  showViolation() {
    const first = story[0]?.at ?? violation.at - 5;
    let last = story.at(-1)?.at ?? violation.at;
    if (violation.at > last && violation.at - last <= Math.max(1, last - first)) last = violation.at;
    const padding = Math.max(0.25, (last - first) * 0.25);
    this.show(first - padding, last + padding);
    this.viewport.scrollTop = 0;
    if (recordLane) this.#scrollTo(recordLane);
  }

  // reveal scrolls and pans to an event, if it is not visible.
  reveal(e) {
    if (!this.scale.shows(e.at)) this.pan(e.at - (this.from + this.to) / 2);
    this.#scrollTo(this.#anchorLane(e));
  }

  #rowOf(lane) { return this.rows.find(row => row.lane === lane); }
  #anchorLane(e) { return e.kind === "commit" && badges.has(e) ? recordLane : laneOf(e); }

  #scrollTo(lane) {
    const row = this.#rowOf(lane), {scrollTop, clientHeight} = this.viewport;
    if (row) this.viewport.scrollTop = clamp(scrollTop, row.top + row.height - clientHeight, row.top);
  }

  // hit returns the lane and time under a pointer, and the nearest event within a few pixels.
  hit({clientX, clientY}) {
    const box = byID("lanes").getBoundingClientRect(), x = clientX - box.left, y = clientY - box.top, {scale} = this;
    const lane = this.rows.find(row => y >= row.top && y < row.top + row.height)?.lane;
    if (!lane || x < scale.left) return {lane};
    const at = scale.time(x), reach = 7 / scale.pixelsPerSecond;
    const badge = this.#placeBadges(scale).find(b => Math.hypot(b.x - x, b.y - y) < 11);
    // Events that are drawn win over those that are not.
    const distance = e => Math.abs(e.at - at) + (notableKinds.has(e.kind) || markOfKind.has(e.kind) ? 0 : reach);
    const nearest = between(lane.events, at - reach, at + reach).reduce((a, b) => a && distance(a) <= distance(b) ? a : b, undefined);
    return {lane, at, event: badge?.event ?? nearest};
  }

  redraw() { this.#frame ||= requestAnimationFrame(() => this.draw()); }

  draw() {
    cancelAnimationFrame(this.#frame);
    this.#frame = 0;
    const {scale} = this, root = byID("lanes"), width = scale.right + 14, {scrollTop, clientHeight} = this.viewport;
    const parent = document.createDocumentFragment();
    for (const {x} of scale.ticks()) line(parent, "grid", x, 0, x, this.height);
    for (const row of this.rows) {
      if (row.top + row.height < scrollTop - 150 || row.top > scrollTop + clientHeight + 150) continue;
      if (row.heading) {
        rect(parent, "band", 0, row.top, width, row.height);
        label(parent, "heading", 12, row.top + 14, row.heading);
        continue;
      }
      const group = svg(parent, "g", "lane");
      line(group, "rule", 0, row.top + row.height - 0.5, width, row.top + row.height - 0.5);
      (row.lane.type === "partition" ? drawPartitionLane : drawSourceLane)(group, scale, row, this.group);
    }
    for (const [e, className] of [[violation, "violation-line"], [this.selected, "cursor"]]) {
      if (e && scale.shows(e.at)) line(parent, className, scale.x(e.at), 0, scale.x(e.at), this.height);
    }
    this.#drawStory(parent, scale);
    root.setAttribute("width", width);
    root.replaceChildren(parent);
    this.#drawOverview(width);
    const digits = this.to - this.from < 0.05 ? 5 : 3;
    byID("range").textContent = `${this.from.toFixed(digits)} to ${this.to.toFixed(digits)} s`;
  }

  // placeBadges returns the position of each visible step of the story. A badge that would cover
  // an earlier one moves to the right of it.
  #placeBadges(scale) {
    const placed = [];
    for (const event of story) {
      const row = this.#rowOf(this.#anchorLane(event));
      if (!row || !scale.shows(event.at)) continue;
      let y = row.top + 11, x = scale.x(event.at);
      if (row.lane === recordLane) {
        const axis = offsetAxis(scale, row, this.group);
        y = clamp(axis.y(event.offset) || axis.top, axis.top, axis.bottom);
      }
      for (const other of placed) if (Math.abs(other.y - y) < 18 && x < other.x + 20) x = other.x + 20;
      placed.push({event, x, y});
    }
    return placed;
  }

  #drawStory(parent, scale) {
    const placed = this.#placeBadges(scale);
    if (placed.length > 1) svg(parent, "polyline", "link", {points: placed.map(b => `${b.x},${b.y}`).join(" ")});
    for (const {event, x, y} of placed) {
      svg(parent, "circle", notableKinds.has(event.kind) ? "badge bad" : "badge", {cx: x, cy: y, r: 9.5});
      label(parent, "badge-label", x, y + 4, badges.get(event));
    }
  }

  // drawOverview draws the whole run with the visible range, and below it the lanes' time axis.
  #drawOverview(width) {
    const root = byID("overview"), whole = this.wholeScale, {scale} = this, parent = document.createDocumentFragment();
    label(parent, "small", 12, 13, "whole run");
    label(parent, "small", 12, 26, `${runStart.toFixed(1)} to ${runEnd.toFixed(1)} s`);
    rect(parent, "band", whole.left, 1, whole.right - whole.left, 28, 3);
    drawFlow(parent, whole, totalFlow, 29, 18);
    for (const lane of sourceLanes.values()) {
      for (const bar of ["isolated", "paused", "down"]) {
        eachSpan(lane.bars[bar], whole, (_, left, length) => rect(parent, `bar ${bar}`, left, 3, length, 6));
      }
    }
    const left = whole.x(this.from), right = Math.max(left + 3, whole.x(this.to));
    rect(parent, "window", left, 1, right - left, 28, 2);
    svg(parent, "path", "rule", {d: `M${left} 29L${scale.left} 40M${right} 29L${scale.right} 40`});
    if (violation) mark(parent, "violation", whole.x(violation.at), 15);
    for (const {x, text} of scale.ticks()) if (x < width - 24) label(parent, "small middle", x, 53, text);
    root.setAttribute("width", width);
    root.setAttribute("height", 58);
    root.replaceChildren(parent);
  }
}
