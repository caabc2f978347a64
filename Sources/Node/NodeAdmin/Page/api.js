// Asks the API, and keeps what it answers.

const seen = {
  /** When the last answer came: by the browser's timer, and in seconds since 1970 by the node's clock. */
  at: -Infinity, now: 0,
  status: null, failover: null, consumers: [], retention: null, segments: null, failure: null,
  /** The oldest first. */
  samples: [], events: [],
};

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
  if (response.ok) return JSON.parse(text);
  let reason = null;
  try { reason = JSON.parse(text).error; } catch { /* Another program has answered. */ }
  throw new Refusal(response.status, reason);
}

/** So many events are asked for each second, because a hook can fail after its event. */
const LATEST_EVENTS = 10;

/** The history. All of it is asked for only if its latest events do not continue what is known. */
async function askHistory() {
  const { events } = await ask(`v1/history?limit=${LATEST_EVENTS}`);
  if (events.length < LATEST_EVENTS) return events;
  const place = seen.events.findIndex(({ number, time }) => number === events[0].number && time === events[0].time);
  return place < 0 ? (await ask("v1/history")).events : [...seen.events.slice(0, place), ...events].slice(-200);
}

async function poll() {
  let answers;
  try {
    const paths = ["v1/status", "v1/servers", "v1/consumers", `v1/samples?after=${seen.samples.at(-1)?.time || 0}`];
    answers = await Promise.all([...paths.map(ask), askHistory()]);
  } catch (error) {
    seen.failure = error;
    return;
  }
  const [status, failover, { consumers }, { now, samples }, events] = answers;
  // The node's clock may have been set back.
  const kept = seen.samples.filter(({ time }) => time <= now && time > now - SPANS.at(-1).length);
  Object.assign(seen, { at: performance.now(), now, status, failover, consumers, events, samples: kept.concat(samples), failure: null });
}

/** Asks for what changes slowly, and may be long. */
async function followSlowly() {
  for (;;) {
    const answers = await Promise.all(["v1/segments?brief=true", "v1/retention"].map(ask)).catch(() => null);
    if (answers) [seen.segments, seen.retention] = answers;
    await new Promise(resolve => setTimeout(resolve, (seen.segments ? 30 : 1) * SECOND));
  }
}

// What the answers mean.

/** Seconds. Members report once a second: one that is LATE is looked at again soon, and one that is SILENT is in trouble. */
const LATE = 1, SILENT = 1.5;
/** Seconds after which a write to the disk and a replica are marked as slow, and a replica needs attention. */
const SLOW_WRITE = 0.5, LAGGING = 2, FAR_BEHIND = 6;

/** How far something is behind. Events only tell the second in which they were written, so a difference of one means nothing. */
const lag = ({ lag_seconds: seconds }) => seconds == null ? null : seconds > 1 ? seconds : 0;

/** How long ago a time of the API was. */
const age = text => time(Math.max(0, seen.now - Date.parse(text) / SECOND));
const ago = text => seen.now - Date.parse(text) / SECOND < 2 ? "just now" : `${age(text)} ago`;
const timeOf = event => Date.parse(event.time) / SECOND;
const primaryChanges = () => seen.events.filter(({ kind }) => kind === "promoted");

/** The maintenance of a server, or for null that of the cluster. */
const maintenanceOf = name => seen.failover.maintenance.find(({ server }) => server === name);

const upstreamAddress = ({ host, port }) => host && `${host.includes(":") ? `[${host}]` : host}:${port}`;
const host = address => address.replace(/:\d+$/, "");
const readerName = reader => reader.name || `${reader.user}@${host(reader.address)}`;

/** The connection with which a registered server reads from a node. */
const readerOf = server => seen.status.replicas.find(reader => reader.server_uuid === server.server_uuid);

/** The readers that are not registered servers. Those that are behind come first, then those that have gone. */
function otherReaders() {
  const registered = new Set(seen.failover.servers.map(readerOf));
  const rank = reader => reader.last_seen ? 1 : lag(reader) || 0;
  return [...seen.status.replicas.filter(reader => !registered.has(reader)), ...seen.status.gone_replicas]
    .sort((a, b) => rank(b) - rank(a) || byName.compare(readerName(a), readerName(b)) || a.server_id - b.server_id);
}
const byName = new Intl.Collator("en", { numeric: true });

/** How bad the state of a reader is, and the state. */
const readerState = reader => reader.last_seen ? ["idle", `disconnected for ${age(reader.last_seen)}`]
  : lag(reader) >= LAGGING ? ["warn", "lagging"] : ["", "connected"];

/** How bad the state of a member is, and the state unless it is the usual one. */
function memberState(member) {
  const { reachable, silent_seconds: silence, disk_stalled_seconds: stall } = member;
  if (!reachable && silence == null) return ["bad", "no report yet"];
  if (!reachable || silence >= SILENT) return ["bad", `no response for ${time(Math.round(silence))}`];
  if (stall >= SLOW_WRITE) return ["warn", `disk stalled for ${time(stall)}`];
  const { names, standby } = seen.status?.regions ?? {};
  if (names?.[standby]?.includes(member.name)) return ["", `standby in ${standby}`];
  const states = { learner: ["warn", "copying the cluster log"], candidate: ["warn", "requesting votes"] };
  return states[member.role] || ["", ""];
}

/** The same for a registered server. */
function serverState(server) {
  const { name, role, standing, read_only: isReadOnly, reached_by: reachedBy } = server;
  const maintenance = maintenanceOf(name);
  const steps = { left: "former primary, not fenced yet", fenced: "former primary, fenced", undoing: "rolling back errant transactions",
    undone: "about to replicate", held: "held until an operator acts" };
  const isSilent = role === "gone" || (role === "left" && !reachedBy.length);
  if (maintenance) return ["idle", joined(isSilent && "unreachable", `in maintenance for ${time(maintenance.seconds_left)}`)];
  if (isSilent) return ["bad", role === "left" && standing !== "held" ? "former primary, unreachable" : "unreachable"];
  if (role === "left") return [standing === "held" ? "bad" : "warn", steps[standing] || standing];
  if (role === "primary" && isReadOnly) return ["warn", "read-only"];
  if (role !== "primary" && !readerOf(server)) return ["warn", "not connected to a node"];
  if (server.problem_codes.some(code => code !== "advice")) return ["warn", "needs attention"];
  return ["", ""];
}
