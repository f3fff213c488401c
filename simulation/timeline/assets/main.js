// Connects the controls, the pointer and the keyboard to the chart and the table.

const chart = new Chart();
const table = new EventTable(chart, e => {
  select(e);
  chart.reveal(e);
  chart.viewport.scrollIntoView({block: "nearest"});
});
const storyButtons = new Map();

function select(e) {
  chart.selected = e;
  chart.redraw();
  table.markSelected();
  byID("selection").textContent = shorten(sentence(e), 500);
  for (const [step, button] of storyButtons) {
    if (step === e) button.setAttribute("aria-current", "true"); else button.removeAttribute("aria-current");
  }
}

function goTo(e) {
  if (!e) return;
  select(e);
  chart.reveal(e);
  table.reveal(e);
}

function storyPhrase(e) {
  const range = e.count > 1 ? `offsets ${e.offset} to ${e.offset + e.count - 1}` : `offset ${e.offset}`;
  switch (e.kind) {
    case "produce": case "append": return `produced ${range}`;
    case "fetch": return `fetched ${range}`;
    case "process": return `processed ${range}`;
    case "commit": return `committed offset ${e.offset}`;
    default: return e.what;
  }
}

function setUpStory() {
  if (!story.length) return;
  byID("story").hidden = false;
  byID("story-title").textContent = input.story.offset < 0 ? "The last faults and errors before the failure"
    : `What happened to offset ${input.story.offset} of ${input.story.partition}`;
  for (const e of [...badges.keys()].sort((a, b) => a.index - b.index)) {
    const button = html(html(byID("story-steps"), "li"), "button");
    html(button, "span", notableKinds.has(e.kind) ? "number bad" : "number", badges.get(e));
    html(button, "strong", "", storyPhrase(e));
    html(html(button, "span", "soft", `${e.at.toFixed(3)} s · `), "bdi", "", e.source);
    button.addEventListener("click", () => goTo(e));
    storyButtons.set(e, button);
  }
}

function goToViolation() {
  if (!violation) return;
  chart.showViolation();
  table.reveal(story[0] ?? violation);
}

// stepToFault selects the next or previous fault, from the selection if that is visible.
function stepToFault(direction) {
  const {selected, scale} = chart, anchored = selected && scale.shows(selected.at);
  if (direction > 0) goTo(notable.find(e => anchored ? e.index > selected.index : e.at >= scale.from));
  else goTo(notable.findLast(e => anchored ? e.index < selected.index : e.at <= scale.to));
}

function setUpControls() {
  const onClick = (id, action) => byID(id)?.addEventListener("click", action);
  onClick("zoom-in", () => chart.zoom(0.5));
  onClick("zoom-out", () => chart.zoom(2));
  onClick("whole", () => chart.showWhole());
  onClick("home", goToViolation);
  byID("home").hidden = !violation;
  if (byID("copy") && navigator.clipboard) byID("copy").hidden = false;
  onClick("copy", () => navigator.clipboard.writeText(byID("replay").textContent).then(
    () => { byID("copy").textContent = "Copied"; }, () => getSelection().selectAllChildren(byID("replay"))));
  const names = [...groups].sort(collator.compare);
  for (const name of names) html(byID("group"), "option", "", name || "(none)").selected = name === chart.group;
  byID("group-label").hidden = names.length < 2;
  byID("group").addEventListener("input", () => { chart.group = names[byID("group").selectedIndex]; chart.redraw(); });
  byID("lane-filter").addEventListener("input", () => chart.layOut(byID("lane-filter").value));
  chart.onRange = () => { if (byID("in-view").checked) table.applyFilters(); };
  chart.viewport.addEventListener("scroll", () => chart.redraw());
  new ResizeObserver(() => chart.redraw()).observe(chart.viewport);
}

function setUpKeyboard() {
  const span = () => chart.to - chart.from;
  const keys = new Map([
    ["ArrowLeft", () => chart.pan(-span() / 5)], ["ArrowRight", () => chart.pan(span() / 5)],
    ["+", () => chart.zoom(0.5)], ["=", () => chart.zoom(0.5)], ["-", () => chart.zoom(2)], ["0", () => chart.showWhole()],
    ["v", goToViolation], ["n", () => stepToFault(1)], ["p", () => stepToFault(-1)], ["/", () => byID("filter").focus()],
  ]);
  document.addEventListener("keydown", event => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches("input, select, pre") || !keys.has(event.key)) return;
    event.preventDefault();
    byID("tip").hidden = true;
    keys.get(event.key)();
  });
}

// onDrag calls begin when the primary button is pressed on an element, and then the function that
// it returns for each move. It calls click if the pointer did not move.
function onDrag(element, begin, click) {
  let drag;
  element.addEventListener("pointerdown", event => {
    if (event.button !== 0) return;
    drag = {x: event.clientX, move: begin(event), moved: false};
    element.setPointerCapture(event.pointerId);
  });
  element.addEventListener("pointermove", event => {
    if (!drag || !(drag.moved ||= Math.abs(event.clientX - drag.x) > 3)) return;
    chart.viewport.classList.add("dragging");
    drag.move(event);
  });
  element.addEventListener("pointerup", event => { if (drag && !drag.moved) click(event); });
  element.addEventListener("lostpointercapture", () => { drag = undefined; chart.viewport.classList.remove("dragging"); });
}

function showTip(pointer) {
  const tip = byID("tip"), {lane, at, event} = chart.hit(pointer);
  tip.hidden = !lane || pointer.buttons !== 0;
  if (tip.hidden) return;
  const lines = at === undefined ? [lane.name] : [`${lane.name} at ${at.toFixed(3)} s`, ...stateAt(lane, at, chart.group)];
  if (event) lines.push(sentence(event));
  tip.textContent = lines.map(text => shorten(text, 300)).join("\n");
  tip.style.left = "0";
  tip.style.left = `${Math.max(0, Math.min(pointer.clientX + 14, innerWidth - tip.offsetWidth - 20))}px`;
  const below = pointer.clientY + 18;
  tip.style.top = `${below + tip.offsetHeight < innerHeight ? below : pointer.clientY - tip.offsetHeight - 10}px`;
}

function setUpPointer() {
  const lanes = byID("lanes"), overview = byID("overview");
  const timeAt = (scale, event) => scale.time(event.clientX - lanes.getBoundingClientRect().left);
  onDrag(lanes, start => {
    const {scale} = chart;
    return event => {
      const seconds = (start.clientX - event.clientX) / scale.pixelsPerSecond;
      chart.show(scale.from + seconds, scale.to + seconds);
    };
  }, pointer => {
    const {event} = chart.hit(pointer);
    if (event) { select(event); table.reveal(event); }
  });
  onDrag(overview, start => event => {
    const ends = [start, event].map(pointer => timeAt(chart.wholeScale, pointer));
    chart.show(Math.min(...ends), Math.max(...ends));
  }, event => chart.pan(timeAt(chart.wholeScale, event) - (chart.from + chart.to) / 2));
  lanes.addEventListener("dblclick", event => chart.zoom(0.4, timeAt(chart.scale, event)));
  lanes.addEventListener("wheel", event => {
    if (event.ctrlKey || event.metaKey) chart.zoom(Math.exp(clamp(event.deltaY, -40, 40) / 100), timeAt(chart.scale, event));
    else if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) chart.pan(event.deltaX / chart.scale.pixelsPerSecond);
    else return;
    event.preventDefault();
  }, {passive: false});
  lanes.addEventListener("pointermove", showTip);
  lanes.addEventListener("pointerleave", () => { byID("tip").hidden = true; });
}

setUpStory();
setUpControls();
setUpKeyboard();
setUpPointer();
drawLegend(byID("legend"));
chart.layOut();
if (violation) goToViolation(); else table.reveal({at: 0});
chart.draw();
