// The event table shows one page of the events that match the filters.

const pageRows = 200;

// containsWord and parseFilter follow the rules of filter.go.
function containsWord(text, word) {
  const alphanumeric = c => c >= "a" && c <= "z" || c >= "0" && c <= "9";
  const joins = i => alphanumeric(text[i - 1]) && alphanumeric(text[i]);
  for (let i = text.indexOf(word); i >= 0; i = text.indexOf(word, i + 1)) {
    if (!joins(i) && !joins(i + word.length)) return true;
  }
  return false;
}

function parseFilter(filter, contains) {
  const alternatives = filter.toLowerCase().split(",").map(part => part.split(/\s+/).filter(Boolean));
  const excluded = alternatives.flat().filter(word => word.length > 1 && word[0] === "-").map(word => word.slice(1));
  const anyOf = alternatives.map(words => words.filter(word => word[0] !== "-")).filter(words => words.length);
  if (!anyOf.length && !excluded.length) return () => true;
  return e => {
    const text = e.searchText ??= `${e.kind} ${e.source} ${e.what} ${description(e)}`.toLowerCase();
    const occurs = word => contains(text, word);
    return !excluded.some(occurs) && (!anyOf.length || anyOf.some(words => words.every(occurs)));
  };
}

class EventTable {
  matching = events;
  first = 0;

  constructor(chart, onSelect) {
    Object.assign(this, {chart, onSelect});
    for (const kind of [...new Set(events.map(e => e.kind))].sort()) html(byID("kind"), "option", "", kind);
    for (const id of ["filter", "kind", "in-view"]) byID(id).addEventListener("input", () => this.applyFilters());
    byID("earlier").addEventListener("click", () => this.#turnTo(this.first - pageRows));
    byID("later").addEventListener("click", () => this.#turnTo(this.first + pageRows));
  }

  applyFilters() {
    const kind = byID("kind").value;
    let candidates = byID("in-view").checked ? between(events, this.chart.from, this.chart.to) : events;
    if (kind) candidates = candidates.filter(e => e.kind === kind);
    this.matching = candidates.filter(parseFilter(byID("filter").value, containsWord));
    if (!this.matching.length) { // the last word may be half typed
      this.matching = candidates.filter(parseFilter(byID("filter").value, (text, word) => text.includes(word)));
    }
    this.reveal(this.chart.selected ?? {at: this.chart.from});
  }

  // reveal turns to the page with an event, or with the first one after it that matches.
  reveal(e) {
    let i = this.matching.indexOf(e);
    if (i < 0) i = Math.min(firstFrom(this.matching, e.at), this.matching.length - 1);
    this.#turnTo(i - i % pageRows);
    const row = byID("rows").children[i - this.first], viewport = byID("rows-viewport");
    if (row) viewport.scrollTop = row.offsetTop - viewport.clientHeight / 3;
  }

  markSelected() {
    [...byID("rows").children].forEach((row, i) => {
      if (this.matching[this.first + i] === this.chart.selected) row.setAttribute("aria-current", "true");
      else row.removeAttribute("aria-current");
    });
  }

  #turnTo(first) {
    this.first = Math.max(0, first);
    const page = this.matching.slice(this.first, this.first + pageRows), rows = document.createDocumentFragment();
    for (const e of page) {
      const row = html(rows, "tr", e.kind);
      html(html(row, "td"), "button", "", e.at.toFixed(6)).addEventListener("click", () => this.onSelect(e));
      html(row, "td", "", e.source);
      const what = html(row, "td");
      if (badges.has(e)) html(what, "span", notableKinds.has(e.kind) ? "number bad" : "number", badges.get(e));
      html(what, "span", "", e.what);
      html(row, "td", "", description(e));
    }
    byID("rows").replaceChildren(rows);
    byID("rows-viewport").scrollTop = 0;
    this.markSelected();
    const number = n => n.toLocaleString("en"), total = this.matching.length;
    byID("count").textContent = total ? `${number(this.first + 1)} to ${number(this.first + page.length)} of ${number(total)}` : "No events match";
    byID("earlier").disabled = this.first === 0;
    byID("later").disabled = this.first + pageRows >= total;
  }
}
