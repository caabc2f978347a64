// The picture of who replicates from whom, and what would happen if the primary failed.

/** With more replicas, the picture has cards only for so many of them. The others are dots. */
const MOST_CARDS = 7, CARDS_BESIDE_DOTS = 5, MOST_DOTS = 100;

/** The lines of the picture: the keys of two cards, and how bad the state of the line is. */
let wires = [];

const badge = (text, level = "") => h("span", { class: `badge ${level}` }, text);
const levelClass = level => level ? `is-${level}` : null;

/**
 * @param key what lines call the card
 * @param isApart whether it is outside of the replication
 */
function card({ key, name, link, mark, seconds, about, state: [level, state], isApart }) {
  return h("li", { class: ["card", levelClass(level), isApart && "apart"].filter(part => part).join(" "), "data-key": key },
    h("p", {}, h("b", { title: name }, link || name), mark,
      seconds == null ? null : h("span", { class: seconds >= LAGGING ? "lag warn" : "lag" }, seconds ? `${time(seconds)} behind` : "no lag")),
    about ? h("small", { title: about }, about) : null, state ? h("small", { class: `state ${level}` }, sentence(state)) : null);
}

function serverCard(server, key) {
  const { name, version, zone, priority, role } = server, isPrimary = name === seen.failover.primary.server;
  return card({ key, name, state: serverState(server), isApart: !isPrimary && !readerOf(server),
    mark: isPrimary ? badge("primary") : name === seen.failover.next ? badge("next") : null,
    seconds: role === "replica" ? lag(server) : null,
    about: joined(version?.split("-")[0], zone && `zone ${zone}`, `priority ${priority}`) });
}

/** Kingbus does not know what such a reader has applied, so the card claims only what was not sent. */
function readerCard(reader, key) {
  const [level, state] = readerState(reader);
  return card({ key, name: readerName(reader), about: level ? "" : `server_id ${reader.server_id}`, isApart: reader.last_seen,
    seconds: lag(reader) || null, state: [level, level && state] });
}

function crowdCard(items, key, title) {
  const troubled = items.filter(({ level }) => level === "warn" || level === "bad").length;
  return h("li", { class: key ? "card crowd" : "card crowd apart", "data-key": key },
    h("p", {}, h("b", {}, title), troubled ? h("span", { class: "lag warn" }, `${count(troubled)} to check`) : null),
    h("div", { class: "dots", "aria-hidden": true },
      items.slice(0, MOST_DOTS).map(({ name, level }) => h("i", { class: levelClass(level), title: name }))));
}

/** A node's name, as a link to its own page. */
function page(member) {
  const address = `${location.protocol}//${member.admin}/`;
  return member.admin && member.name !== seen.status.node ? h("a", { href: address }, member.name) : member.name;
}

/** A follower is often a few entries behind, because its reports are up to a second old. */
const MANY_ENTRIES = 1000;

function nodeCard(member, { members, leader }) {
  const { name, reachable, version, disk_free_bytes: free, match_index: index } = member;
  const missing = reachable && index != null ? Math.max(...members.map(other => other.match_index || 0)) - index : 0;
  const [level, state] = memberState(member);
  return card({ key: `node ${name}`, name: joined(name, member.peer), link: page(member), mark: name === leader ? badge("leader") : null,
    about: joined(version && (reachable ? version : `was ${version}`), reachable && free != null && `${bytes(free)} free`),
    state: missing < MANY_ENTRIES ? [level, state] : [level || "warn", joined(state, `${count(missing)} entries behind`)] });
}

/** Whether a server was the primary, and is not a replica yet. A replica that is held stays among the replicas. */
const isFormer = ({ name, role, standing }) => role === "left"
  && (standing !== "held" || seen.events.findLast(event => event.subject === name && /^(closed|rejoined)$/.test(event.kind))?.kind === "closed");

/** The primary, or the upstream if no server is registered, and below it the former primaries. */
function sourceCards({ upstream, leader }) {
  const { servers, primary, waits_for: waitsFor } = seen.failover;
  const server = servers.find(({ name }) => name === primary.server), isRunning = upstream.state === "running";
  if (leader && (server || (!servers.length && upstream.host))) {
    const level = server?.role === "gone" || upstream.state === "blocked" ? "bad" : isRunning ? "" : "warn";
    wires.push({ from: "source", to: `node ${leader}`, level });
  }
  if (!servers.length) {
    return card({ key: "source", name: upstreamAddress(upstream) || (upstream.reason ? "Unknown" : "No upstream"), isApart: !upstream.host,
      about: upstream.host && upstream.server_id != null ? `server_id ${upstream.server_id}` : "",
      state: isRunning ? ["", ""] : [upstream.state === "blocked" ? "bad" : "warn", upstream.host ? upstream.state : upstream.reason] });
  }
  const step = waitsFor ? `waiting for ${brief(waitsFor)}` : primary.step === "chosen" ? "promoting the new primary" : "choosing the new primary";
  return [server ? serverCard(server, "source") : card({ name: "No primary", state: ["warn", step], isApart: true }),
    servers.filter(other => other !== server && isFormer(other)).map(former => serverCard(former))];
}

/** The replicas in the order of their nodes, so that no lines cross. Those without a node come last. */
function replicaCards({ members }) {
  const { servers, primary, next } = seen.failover;
  const urgency = ({ name, level }) => (name === next ? 4 : 0) + ({ bad: 2, warn: 1 }[level] || 0);
  const registered = servers.filter(server => server.name !== primary.server && !isFormer(server)).map(server => ({
    name: server.name, node: readerOf(server)?.node, level: serverState(server)[0] || (lag(server) >= LAGGING ? "warn" : ""),
    card: key => serverCard(server, key) }));
  const others = otherReaders().map(reader => ({
    name: readerName(reader), node: reader.last_seen ? undefined : reader.node, level: readerState(reader)[0],
    card: key => readerCard(reader, key) }));
  const all = [...registered, ...others];
  const notable = [...registered].sort((a, b) => urgency(b) - urgency(a)).concat(others.filter(({ level }) => level));
  const shown = new Set(all.length <= MOST_CARDS ? all : notable.slice(0, CARDS_BESIDE_DOTS));
  const nodes = members.map(({ name }) => name);
  // In a narrow window, the line of the first node runs around those of the others.
  if (isNarrow.matches) nodes.reverse();
  const cards = [...nodes, undefined].flatMap(node => {
    const own = all.filter(item => nodes.includes(item.node) ? item.node === node : !node), rest = own.filter(item => !shown.has(item));
    const wired = () => {
      if (!node) return null;
      wires.push({ from: `node ${node}`, to: `replica ${wires.length}`, level: "" });
      return wires.at(-1).to;
    };
    const title = node ? `${count(rest.length)} ${rest.length < own.length ? "more" : "replicas"} on ${node}` : `${count(rest.length)} not connected`;
    return [...own.filter(item => shown.has(item) || rest.length === 1).map(item => item.card(wired())),
      ...rest.length > 1 ? [crowdCard(rest, wired(), title)] : []];
  });
  return cards.length ? cards : card({ name: "No replica is connected", state: ["idle", ""], isApart: true });
}

/** Draws the lines between the places at which the browser has put the cards. */
function renderWires() {
  const frame = $("wires").getBoundingClientRect();
  const boxes = new Map([...$("topology").querySelectorAll("[data-key]")].map(made => [made.dataset.key, made.getBoundingClientRect()]));
  const point = (box, side) => [Math.round(box[side] - frame.left), Math.round(box.top + box.height / 2 - frame.top)];
  const lanes = [...new Set(wires.map(({ from }) => from))].filter(from => from !== "source").reverse();
  fill("wires", wires.filter(({ from, to }) => boxes.has(from) && boxes.has(to)).map(({ from, to, level }) => {
    const [start, end] = [boxes.get(from), boxes.get(to)], [x2, y2] = point(end, "left");
    const curve = () => {
      const [x1, y1] = point(start, "right"), middle = (x1 + x2) / 2;
      return `M${x1} ${y1}C${middle} ${y1} ${middle} ${y2} ${x2} ${y2}`;
    };
    // In a narrow window the cards are below each other. The primary's line is on their right, and each node has a lane on their left.
    const lane = () => {
      const [x1, y1] = point(start, "left"), x = 14 + 16 * lanes.indexOf(from) / Math.max(1, lanes.length - 1);
      return `M${x1} ${y1}H${x + 5}q-5 0 -5 5V${y2 - 5}q0 5 5 5H${x2}`;
    };
    const drop = () => {
      const [x] = point(end, "right"), top = Math.round(start.bottom - frame.top);
      return `M${x + 16} ${top}V${y2 - 5}q0 5 -5 5H${x}`;
    };
    const isBeside = end.left > start.right, isDrop = !isBeside && from === "source";
    return svg("g", { class: levelClass(level) }, svg("path", { d: isBeside ? curve() : isDrop ? drop() : lane() }),
      svg("circle", { cx: isDrop ? point(end, "right")[0] : x2, cy: y2, r: 3 }));
  }));
}

const CAUSES = { request: "on request", silence: "it was unreachable", loss: "it had lost transactions", stuck: "it could not commit",
  adoption: "promoted manually" };

function failoverFacts({ leader }) {
  const { servers, automatic, paused, next, settings, primary, maintenance = [] } = seen.failover;
  if (!servers.length) return null;
  const fact = (title, value, level, ...details) => h("div", {}, h("dt", {}, title),
    h("dd", {}, h("b", { class: level || null }, value), details.flat().filter(detail => detail).map(detail => h("small", {}, brief(detail)))));
  const trigger = settings && `after ${time(settings.detect_after)} without a response`
    + (settings.silent_host_after ? `, or ${time(settings.silent_host_after)} if the host is silent` : "")
    + (settings.refused_after && settings.refused_after < settings.detect_after ? `, or ${time(settings.refused_after)} after a crash` : "")
    + (settings.stuck_after ? `, or ${time(settings.stuck_after)} without a commit` : "");
  const { failover_seconds: wait, commit_delay_seconds: delay } = seen.failover;
  const change = primaryChanges().at(-1), whole = maintenanceOf(null);
  const scope = whole ? "Whole cluster" : maintenance.length > 2 ? plural(maintenance.length, "server") : maintenance.map(({ server }) => server).join(", ");
  return [
    !leader ? fact("Failover", "Not possible", "warn", "requires a leader")
      : automatic ? fact("Automatic failover", paused ? "Paused" : "On", paused && "warn", paused || trigger)
      : fact("Automatic failover", "Off", "", "an operator must start a failover"),
    next ? fact("Next primary", next, "", servers.find(({ name }) => name === next)?.choice,
      leader && wait && `about ${time(wait)} of write downtime after a crash`, delay && `flow control delays commits by ${time(delay)}`)
      : fact("Next primary", primary.server ? "None" : "–", primary.server && "warn", primary.server && "no server can take over now"),
    change ? fact("Last primary change", `${change.from} → ${change.to}`, "", joined(ago(change.time), CAUSES[change.cause]?.replace(/^it/, () => change.from) || change.cause))
      : fact("Last primary change", "None", "", "in the recorded history"),
    fact("Maintenance", scope || "None", scope && "warn", maintenance.slice(0, 2).map(({ server, seconds_left: left, reason }) =>
      joined(maintenance.length > 1 && (server ?? "cluster"), `${time(left)} left`, reason)))];
}

function renderTopology(status) {
  wires = [];
  const { upstream, members } = status, hasServers = seen.failover.servers.length > 0;
  const tier = (kind, title, cards) => h("div", { class: `tier ${kind}` }, h("h3", {}, title), h("ul", {}, cards));
  const mode = upstream.state === "running" && (upstream.semi_sync ? "semi-sync" : "no semi-sync");
  fill("topology", tier("sources", joined(hasServers ? "Primary" : "Upstream", mode), sourceCards(status)),
    tier("nodes", "Kingbus", members.map(member => nodeCard(member, status))), tier("replicas", "Replicas", replicaCards(status)));
  fill("facts", failoverFacts(status));
  renderWires();
}
