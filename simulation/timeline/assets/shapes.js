// Elements and shapes. Text enters the document only through textContent.

const byID = id => document.getElementById(id);

function html(parent, tag, className = "", text = "") {
  const element = parent.appendChild(document.createElement(tag));
  if (className) element.className = className;
  element.textContent = text;
  return element;
}

function svg(parent, tag, className, attributes = {}) {
  const element = parent.appendChild(document.createElementNS("http://www.w3.org/2000/svg", tag));
  if (className) element.setAttribute("class", className);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

const rect = (parent, className, x, y, width, height, rx = 0) =>
  svg(parent, "rect", className, {x, y, width: Math.max(0, width), height, rx});
const line = (parent, className, x1, y1, x2, y2) => svg(parent, "line", className, {x1, y1, x2, y2});
const clamp = (value, low, high) => Math.min(Math.max(value, low), high);
const shorten = (text, length) => text.length > length ? text.slice(0, length - 1).toWellFormed() + "…" : text;

const ruler = document.createElement("canvas").getContext("2d");
const fontFamily = getComputedStyle(document.body).fontFamily;

// fit shortens text to a width in pixels, or returns "" if too little would remain. It keeps the last
// characters of a name, because names often differ only in those.
function fit(text, width, font = "11px", isName = true) {
  ruler.font = `${font} ${fontFamily}`;
  const fits = candidate => ruler.measureText(candidate).width <= width;
  if (width < 5) return "";
  if (text.length < 300 && fits(text)) return text;
  const head = [...text.slice(0, 200)], tail = isName ? text.slice(-4).toWellFormed() : "";
  for (let n = Math.min(head.length - 5, Math.floor(width / 4)); n >= 3; n -= 1 + (n >> 3)) {
    const candidate = head.slice(0, n).join("") + "…" + tail;
    if (fits(candidate)) return candidate;
  }
  return "";
}

function label(parent, className, x, y, text) {
  if (text) svg(parent, "text", className, {x, y}).textContent = text;
}

const markPaths = new Map([
  ["election", "m0 -6l6 6l-6 6l-6 -6z"],
  ["rebalance", "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0"],
  ["fault", "m0 -6l6 11h-12z"],
  ["error", "m-3 -3h6v6h-6z"],
  ["step", "m-1 -7h8l-2 3.5l2 3.5h-5.5v7h-2.5z"],
  ["violation", "m-7 -4l3 -3l4 4l4 -4l3 3l-4 4l4 4l-3 3l-4 -4l-4 4l-3 -3l4 -4z"],
]);

const mark = (parent, shape, x, y) => svg(parent, "path", `mark ${shape}`, {d: `M${x} ${y}${markPaths.get(shape)}`});

// Scale maps a range of time to a range of pixels.
class Scale {
  constructor(from, to, left, right) { Object.assign(this, {from, to, left, right}); }
  get pixelsPerSecond() { return (this.right - this.left) / (this.to - this.from); }
  x(at) { return Math.round((this.left + (at - this.from) * this.pixelsPerSecond) * 10) / 10; }
  clampedX(at) { return this.x(clamp(at, this.from, this.to)); }
  time(x) { return this.from + (x - this.left) / this.pixelsPerSecond; }
  shows(at) { return at >= this.from && at <= this.to; }

  // ticks returns round times that are at least 80 pixels apart, with their labels.
  ticks() {
    const min = 80 / this.pixelsPerSecond, power = 10 ** Math.floor(Math.log10(min));
    const step = [1, 2, 5, 10].map(n => n * power).find(n => n >= min);
    const digits = Math.max(0, -Math.floor(Math.log10(step) + 1e-9)), all = [];
    for (let n = Math.ceil(this.from / step); n * step <= this.to; n++) {
      all.push({x: this.x(n * step), text: `${(n * step).toFixed(digits)} s`});
    }
    return all;
  }
}

// drawFlow draws a bar for each bucket, thin so that a steady rate does not look like a span.
// Where buckets share a pixel, it draws the highest.
function drawFlow(parent, scale, flow, bottom, height) {
  const columns = new Map(), gap = scale.pixelsPerSecond * bucketSeconds > 4 ? 1 : 0;
  for (const bucket of between(flow.items, scale.from - bucketSeconds, scale.to)) {
    const left = Math.floor(scale.clampedX(bucket.at)), right = Math.floor(scale.clampedX(bucket.at + bucketSeconds));
    const width = gap ? Math.min(right - left - gap, 3) : Math.max(1, right - left);
    if (width > 0 && bucket.value > (columns.get(left)?.value ?? 0)) columns.set(left, {width, value: bucket.value});
  }
  let d = "";
  for (const [left, {width, value}] of columns) {
    d += `M${left} ${bottom}h${width}v${-Math.max(1, height * value / flow.peak).toFixed(1)}H${left}z`;
  }
  if (d) svg(parent, "path", "flow", {d});
}

// visiblePoints returns a series' points in the scale's range, with the one that precedes it.
const visiblePoints = (points, scale) =>
  points.slice(Math.max(0, firstFrom(points, scale.from) - 1), firstFrom(points, scale.to));

// drawSteps draws points as a step line. Within one pixel it keeps the extremes and the last value.
function drawSteps(parent, className, scale, points, y) {
  let d = "";
  for (let i = 0; i < points.length;) {
    const x = Math.round(scale.clampedX(points[i].at));
    let low = Infinity, high = -Infinity;
    d += d ? `H${x}` : `M${x} ${y(points[i].value)}`;
    for (; i < points.length && Math.round(scale.clampedX(points[i].at)) === x; i++) {
      low = Math.min(low, points[i].value);
      high = Math.max(high, points[i].value);
    }
    d += `V${y(low)}`;
    if (high !== low) d += `V${y(high)}V${y(points[i - 1].value)}`;
  }
  if (d) svg(parent, "path", `series ${className}`, {d: `${d}H${scale.clampedX(runEnd)}`});
}

// eachSpan calls draw with the position of each visible span, skipping those that share a pixel.
function eachSpan(spans, scale, draw) {
  let drawnTo = -Infinity;
  for (const span of spans.within(scale.from, scale.to)) {
    const left = scale.clampedX(span.at), right = scale.clampedX(Math.min(span.to, runEnd));
    if (right < drawnTo + 1) continue;
    drawnTo = right;
    draw(span, left, Math.max(2, right - left));
  }
}

function drawLegend(list) {
  const item = (text, width, draw) => {
    const entry = html(list, "li");
    draw(svg(entry, "svg", "", {width, height: 16, "aria-hidden": true}));
    html(entry, "span", "", text);
  };
  for (const bar of ["down", "paused", "isolated"]) item(bar, 24, s => rect(s, `bar ${bar}`, 1, 2, 22, 12, 2));
  for (const shape of ["election", "rebalance", "fault", "error", "step"]) {
    item(shape === "fault" ? "other fault" : shape, 15, s => mark(s, shape, 7, 8));
  }
  item("records per 100 ms", 17, s => svg(s, "path", "flow", {d: "M0 15h3v-7h-3zM6 15h3v-13h-3zM12 15h3v-10h-3z"}));
  for (const series of ["end", "committed", "processed"]) {
    item(series === "processed" ? "processed offset" : series, 24, s => line(s, `series ${series}`, 0, 8, 24, 8));
  }
  if (violation) item("violation", 16, s => mark(s, "violation", 8, 8));
}
