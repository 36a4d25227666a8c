// Sorts tables, saves files, and unfolds the target of a link. The page can be read without it.
"use strict";

const UNITS = new Map([
  ["us", 1e-3], ["µs", 1e-3], ["ms", 1], ["s", 1e3], ["min", 6e4], ["h", 3.6e6],
  ["kB", 1e3], ["MB", 1e6], ["GB", 1e9], ["KiB", 2 ** 10], ["MiB", 2 ** 20], ["GiB", 2 ** 30],
]);
const NUMBER = /^(>=?|≥|<=?|≤|over )?\s*[x×+]?(-?\d[\d,]*(?:\.\d+)?)(?![\d_])(?: to [\d.,]+)? ?([a-zµ]*)/i;
/** The room for the text below a saved figure. */
const [CHARACTER_PX, LINE_PX] = [7, 16];
const collator = new Intl.Collator("en", { numeric: true });

/** In both directions, numbers come first, then words, then missing values. A lower bound follows its number. */
function sortKey(cell) {
  const text = cell?.textContent.trim() ?? "";
  const [, bound, digits, unit] = NUMBER.exec(text) ?? [];
  if (digits !== undefined) {
    const side = bound === undefined ? 0 : /[<≤]/.test(bound) ? -1 : 1;
    return { rank: 0, text: "", value: Number(digits.replaceAll(",", "")) * (UNITS.get(unit) ?? 1), side };
  }
  // In a column of faults or of events, these words mean 0.
  const rank = /^(none|no fault|no dip)\b/.test(text) ? 0 : text === "" || text === "-" ? 2 : 1;
  return { rank, text, value: -Infinity, side: 0 };
}

function compare(a, b, direction) {
  const order = a.value === b.value ? a.side - b.side || collator.compare(a.text, b.text) : a.value - b.value;
  return a.rank - b.rank || direction * order;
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

function download(name, type, content) {
  const link = document.createElement("a");
  link.href = `data:${type};charset=utf-8,${encodeURIComponent(content)}`;
  link.download = document.body.dataset.files + name;
  link.click();
}

/** Quotes a cell, and keeps a spreadsheet from running it as a formula. */
function toCsvField(text) {
  const isFormula = /^[=+\-@]/.test(text) && !/^[+-]?[\d.,]*( [a-zµ%]+)?$/i.test(text);
  return `"${isFormula ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** Saves the cells as they are shown. The headings of groups of rows become the first column. */
function saveTable(caption) {
  const table = caption.parentElement.querySelector("table");
  const textOf = (cell) => cell?.textContent.trim() ?? "";
  const above = [...table.querySelectorAll("thead tr:not(:last-child) > *")].flatMap((cell) =>
    Array(cell.colSpan).fill(textOf(cell)),
  );
  const headings = [...table.querySelectorAll("th[scope=col]")].map((cell, column) =>
    `${above[column] ?? ""} ${textOf(cell)}`.trim(),
  );
  const rows = [...table.querySelectorAll("tbody tr:not(.group)")].map((row) => [
    textOf(row.parentElement.querySelector(".group")),
    ...[...row.cells].map(textOf),
  ]);
  if (headings.length > 0) {
    rows.unshift(["group", ...headings]);
  }
  const firstColumn = table.querySelector(".group") ? 0 : 1;
  const lines = rows.map((cells) => `${cells.slice(firstColumn).map(toCsvField).join(",")}\n`);
  download(`${caption.id}.csv`, "text/csv", lines.join(""));
}

/** Saves the picture above the page's subject and its caption, which has its warnings. */
function saveFigure(figure, caption) {
  const shown = [...figure.querySelectorAll("svg")].find((picture) => picture.getClientRects().length > 0);
  const [width, height] = [shown.width.baseVal.value, shown.height.baseVal.value];
  const create = (name, attributes) => {
    const element = document.createElementNS(shown.namespaceURI, name);
    Object.entries(attributes).forEach(([key, value]) => element.setAttribute(key, value));
    return element;
  };
  const words = [...caption.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE).map((node) => node.data);
  const line = new RegExp(`\\S.{0,${Math.floor(width / CHARACTER_PX)}}(?!\\S)|\\S+`, "g");
  const lines = [document.title, words.join("")].flatMap((paragraph) => paragraph.match(line) ?? []);
  const svg = create("svg", { width, height: height + (lines.length + 1) * LINE_PX });
  svg.append(create("rect", { width: "100%", height: "100%", fill: "#fff" }), shown.cloneNode(true));
  svg.querySelectorAll("a").forEach((link) => link.replaceWith(...link.childNodes));
  lines.forEach((text, index) => {
    const attributes = { x: 4, y: height + (index + 1) * LINE_PX, "font-family": "sans-serif", "font-size": 12 };
    svg.appendChild(create("text", attributes)).append(text);
  });
  download(`${figure.id}.svg`, "image/svg+xml", new XMLSerializer().serializeToString(svg));
}

/** Not all browsers do this by themselves. Of several sweeps, an address without a part leads to the first that has it. */
function unfold(hash) {
  const id = hash.slice(1);
  const target =
    document.getElementById(id) ??
    [...document.querySelectorAll("[id^=part]")].find((element) => element.id.replace(/^part\d+-/, "") === id);
  const folded = target?.closest("details:not([open])");
  if (folded) {
    folded.open = true;
    unfold(hash);
    target.scrollIntoView();
  }
}

/** Keeps each number of a sentence on one line with its unit. */
function bindUnits(paragraph) {
  for (const node of paragraph.childNodes) {
    if (node.nodeType === Node.TEXT_NODE) {
      node.data = node.data.replace(/(\d) (%|[mu]?s\b|[KMG]iB)/g, "$1\u00a0$2");
    }
  }
}

document.querySelectorAll(".lead, .answer, .verdict").forEach(bindUnits);
document.querySelectorAll("table").forEach(makeSortable);
for (const button of document.querySelectorAll("button.save")) {
  const [figure, caption] = [button.closest("figure"), button.parentElement];
  button.hidden = false;
  button.addEventListener("click", () => (figure ? saveFigure(figure, caption) : saveTable(caption)));
}
window.addEventListener("hashchange", () => unfold(location.hash));
unfold(location.hash);
