// Sorts tables, saves files, and unfolds the target of a link. The page can be read without it.
"use strict";

const UNITS = new Map([
  ["us", 1e-3], ["µs", 1e-3], ["ms", 1], ["s", 1e3], ["min", 6e4], ["h", 3.6e6],
  ["kB", 1e3], ["MB", 1e6], ["GB", 1e9], ["KiB", 2 ** 10], ["MiB", 2 ** 20], ["GiB", 2 ** 30],
]);
const NUMBER = /^(>=?|≥|<=?|≤|over )?\s*[x×+]?(-?\d[\d,]*(?:\.\d+)?)(?![\d_])(?: to [\d.,]+)? ?([a-zµ]*)/i;
const collator = new Intl.Collator("en", { numeric: true });

/** Numbers come first, a lower bound after the number that it exceeds. Words follow, and missing values are last. */
function sortKey(cell) {
  const text = cell?.textContent.trim() ?? "";
  const [, bound, digits, unit] = NUMBER.exec(text) ?? [];
  const isMissing = text === "" || text === "-";
  if (digits === undefined) {
    // In a column of faults or of events, these words mean 0.
    return { text, isMissing, value: /^(none|no fault|no dip)\b/.test(text) ? -Infinity : Infinity, side: 0 };
  }
  const side = bound === undefined ? 0 : /[<≤]/.test(bound) ? -1 : 1;
  return { text: "", isMissing, value: Number(digits.replaceAll(",", "")) * (UNITS.get(unit) ?? 1), side };
}

function compare(a, b, direction) {
  const order = a.value === b.value ? a.side - b.side || collator.compare(a.text, b.text) : a.value - b.value;
  return a.isMissing - b.isMissing || direction * order;
}

/** Sorts the rows of each group, and the groups by their first row. The third click restores the page's own order. */
function makeSortable(table) {
  const groups = [...table.tBodies].map((body) => ({ body, rows: [...body.querySelectorAll("tr:not(.group)")] }));
  const headings = [...table.querySelectorAll("th[scope=col]")];
  if (groups.flatMap((group) => group.rows).length < 2) {
    return;
  }
  headings.forEach((heading, column) => {
    const button = document.createElement("button");
    button.title = "Sort by this column";
    button.append(...heading.childNodes);
    heading.append(button);
    heading.addEventListener("click", () => {
      const next = { null: "ascending", ascending: "descending", descending: null }[heading.getAttribute("aria-sort")];
      headings.forEach((other) => other.removeAttribute("aria-sort"));
      if (next !== null) {
        heading.setAttribute("aria-sort", next);
      }
      const direction = next === "descending" ? -1 : 1;
      const byRow = (a, b) => (next === null ? 0 : compare(sortKey(a.cells[column]), sortKey(b.cells[column]), direction));
      const sorted = groups.map(({ body, rows }) => ({ body, rows: [...rows].sort(byRow) }));
      for (const { body, rows } of sorted.sort((a, b) => byRow(a.rows[0], b.rows[0]))) {
        body.append(...rows);
        table.append(body);
      }
    });
  });
}

function saveFigure(figure) {
  const svg = [...figure.querySelectorAll("svg")].find((picture) => picture.getClientRects().length > 0).cloneNode(true);
  svg.querySelectorAll("a").forEach((link) => link.replaceWith(...link.childNodes));
  const link = document.createElement("a");
  link.href = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(new XMLSerializer().serializeToString(svg))}`;
  link.download = `${figure.id}.svg`;
  link.click();
}

/** Not all browsers do this by themselves. */
function unfold(hash) {
  const target = document.getElementById(hash.slice(1));
  const folded = target?.closest("details:not([open])");
  if (folded) {
    folded.open = true;
    unfold(hash);
    target.scrollIntoView();
  }
}

document.querySelectorAll("table").forEach(makeSortable);
for (const button of document.querySelectorAll("button.save")) {
  button.hidden = false;
  button.addEventListener("click", () => saveFigure(button.closest("figure")));
}
for (const link of document.querySelectorAll("a.save")) {
  link.addEventListener("click", (event) => {
    event.preventDefault();
    document.getElementById(link.hash.slice(1)).click();
  });
}
window.addEventListener("hashchange", () => unfold(location.hash));
unfold(location.hash);
