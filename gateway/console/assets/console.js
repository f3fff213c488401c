// Renews the parts of a page that have changed, copies commands, and knows two keys. Every page is whole without it.
// It is loaded with async, not defer: a live tail is a page that never finishes loading.
"use strict";

// busy tells whether somebody is at work in a part of the page: it is left alone until they are done.
const busy = part => part.contains(document.activeElement) && document.activeElement !== document.body && document.activeElement.matches("input, select, textarea")
  || part.querySelector("details[open], input:checked") || (!getSelection().isCollapsed && part.contains(getSelection().anchorNode));

const parse = html => new DOMParser().parseFromString(html, "text/html");

// refusal returns a paragraph with an error.
function refusal(text) {
  const p = document.createElement("p");
  p.className = "refusal";
  p.setAttribute("role", "alert");
  p.textContent = text;
  return p;
}

// markStale says that a live page no longer shows the present, and withdraws its verdict on the cluster.
function markStale(why) {
  const text = `This page is out of date: ${why}`;
  if (document.getElementById("stale")?.textContent === text) return;
  markFresh();
  document.querySelector("main").prepend(Object.assign(refusal(text), { id: "stale" }));
  document.querySelector(".health").replaceChildren();
  document.body.classList.add("stale");
}
function markFresh() {
  document.getElementById("stale")?.remove();
  document.body.classList.remove("stale");
}

// renew takes over the parts of a newer page, keeping the focus where it was.
function renew(html) {
  const newer = parse(html);
  if (!newer.body.hasAttribute("data-live")) { // an error has taken the page's place
    markStale(newer.querySelector(".lead")?.textContent ?? "Reload it.");
    return;
  }
  markFresh();
  for (const part of document.querySelectorAll("[data-part]")) {
    const next = newer.querySelector(`[data-part="${part.dataset.part}"]`);
    if (!next || busy(part)) continue;
    addCopies(next);
    if (next.innerHTML === part.innerHTML) continue;
    const links = [...part.querySelectorAll("a, summary, button")], at = links.indexOf(document.activeElement);
    part.replaceChildren(...next.childNodes);
    if (at >= 0) part.querySelectorAll("a, summary, button")[at]?.focus({ preventScroll: true });
  }
}

// A hidden page asks for nothing: browsers open six connections to a broker at most, and it has other work.
let events, silence;
/** maxSilence is how many milliseconds a broker may send nothing. It sends an event about every 15 seconds. */
const maxSilence = 45000;
const noResponse = "the broker does not respond. It is updated when the broker is back.";
function stopListening() {
  clearTimeout(silence);
  events?.close();
  events = undefined;
}
function listen() {
  stopListening();
  if (document.hidden || !document.body?.hasAttribute("data-live")) return;
  const heard = () => {
    clearTimeout(silence);
    silence = setTimeout(() => { markStale(noResponse); listen(); }, maxSilence);
  };
  heard();
  events = new EventSource(location.pathname + location.search);
  events.addEventListener("alive", heard);
  events.onmessage = e => { heard(); renew(e.data); };
  events.onerror = () => {
    if (events.readyState !== EventSource.CLOSED) { markStale(noResponse); return; }
    stopListening();
    markStale("its updates have ended. Reload it; you may have to log in again.");
  };
}
document.addEventListener("visibilitychange", listen);
addEventListener("pagehide", stopListening);
addEventListener("pageshow", listen);

// Copying needs a page that came over TLS or from this machine; elsewhere there is no button.
function addCopies(root) {
  if (!navigator.clipboard) return;
  for (const text of root.querySelectorAll("code[data-copy]")) {
    if (text.nextElementSibling?.matches(".copy")) continue;
    const button = document.createElement("button");
    button.type = "button";
    button.className = "copy";
    button.textContent = "Copy";
    text.after(button);
  }
}
document.addEventListener("click", async e => {
  if (!e.target.matches(".copy")) return;
  await navigator.clipboard.writeText(e.target.previousElementSibling.textContent);
  e.target.textContent = "Copied";
  setTimeout(() => { e.target.textContent = "Copy"; }, 1500);
});

// "/" goes to the field that finds things.
document.addEventListener("keydown", e => {
  if (e.key !== "/" || e.ctrlKey || e.metaKey || e.altKey || e.target.matches("input, select, textarea")) return;
  const field = document.querySelector('[data-key="/"]');
  if (field) { e.preventDefault(); field.focus(); }
});

/** maxTailRows is the number of rows that a live tail keeps, so that it can stay open. */
const maxTailRows = 1000;

// A hidden tail gives up its connection too, and resumes where it was. The broker ends the rows of each fetch
// with a mark that has the new positions.
const tail = { address: "", positions: new Map(), paused: false, dropped: false, resumed: undefined, silence: undefined };
const markPattern = /<tbody data-next[^>]*><\/tbody>/g;
const resumeAddress = () => tail.address + [...tail.positions.values()].join();

// readMarks notes the positions in the marks, and returns the last one, which stays in the page.
function readMarks() {
  const marks = [...document.querySelectorAll(".follow [data-next]")];
  for (const mark of marks) {
    tail.address = mark.dataset.resume ?? tail.address;
    for (const at of mark.dataset.next.split(",").filter(Boolean)) tail.positions.set(at.split(":")[0], at);
    if (mark !== marks.at(-1)) mark.remove();
  }
  return marks.at(-1);
}

// steerTail pauses or resumes the tail, as the page is hidden or shown.
function steerTail() {
  if (!tail.address || tail.paused === document.hidden || document.querySelector(".end")) return;
  if (!document.querySelector("link[rel=stylesheet]").sheet) return; // stop() would cancel it
  tail.paused = document.hidden;
  if (!tail.paused) {
    resumeTail();
    return;
  }
  dropConnection();
}

function dropConnection() {
  tail.dropped = true;
  clearTimeout(tail.silence);
  if (tail.resumed) tail.resumed.abort(); else stop();
  const mark = readMarks();
  while (mark?.nextElementSibling) mark.nextElementSibling.remove(); // these rows come again
}

/** maxTailSilence is how many milliseconds a tail's page may get nothing. The broker writes every 2 seconds. */
const maxTailSilence = 6000;

// expectMore restarts the wait for the next part of a search or a tail. Chromium does not tell a page that its own
// connection has broken, so a silent tail moves to a request that does.
function expectMore() {
  clearTimeout(tail.silence);
  if (tail.paused || !document.querySelector(".records") || document.querySelector(".end")) return;
  const resumes = tail.address && !tail.resumed;
  tail.silence = setTimeout(() => {
    dropConnection();
    if (resumes) resumeTail(); else noteEnd();
  }, resumes ? maxTailSilence : maxSilence);
}

// resumeTail requests the rest of the tail, and adds its rows to this page.
async function resumeTail() {
  const { signal } = tail.resumed = new AbortController();
  const table = document.querySelector(".follow .records");
  let text = "", inRows = false;
  expectMore();
  try {
    const response = await fetch(resumeAddress(), { signal, headers: { Accept: "text/html" } });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let chunk; !(chunk = await reader.read()).done && !signal.aborted;) {
      text += chunk.value;
      expectMore();
      if (!inRows && text.includes("</thead>")) [inRows, text] = [true, text.slice(text.indexOf("</thead>"))];
      const mark = inRows && [...text.matchAll(markPattern)].at(-1);
      if (!mark) continue;
      const end = mark.index + mark[0].length;
      table.append(...parse("<table>" + text.slice(0, end)).querySelector("table").children);
      text = text.slice(end);
      update();
    }
  } catch { /* noteEnd reports it */ }
  if (signal.aborted) return;
  const rest = parse(inRows ? "<table>" + text : text), end = rest.querySelector(".end");
  if (end) {
    table.append(...rest.querySelector("table").children);
    table.parentElement.after(end);
  }
  noteEnd(rest.querySelector(".lead")?.textContent);
}

// noteEnd says so if a search or a tail has stopped before the broker sent its summary.
function noteEnd(why) {
  clearTimeout(tail.silence);
  const table = document.querySelector(".records");
  if (!table || document.querySelector(".end")) return;
  document.querySelector(".health").replaceChildren();
  const end = Object.assign(document.createElement("div"), { className: "end" });
  end.append(refusal(why ?? "The connection to the broker has ended, so records may be missing."));
  const [textContent, href] = tail.address ? ["Resume live tail", resumeAddress()] : ["Search again", location.href];
  end.append(Object.assign(document.createElement("a"), { className: "button main", textContent, href }));
  table.parentElement.after(end);
}

/**
 * update handles the markup that has been parsed so far.
 * @returns {void}
 */
function update() {
  addCopies(document);
  const rows = document.querySelectorAll(".follow .records > tbody > tr");
  for (let i = 0; i < rows.length - maxTailRows; i++) {
    const body = rows[i].parentElement;
    rows[i].remove();
    if (body.childElementCount === 0) body.remove();
  }
  readMarks();
  steerTail();
  expectMore();
}
document.addEventListener("visibilitychange", steerTail);
document.addEventListener("load", steerTail, true); // of the style sheet

// parsed runs when the page has arrived, or was stopped.
function parsed() {
  update();
  if (!tail.dropped) noteEnd();
}
if (document.readyState === "loading") {
  const parsing = new MutationObserver(update);
  parsing.observe(document, { childList: true, characterData: true, subtree: true });
  document.addEventListener("readystatechange", () => { parsing.disconnect(); parsed(); }, { once: true });
  update();
} else {
  parsed();
  if (document.readyState === "complete") listen(); // pageshow has already fired
}
