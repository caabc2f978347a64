// Makes elements and words. All text from the API becomes text nodes and attributes, never markup.

"use strict";

const SECOND = 1000;

const $ = id => document.getElementById(id);

/** Whether the style sheet puts the cards of the picture below each other, and hides the columns with the class "spare". */
const isNarrow = matchMedia("(max-width: 720px)");

/** Anyone can try to log in under any name. Its characters must not change the direction of the text after it. */
const clean = text => text.replace(/[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g, "?");

function element(namespace, name, attributes, children) {
  const made = document.createElementNS(namespace, name);
  for (const [key, value] of Object.entries(attributes || {})) if (value != null) made.setAttribute(key, clean(`${value}`));
  made.append(...children.flat(9).filter(child => child != null).map(child => typeof child === "string" ? clean(child) : child));
  return made;
}
const h = (name, attributes, ...children) => element("http://www.w3.org/1999/xhtml", name, attributes, children);
const svg = (name, attributes, ...children) => element("http://www.w3.org/2000/svg", name, attributes, children);

function copyAttributes(old, fresh) {
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
}

/** Gives an element the content of another one. What is equal stays, and with it the focus and a selection. */
function morph(old, fresh) {
  const next = [...fresh.childNodes];
  next.forEach((child, place) => {
    const present = old.childNodes[place];
    if (!present) old.append(child);
    else if (present.nodeName !== child.nodeName) present.replaceWith(child);
    else if (child.nodeType !== Node.TEXT_NODE) {
      copyAttributes(present, child);
      morph(present, child);
    } else if (present.data !== child.data) present.data = child.data;
  });
  while (old.childNodes.length > next.length) old.lastChild.remove();
}

/** Sets the content of an element of the page. */
const fill = (id, ...children) => morph($(id), h("div", {}, children));

/** The lists that the reader has opened in full, by name. */
const expanded = new Set();

/** The beginning of a list, and a button that shows the rest or hides it again. */
function shortened(name, list, most) {
  if (list.length <= most) return [list, null];
  const isOpen = expanded.has(name);
  const button = h("button", { class: "more", "data-list": name, "aria-expanded": isOpen },
    isOpen ? "Show fewer" : `Show all ${count(list.length)}`);
  return [isOpen ? list : list.slice(0, most), button];
}

/** @param heads for each column, its title and its class */
function table(title, heads, rows) {
  const head = heads.map(([text, column]) => h("th", { scope: "col", class: column }, text));
  return h("table", { "aria-label": title }, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows));
}

function bar(part, whole, title) {
  const share = whole > 0 ? Math.min(1, part / whole) : 0;
  const words = `${title}: ${Math.round(share * 100)} %`;
  return svg("svg", { class: "bar", viewBox: "0 0 100 6", preserveAspectRatio: "none", role: "img", "aria-label": words },
    svg("title", {}, words), svg("rect", { class: "track", width: 100, height: 6 }),
    svg("rect", { class: share > 0.9 ? "part warn" : "part", width: (share * 100).toFixed(1), height: 6 }));
}

// Words

const wholeNumbers = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const smallNumbers = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const count = number => (number < 10 ? smallNumbers : wholeNumbers).format(number);
const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;

function bytes(number) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let place = 0;
  while (number >= 1024 && place < units.length - 1) { number /= 1024; place += 1; }
  return `${count(number)} ${units[place]}`;
}

function time(seconds) {
  if (seconds <= 0) return "0 s";
  if (seconds < 1) return `${count(seconds * 1000)} ms`;
  const unit = [[86400, "d"], [3600, "h"], [60, "min"]].find(([length]) => seconds >= 2 * length);
  return unit ? `${Math.floor(seconds / unit[0])} ${unit[1]}` : `${count(seconds)} s`;
}

/** The time of day in the browser's time zone, for seconds since 1970. */
const clock = (seconds, hasSeconds) => new Date(seconds * SECOND).toTimeString().slice(0, hasSeconds ? 8 : 5);

const sentence = text => text.charAt(0).toUpperCase() + text.slice(1);

/** The parts that exist, on one line. */
const joined = (...parts) => parts.filter(part => part).join(" · ");

/** The number of transactions in a GTID set. */
function transactions(set) {
  let total = 0;
  for (const part of set.split(/[:,]/)) {
    const range = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(part);
    if (range) total += Number(range[2] || range[1]) - Number(range[1]) + 1;
  }
  return total;
}

/** The longest GTID set, or other word, that is shown whole. */
const LONGEST_WORD = 300;

/** A GTID set, or its size if it is long. */
function briefSet(set) {
  if (set.length <= LONGEST_WORD) return set ? set.split(",").map(part => h("p", {}, h("code", {}, part.trim()))) : "none";
  const servers = new Set(set.split(",").map(part => part.trim().split(":")[0])).size;
  return `${plural(transactions(set), "transaction")} from ${plural(servers, "server")}`;
}

/** A message without the ends of the long GTID sets in it. */
const brief = text => text.split(" ").map(word => word.length > LONGEST_WORD ? `${word.slice(0, LONGEST_WORD)}…` : word).join(" ");
