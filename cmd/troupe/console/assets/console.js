// Renews the parts of a page that have changed, copies commands, and knows two keys. Every page is whole without it.
// It is loaded with async, not defer: a live tail is a page that never finishes loading.
"use strict";

// busy tells whether somebody is at work in a part of the page: it is left alone until they are done.
const busy = part => part.contains(document.activeElement) && document.activeElement !== document.body && document.activeElement.matches("input, select, textarea")
  || part.querySelector("details[open]") || (!getSelection().isCollapsed && part.contains(getSelection().anchorNode));

// renew takes over the parts of a newer page, keeping the focus where it was.
function renew(html) {
  const newer = new DOMParser().parseFromString(html, "text/html");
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
let events;
function listen() {
  events?.close();
  events = undefined;
  if (document.hidden || !document.body?.hasAttribute("data-live")) return;
  events = new EventSource(location.pathname + location.search);
  events.onmessage = e => { document.body.classList.remove("stale"); renew(e.data); };
  events.onerror = () => document.body.classList.add("stale");
}
document.addEventListener("visibilitychange", listen);
addEventListener("pagehide", () => events?.close());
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
}
update();
if (document.readyState === "loading") {
  const parsing = new MutationObserver(update);
  parsing.observe(document, { childList: true, subtree: true });
  document.addEventListener("DOMContentLoaded", () => { parsing.disconnect(); update(); });
} else if (document.readyState === "complete") {
  listen(); // pageshow has already fired
}
