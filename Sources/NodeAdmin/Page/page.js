// Makes elements and charts. All text from the API becomes text nodes and attributes, never markup.

"use strict";

const SECOND = 1000;
/** Charts show what was seen since the page was opened, at most the last five minutes. */
const LONGEST_CHART = 300 * SECOND, SHORTEST_CHART = 60 * SECOND;

const $ = id => document.getElementById(id);
const opened = performance.now();
const seen = { at: -Infinity, clock: null, status: null, servers: [], waitsFor: null, consumers: [], retention: null, segments: null, failure: null };

/** Anyone can try to log in under any name. Its characters must not change the direction of the text after it. */
const clean = text => text.replace(/[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g, "?");

function element(namespace, name, attributes, children) {
  const made = document.createElementNS(namespace, name);
  for (const [key, value] of Object.entries(attributes || {})) if (value != null) made.setAttribute(key, value);
  made.append(...children.flat(9).filter(child => child != null).map(child => typeof child === "string" ? clean(child) : child));
  return made;
}
const h = (name, attributes, ...children) => element("http://www.w3.org/1999/xhtml", name, attributes, children);
const svg = (name, attributes, ...children) => element("http://www.w3.org/2000/svg", name, attributes, children);

/** Makes an element look like another one. What is equal stays, and with it the focus and a selection. */
function morph(old, fresh) {
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  const next = [...fresh.childNodes];
  next.forEach((child, place) => {
    const present = old.childNodes[place];
    if (!present) old.append(child);
    else if (present.nodeName !== child.nodeName) present.replaceWith(child);
    else if (child.nodeType !== Node.TEXT_NODE) morph(present, child);
    else if (present.data !== child.data) present.data = child.data;
  });
  while (old.childNodes.length > next.length) old.lastChild.remove();
}

function say(id, text) { if ($(id).textContent !== clean(text)) $(id).textContent = clean(text); }

const count = number => number.toLocaleString("en", { maximumFractionDigits: number < 10 ? 1 : 0 });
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

/** For each name, pairs of a time and a value. Null is a gap. */
const samples = new Map();

function note(name, value) {
  if (!samples.has(name)) samples.set(name, []);
  samples.get(name).push([seen.at, value]);
}

function forgetOldSamples() {
  for (const [name, list] of samples) {
    while (list.length && list[0][0] < seen.at - LONGEST_CHART) list.shift();
    if (!list.length) samples.delete(name);
  }
}

/** The last value of the last ten seconds; null if there is none. */
function latest(name) {
  const found = (samples.get(name) || []).findLast(([at, value]) => value != null && at > seen.at - 10 * SECOND);
  return found ? found[1] : null;
}

/**
 * A line over time.
 * @param least the value at the upper edge, unless a sample is higher, so that noise does not look like a mountain
 */
function chart(name, title, text, least) {
  const list = (samples.get(name) || []).filter(([, value]) => value != null);
  const span = Math.min(LONGEST_CHART, Math.max(SHORTEST_CHART, seen.at - opened));
  const highest = Math.max(0, ...list.map(([, value]) => value));
  const runs = [];
  let last = -Infinity;
  for (const [at, value] of list) {
    if (at - last > 4 * SECOND) runs.push([]);
    const [x, y] = [200 - (seen.at - at) / span * 200, 39 - value / Math.max(least, highest) * 37];
    runs.at(-1).push(`${x.toFixed(1)} ${y.toFixed(1)}`);
    last = at;
  }
  const line = runs.map(run => `M${run[0]}h0L${run.join("L")}`).join("");
  const area = runs.map(run => `M${run[0].split(" ")[0]} 40L${run.join("L")}V40Z`).join("");
  const words = list.length ? `${title}: now ${text(list.at(-1)[1])}, at most ${text(highest)}` : `${title}: nothing yet`;
  return svg("svg", { viewBox: "0 0 200 40", preserveAspectRatio: "none", role: "img", "aria-label": words },
    svg("title", {}, words), svg("path", { class: "area", d: area }), svg("path", { class: "base", d: "M0 39.5H200" }),
    svg("path", { d: line }));
}

function bar(part, whole, title) {
  const share = whole > 0 ? Math.min(1, part / whole) : 0;
  const words = `${title}: ${Math.round(share * 100)} %`;
  return svg("svg", { class: "bar", viewBox: "0 0 100 6", preserveAspectRatio: "none", role: "img", "aria-label": words },
    svg("title", {}, words), svg("rect", { class: "track", width: 100, height: 6 }),
    svg("rect", { class: share > 0.9 ? "part warn" : "part", width: (share * 100).toFixed(1), height: 6 }));
}

// Asks the API, and keeps what it answers.

class Refusal extends Error {
  constructor(status, reason) {
    super(reason?.message || `HTTP ${status}`);
    this.status = status;
    this.hint = reason?.hint || "";
  }
}

let token = "";
try { token = sessionStorage.getItem("token") || ""; } catch { /* The browser keeps nothing. */ }

async function ask(path) {
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  const response = await fetch(path, { headers, cache: "no-store", signal: AbortSignal.timeout(6 * SECOND) });
  const text = await response.text();
  if (response.ok) return path === "metrics" ? text : JSON.parse(text);
  let reason = null;
  try { reason = JSON.parse(text).error; } catch { /* Another program has answered. */ }
  throw new Refusal(response.status, reason);
}

/** The samples without labels, by name. */
const values = metrics => new Map([...metrics.matchAll(/^(\w+) (\S+)$/gm)].map(([, name, value]) => [name, Number(value)]));

/** The mean of the durations that a histogram has got between two answers; null if there were none. */
function mean(name, before, after) {
  const added = what => after.get(`${name}_${what}`) - before.get(`${name}_${what}`);
  return added("count") > 0 ? Math.max(0, added("sum") / added("count")) : null;
}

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
  if (set.length <= LONGEST_WORD) return h("code", {}, set || "nothing");
  const servers = new Set(set.split(",").map(part => part.trim().split(":")[0])).size;
  return `${plural(transactions(set), "transaction")} of ${plural(servers, "server")}`;
}

/** A message without the ends of the long GTID sets in it. */
const brief = text => text.split(" ").map(word => word.length > LONGEST_WORD ? `${word.slice(0, LONGEST_WORD)}…` : word).join(" ");

/** How far something is behind. Events only tell the second in which they were written, so a difference of one means nothing. */
const lag = ({ lag_seconds: seconds }) => seconds == null ? null : Math.max(0, seconds - 1);

const host = address => address.replace(/:\d+$/, "");
/** The same after a replica has connected again. */
const readerKey = reader => `reader ${reader.user} ${reader.server_uuid || `${reader.server_id} ${host(reader.address)}`}`;

/** How many entries of the log a member lacks; null if that is not known. */
function behind(member, members) {
  return !member.reachable || member.match_index == null ? null : Math.max(...members.map(other => other.match_index || 0)) - member.match_index;
}

let before = null;

async function poll() {
  let answers;
  try { answers = await Promise.all(["v1/status", "v1/consumers", "v1/servers", "metrics"].map(ask)); } catch (error) {
    seen.failure = error;
    return;
  }
  const [status, { consumers }, { servers, waits_for: waitsFor }, metrics] = answers;
  const now = { at: performance.now(), executed: transactions(status.executed_gtid_set), metrics: values(metrics) };
  Object.assign(seen, { at: now.at, clock: new Date(), status, servers, waitsFor, consumers, failure: null });
  note("upstream", lag(status.upstream));
  if (before) {
    note("rate", Math.max(0, now.executed - before.executed) / (now.at - before.at) * SECOND);
    note("commit", mean("kingbus_commit_seconds", before.metrics, now.metrics));
    note("sync", mean("kingbus_fsync_seconds", before.metrics, now.metrics));
  }
  before = now;
  if (status.replicas.length) note("slowest", Math.max(...status.replicas.map(lag)));
  for (const member of status.members) note(`member ${member.name}`, behind(member, status.members));
  for (const reader of status.replicas) note(readerKey(reader), lag(reader));
  for (const consumer of consumers) note(`consumer ${consumer.name}`, consumer.lag_transactions ?? null);
  forgetOldSamples();
}

// What needs attention, and the parts of the page.

/** Seconds. Members report once a second: one that is LATE is looked at again soon, and one that is SILENT is in trouble. */
const LATE = 1, SILENT = 1.5;
/** Seconds after which a write to the disk and a reader are marked as slow, and a reader needs attention. */
const SLOW_WRITE = 0.5, LAGGING = 1, FAR_BEHIND = 5;
const MOST_READERS = 50, MOST_REFUSED = 20, MOST_ALERTS = 20;

/** What a member is doing, and how bad that is. */
function condition(member) {
  const { reachable, silent_seconds: silence, disk_stalled_seconds: stall } = member;
  if (!reachable && silence == null) return ["bad", "not heard from yet"];
  if (!reachable || silence >= SILENT) return ["bad", `no answer for ${time(Math.round(silence))}`];
  if (stall >= SLOW_WRITE) return ["warn", `no answer from its disk for ${time(stall)}`];
  const conditions = { leader: ["", "leads"], learner: ["warn", "copies the log"], candidate: ["warn", "asks for votes"] };
  return conditions[member.role] || ["", "follows"];
}

const sentence = text => text.charAt(0).toUpperCase() + text.slice(1);

/** The API's alerts, and what has no alert yet because it may pass in a moment. */
function findings({ alerts, members, upstream, replicas }) {
  const names = [...members, ...seen.servers].map(({ name }) => name);
  const found = alerts.map(({ message, ...rest }) =>
    ({ message: names.some(name => message.startsWith(name)) ? message : sentence(message), ...rest, level: "bad" }));
  const add = (message, hint) => found.push({ message, hint, code: "", level: "warn" });
  const isKnown = start => alerts.some(alert => alert.code.startsWith(start));
  for (const member of members) {
    const [level, text] = condition(member);
    if (member.reachable && level === "bad") {
      add(`${member.name}: ${text}`, "If this does not pass, check that kingbus-node runs there, and the network.");
    } else if (member.reachable && member.disk_stalled_seconds >= SLOW_WRITE && !isKnown("disk_stalled")) {
      add(`${member.name}: ${text}`, "If this happens often, check the disk.");
    }
  }
  if (!isKnown("upstream_") && upstream.state === "stopped" && upstream.host) {
    add("Nothing is read from the upstream: it is stopped", "To start it, run: kingbus-ctl upstream start");
  } else if (!upstream.host && !upstream.reason) {
    add("No upstream is set", "Name the server to read from: kingbus-ctl upstream set mysql://user@host:3306");
  }
  const slow = replicas.filter(reader => lag(reader) >= FAR_BEHIND).sort((a, b) => lag(b) - lag(a));
  if (slow.length) {
    const others = slow.length > 1 ? `, and ${plural(slow.length - 1, "other")} too` : "";
    add(`The replica ${slow[0].user}@${host(slow[0].address)} (server_id ${slow[0].server_id}, at ${slow[0].node}) is `
      + `${time(lag(slow[0]))} behind${others}`,
      "It receives transactions more slowly than they come. Check its load, its disk and the network.");
  }
  return found;
}

function alertList(found) {
  const items = found.slice(0, MOST_ALERTS).map(({ message, hint, code, level }) => h("li", { class: `${level}-mark` },
    h("p", {}, brief(message), code ? [" ", h("code", { class: "soft" }, code)] : null), hint ? h("p", { class: "soft" }, brief(hint)) : null));
  if (found.length > items.length) items.push(h("li", { class: "soft" }, `… and ${count(found.length - items.length)} more`));
  return items.length ? h("ul", { class: "alerts", "aria-label": "What needs attention" }, items) : null;
}

function figure(title, value, level, detail, graph) {
  return h("figure", {}, h("figcaption", { class: "soft" }, title), h("b", { class: level }, value),
    h("small", { title: detail }, detail), graph);
}

function figures({ upstream, replicas, executed_gtid_set: executed, leader, node }) {
  const isRunning = upstream.state === "running";
  const host = upstream.host?.includes(":") ? `[${upstream.host}]` : upstream.host;
  const server = host ? `${host}:${upstream.port}` : upstream.reason || "none is set";
  const rate = latest("rate"), slowest = replicas.length ? latest("slowest") : null;
  const step = leader === node ? "commit" : "sync", duration = latest(step);
  return h("div", { class: "figures" },
    figure("Behind the upstream", isRunning ? time(lag(upstream) || 0) : upstream.state,
      !isRunning || lag(upstream) >= LAGGING ? "warn" : "", server + (upstream.semi_sync ? ", semi-sync" : ""),
      chart("upstream", "Behind the upstream", time, 5)),
    figure("Transactions", rate == null ? "–" : `${count(rate)}/s`, "", `${count(transactions(executed))} so far`,
      chart("rate", "Transactions a second", count, 10)),
    figure(step === "commit" ? "A commit takes" : "A write to the disk takes", duration == null ? "–" : time(duration), "",
      step === "commit" ? "until a majority has stored it" : `at ${node}`, chart(step, "Duration", time, 0.01)),
    figure("Not sent yet", slowest == null ? "–" : time(slowest), slowest >= LAGGING ? "warn" : "",
      replicas.length ? `to the slowest of ${plural(replicas.length, "replica")}` : "no replica is connected", chart("slowest", "Not sent yet", time, 5)));
}

/** A heading and a table, or the text `empty`. */
function section(id, title, heads, rows, empty = "") {
  const head = heads.map(([text, column]) => h("th", { scope: "col", class: column }, text));
  return h("section", {}, h("h2", { id }, title), rows.length
    ? h("table", { "aria-labelledby": id }, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows))
    : h("p", { class: "soft" }, empty));
}

/** A node's name, as a link to its own page. */
function page(member) {
  const address = `${location.protocol}//${member.admin}/`;
  return member.admin && member.name !== seen.status.node ? h("a", { href: address }, member.name) : member.name;
}

function memberSection({ members, node }) {
  const heads = [["Name", "name"], ["State"], ["Behind", "number"], ["Disk free", "number"], ["Over time", "chart spare"]];
  return section("members", "Members", heads, members.map(member => {
    const [level, text] = condition(member), missing = behind(member, members);
    const version = member.version && (member.reachable ? member.version : `was ${member.version}`);
    return h("tr", {},
      h("th", { scope: "row" }, page(member), member.name === node ? h("small", {}, "this page") : null),
      h("td", {}, h("span", { class: level }, text), h("small", {}, [member.peer, version].filter(part => part).join(", "))),
      h("td", { class: "number" }, missing == null ? "–" : count(missing), missing ? h("small", {}, missing === 1 ? "entry" : "entries") : null),
      h("td", { class: "number" }, !member.reachable || member.disk_free_bytes == null ? "–" : bytes(member.disk_free_bytes)),
      h("td", { class: "chart spare" }, chart(`member ${member.name}`, "Entries that it lacks", count, 100)));
  }));
}

/** What a MySQL server is for, and how bad its state is. */
function serverRole({ role, standing, read_only: isReadOnly, reached_by: reachedBy }) {
  if (role === "gone") return ["bad", "no answer"];
  if (role === "left" && !reachedBy.length) return ["bad", "no answer; was the primary"];
  if (role === "primary") return isReadOnly ? ["warn", "primary, read-only"] : ["", "primary"];
  const steps = { left: "was the primary", fenced: "gets no more writes", undoing: "undoes what only it has",
    undone: "about to replicate", held: "waits for a person" };
  return role === "left" ? [standing === "held" ? "bad" : "warn", steps[standing] || standing] : ["", role];
}

/** The registered MySQL servers, and below each one what is wrong there, unless an alert says it already. */
function serverSection({ alerts }) {
  const { servers, waitsFor } = seen;
  if (!servers.length) return null;
  const heads = [["Name"], ["Role"], ["Behind", "number"]];
  const note = (text, level) => h("tr", {}, h("td", { colspan: heads.length, class: level }, text));
  const isKnown = (name, problem) =>
    alerts.some(({ message, hint }) => message.includes(name) && `${message}. ${hint}`.includes(problem.replace(/^it /, "")));
  const rows = servers.map(server => {
    const { name, address, problems } = server, [level, role] = serverRole(server), seconds = lag(server);
    const missing = server.role === "primary" ? 0 : transactions(server.missing_gtid_set || "");
    const news = problems.filter(problem => !isKnown(name, problem));
    return [
      h("tr", { class: news.length ? "open" : null },
        h("th", { scope: "row" }, name, h("small", {}, address)), h("td", {}, h("span", { class: level }, role)),
        h("td", { class: "number" }, server.role === "primary" || seconds == null ? "–" : time(seconds),
          missing ? h("small", {}, `${count(missing)} trx`) : null)),
      news.length ? note(news.map(problem => h("p", {}, sentence(brief(problem)))), "warn") : null];
  });
  return section("servers", "MySQL servers", heads, [rows, waitsFor ? note(`Waiting for ${waitsFor}`, "soft") : null]);
}

function readerSection({ replicas }) {
  const slowest = new Set([...replicas].sort((a, b) => lag(b) - lag(a)).slice(0, MOST_READERS));
  const title = slowest.size < replicas.length ? `Replicas: the slowest ${MOST_READERS} of ${count(replicas.length)}` : "Replicas";
  const heads = [["Reader"], ["Connected", "number spare"], ["Behind", "number"], ["Over time", "chart"]];
  return section("replicas", title, heads, replicas.filter(reader => slowest.has(reader)).map(reader => {
    const seconds = lag(reader);
    return h("tr", {},
      h("th", { scope: "row" }, `${reader.user}@${host(reader.address)}`,
        h("small", {}, `server_id ${reader.server_id}, at ${reader.node}`)),
      h("td", { class: "number spare" }, reader.since ? age(reader.since) : "–"),
      h("td", { class: "number" }, h("span", { class: seconds >= LAGGING ? "warn" : "" }, seconds == null ? "–" : time(seconds)),
        reader.lag_transactions ? h("small", {}, `${count(reader.lag_transactions)} trx`) : null),
      h("td", { class: "chart" }, chart(readerKey(reader), "Behind by", time, 5)));
  }), "No replica is connected.");
}

function consumerSection() {
  const heads = [["User"], ["Not sent yet", "number"], ["Kept for it"], ["Over time", "chart"]];
  return section("consumers", "Consumers", heads, seen.consumers.map(consumer => {
    const { name, state, connected, lag_transactions: unsent, behind_bytes: kept, hold_bytes: held } = consumer;
    return h("tr", {},
      h("th", { scope: "row" }, name, h("small", {}, connected ? "connected" : "not connected")),
      h("td", { class: "number" }, unsent == null ? "–" : `${count(unsent)} trx`),
      h("td", {}, state === "purged" ? h("span", { class: "bad" }, "the log that it needs is purged")
        : [bytes(kept), bar(kept, held, "Of its limit"), h("small", {}, `of at most ${bytes(held)}`)]),
      h("td", { class: "chart" }, chart(`consumer ${name}`, "Transactions not sent yet", count, 100)));
  }), "The log is not kept for any reader that is disconnected.");
}

/** How long ago a time of the API was. */
const age = text => time(Math.max(0, (seen.clock - new Date(text)) / SECOND));

function logSection({ members, node, executed_gtid_set: executed, purged_gtid_set: purged, commit_index: index, term }) {
  const { segments, retention } = seen;
  const rows = [];
  if (segments && retention) {
    const size = segments.reduce((sum, segment) => sum + segment.bytes, 0);
    // A segment without events has no time.
    const start = segments.find(segment => segment.began_at)?.began_at;
    const free = members.find(member => member.name === node)?.disk_free_bytes || 0;
    const limits = [retention.retain_bytes && bytes(retention.retain_bytes), retention.retain_age && time(retention.retain_age)];
    rows.push(
      ["Size", [`${bytes(size)} in ${plural(segments.length, "file")}`,
        bar(size, retention.retain_bytes || size + free, retention.retain_bytes ? "Of the limit" : "Of the disk")]],
      ["Reaches back", start ? age(start) : "unknown"],
      ["Is kept", limits.some(limit => limit) ? `at most ${limits.filter(limit => limit).join(" and ")}` : "without a limit"]);
  }
  rows.push(["Position", `entry ${count(index)}, term ${count(term)}`],
    ["Executed", briefSet(executed)], ["Purged", briefSet(purged)]);
  const list = rows.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value)));
  return h("section", {}, h("h2", {}, "Log"), h("dl", {}, list));
}

function refusedSection({ refused }) {
  if (!refused?.length) return null;
  const heads = [["Reader"], ["Last time"], ["Reason", "text"]];
  const part = refused.length > MOST_REFUSED ? `: the latest ${MOST_REFUSED} of ${count(refused.length)}` : "";
  return section("refused", `Refused in the last hour${part}`, heads, refused.slice(0, MOST_REFUSED).map(({ user, host, address, node, last, count, reason }) =>
    h("tr", {},
      h("th", { scope: "row" }, `${user || "unknown"}@${host || address}`, h("small", {}, `at ${node}`)),
      h("td", {}, `${age(last)} ago`, h("small", {}, plural(count, "time"))), h("td", {}, brief(reason)))));
}

// Draws the page after each answer, and while there is none.

/** Without an answer for this long, everything on the page counts as old. */
const PATIENCE = 1.8 * SECOND;

/** Shows the cluster's state where it is seen in other tabs, too. */
function mark(level, title) {
  const colour = { good: "#2e9455", warn: "#d39b1c", bad: "#d23b31" }[level];
  const image = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r="0.9" fill="${colour}"/></svg>`;
  const address = `data:image/svg+xml,${encodeURIComponent(image)}`;
  if ($("icon").getAttribute("href") !== address) $("icon").setAttribute("href", address);
  if (document.title !== title) document.title = title;
  $("headline").className = `headline ${level}`;
}

/** Says why there is nothing new. */
function renderFailure(silence) {
  const { failure, status } = seen;
  const needsToken = failure?.status === 401;
  if (needsToken && $("login").hidden) {
    $("login").hidden = false;
    $("token").focus();
  }
  $("content").hidden = needsToken || !status;
  $("content").className = "old";
  const name = status?.node || location.host;
  if (failure instanceof Refusal) {
    mark(needsToken ? "warn" : "bad", `Kingbus · ${name}`);
    say("headline", needsToken ? `${name} needs a token` : `${name} cannot answer now`);
    const reason = [failure.message, failure.hint].filter(text => text).join(". ");
    return say("detail", !needsToken ? sentence(reason) : token ? "This is not the node's token." : "");
  }
  mark("bad", `No answer · Kingbus · ${name}`);
  say("headline", `${name} does not answer`);
  if (!status) return say("detail", "This page tries again every second.");
  const others = status.members.filter(member => member.admin && member.name !== status.node);
  morph($("detail"), h("p", { id: "detail", class: "soft" },
    `The last answer came ${time(Math.round(silence / SECOND))} ago, at ${seen.clock.toLocaleTimeString()}. `,
    others.length ? ["Look at ", others.map((member, place) => [place ? " or " : "", page(member)]), "."] : null));
}

function render() {
  const { status, failure } = seen;
  const silence = performance.now() - seen.at;
  if (failure || (status && silence > PATIENCE)) return renderFailure(silence);
  if (!status) return;
  $("login").hidden = true;
  const { members, leader, node, version } = status;
  const found = findings(status);
  const level = !found.length ? "good" : found.some(finding => finding.level === "bad") ? "bad" : "warn";
  const answering = members.filter(member => condition(member)[0] !== "bad").length;
  mark(level, `${found.length ? `(${found.length}) ` : ""}Kingbus · ${node}`);
  say("node", `${node}, ${version}`);
  const attention = found.length ? `${plural(found.length, "thing needs", "things need")} attention` : "All is well";
  say("headline", found.find(({ code }) => code === "no_leader")?.message ?? attention);
  const reach = `${answering} of ${plural(members.length, "member")} can be reached`;
  say("detail", `${leader ? `${leader} leads` : "No node leads"}; ${reach}`);
  morph($("content"), h("div", { id: "content" }, alertList(found), figures(status), h("div", { class: "columns" },
    h("div", {}, memberSection(status), serverSection(status), readerSection(status)), h("div", {}, logSection(status), consumerSection())),
    refusedSection(status)));
}

let wake = () => {};
const pause = length => new Promise(resolve => { wake = resolve; setTimeout(resolve, length); });

async function follow() {
  for (;;) {
    const began = performance.now();
    await poll();
    render();
    const isLate = seen.status?.members.some(member => member.silent_seconds > LATE && member.silent_seconds < SILENT);
    const rest = (isLate ? 0.3 : 1) * SECOND - (performance.now() - began);
    await pause(seen.failure?.status === 401 ? 3600 * SECOND : Math.max(100, rest));
  }
}

/** Asks for what changes slowly, and may be long. */
async function followSlowly() {
  for (;;) {
    const answers = await Promise.all(["v1/segments", "v1/retention"].map(ask)).catch(() => null);
    if (answers) [seen.segments, seen.retention] = answers;
    await new Promise(resolve => setTimeout(resolve, (seen.segments ? 10 : 1) * SECOND));
  }
}

$("login").addEventListener("submit", event => {
  event.preventDefault();
  token = $("token").value.trim();
  $("token").value = "";
  try { sessionStorage.setItem("token", token); } catch { /* It is kept until the page is left. */ }
  wake();
});
document.addEventListener("visibilitychange", () => { if (!document.hidden && seen.failure?.status !== 401) wake(); });
setInterval(render, SECOND / 2);
follow();
followSlowly();
