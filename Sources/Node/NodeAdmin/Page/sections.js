// What needs attention, and the tables and lists below the picture.

/** So many rows are shown until the reader asks for all. */
const MOST_ALERTS = 3, MOST_EVENTS = 8, MOST_ROWS = 10;

/** The causes of the API's alerts, the most urgent first, and what has no alert yet because it may pass in a moment. */
function findings({ alerts, triage, members, upstream, replicas }) {
  const names = [...members, ...seen.failover.servers].map(({ name }) => name);
  const text = message => names.some(name => message.startsWith(name)) ? message : sentence(message);
  const causes = triage?.causes ?? [];
  const found = causes.map(({ messages, hint, code }) => ({ messages: messages.map(text), hint, code, level: code ? "bad" : "warn" }));
  // Everything else that a replaced node knows is out of date.
  if (alerts.some(({ code }) => code === "cluster_replaced")) return found;
  const add = (message, hint) => found.push({ messages: [message], hint, code: "", level: "warn" });
  const isKnown = start => alerts.some(alert => alert.code.startsWith(start));
  for (const member of members) {
    const [level, text] = memberState(member);
    if (member.reachable && level === "bad") {
      add(`${member.name}: ${text}`, "If this persists, check the network, and that kingbus-node is running on that host.");
    } else if (member.reachable && member.disk_stalled_seconds >= SLOW_WRITE && !isKnown("disk_stalled")) {
      add(`${member.name}: ${text}`, "If this happens often, check the disk.");
    }
  }
  if (!upstream.host && !upstream.reason) {
    add("No upstream is set", "Specify the server to read from: kingbus-ctl upstream set mysql://user@host:3306");
  }
  const slow = replicas.filter(reader => lag(reader) >= FAR_BEHIND).sort((a, b) => lag(b) - lag(a));
  if (slow.length) {
    const others = slow.length > 1 ? `, and ${plural(slow.length - 1, "other")} too` : "";
    add(`The replica ${readerName(slow[0])} (server_id ${slow[0].server_id}, on ${slow[0].node}) is `
      + `${time(lag(slow[0]))} behind${others}`,
      "It receives transactions more slowly than the primary writes them. Check its load, its disk and the network.");
  }
  return found;
}

const COMMITS = { possible: "the application can commit", stopped: "the application cannot commit",
  unknown: "it is unknown whether the application can commit" };

/** The commands in a hint get the cluster's name, so that they can be copied. Those that read a file take none. */
const named = (hint, name) => name ? hint.replace(/kingbus-ctl (?!(?:init|apply|backup|recover)\b)(?=[a-z])/g, `$&-c ${name} `) : hint;

function alertList(found, { triage, cluster_name: name }) {
  const [shown, more] = shortened("alerts", found, MOST_ALERTS), { symptom, consequences = [] } = triage ?? {};
  const tag = code => code ? [" ", h("code", { class: "soft" }, code)] : null;
  const items = shown.map(({ messages, hint, code, level }) => h("li", { class: levelClass(level) },
    messages.slice(0, MOST_ALERTS).map(message => h("p", {}, brief(message), tag(code))),
    messages.length > MOST_ALERTS ? h("p", {}, `… and ${count(messages.length - MOST_ALERTS)} more`) : null,
    hint ? h("p", { class: "hint" }, brief(named(hint, name))) : null));
  const effects = symptom || consequences.length
    ? h("p", { class: "effects soft" }, "Consequences: ", symptom ? [brief(symptom.message), tag(symptom.code)] : null, consequences.map(tag)) : null;
  return items.length ? [h("ul", { "aria-label": "What needs attention" }, items), more, effects] : null;
}

/** A lag in time, and below it in transactions. */
const lagCell = (seconds, missing) => h("td", { class: "number" },
  h("span", { class: seconds >= LAGGING ? "warn" : null }, seconds == null ? "–" : time(seconds)),
  seconds !== 0 && missing ? h("small", {}, `${count(missing)} trx`) : null);

/** Whether a server has the primary's rows. Nodes of release 0.8.0 do not report that. */
function rowsLine(rows) {
  if (!rows || rows.state === "reference") return null;
  const [level, text] = {
    differs: ["bad", `rows differ in ${plural(rows.differing_tables, "table")}`],
    filtered: ["warn", "filtered, so rows may be missing"],
    not_compared: [null, "rows not compared"],
    unproven: [null, `${plural(rows.unproven_tables, "table")} unproven`],
    accepted: [null, `differences accepted in ${plural(rows.accepted_tables, "table")}`],
    equal: [null, `rows equal ${time(rows.age_seconds)} ago`],
  }[rows.state] ?? [];
  return h("small", { class: level }, joined(text, rows.percent != null && `comparing rows: ${rows.percent}%`));
}

/** The registered MySQL servers, and below each one what is wrong there, unless an alert says it already. */
function serverSection({ alerts }) {
  const { servers, primary, next, waits_for: waitsFor } = seen.failover;
  if (!servers.length) return null;
  const heads = [["Name"], ["Role", "wide"], ["Version", "spare"], ["Zone", "spare"], ["Priority", "number spare"], ["Applied lag", "number"]];
  const isKnown = (name, own) =>
    alerts.some(({ code, subject }) => subject === name && code === (own === "primary_read_only" ? "primary_closed" : own));
  const [shown, more] = shortened("servers", servers, MOST_ROWS);
  // A problem that several servers have stands below the first one.
  const sharers = new Map();
  const newsOf = ({ name, problems, problem_codes: codes }) => problems.filter((problem, index) => !isKnown(name, codes[index]))
    .map(problem => [problem, problem.split(/([\w-]+)/).map(word => word === name ? "\n" : word).join("")]);
  for (const server of servers) for (const [, key] of newsOf(server)) sharers.set(key, [...sharers.get(key) ?? [], server.name]);
  const rows = shown.map(server => {
    const { name, address, version, zone, priority, choice } = server, [level, state] = serverState(server);
    const isPrimary = name === primary.server, node = readerOf(server)?.node;
    const role = isPrimary ? "primary" : server.role !== "replica" ? "" : joined(node ? `replica via ${node}` : "replica", name === next && "next");
    const news = newsOf(server).flatMap(([problem, key]) => {
      const [first, ...others] = sharers.get(key);
      return first === name ? [problem + (others.length ? ` (also ${others.join(", ")})` : "")] : [];
    });
    return [
      h("tr", { class: news.length ? "open" : null },
        h("th", { scope: "row" }, name, h("small", {}, address)),
        h("td", {}, sentence(role), role && state ? " · " : null, h("span", { class: level }, role ? state : sentence(state)),
          choice ? h("small", {}, brief(choice)) : null, rowsLine(server.rows)),
        h("td", { class: "spare" }, version || "–"), h("td", { class: "spare" }, zone || "–"),
        h("td", { class: "number spare" }, count(priority)),
        isPrimary ? lagCell(null) : lagCell(lag(server), transactions(server.missing_gtid_set || ""))),
      news.length ? h("tr", {}, h("td", { colspan: isNarrow.matches ? 3 : heads.length, class: "warn" },
        news.map(problem => h("p", {}, sentence(brief(problem)))))) : null];
  });
  return [h("h2", {}, "MySQL servers"), table("MySQL servers", heads, rows), more,
    waitsFor && primary.server ? h("p", { class: "empty" }, `Waiting for ${brief(waitsFor)}`) : null];
}

/** The latest event comes first. */
function historySection() {
  const [shown, more] = shortened("history", [...seen.events].reverse(), MOST_EVENTS);
  const levels = { promoted: "major", closed: "major", held: "major bad", failed: "major warn" };
  const items = shown.map(event => {
    const { kind, message, by, seconds, hook_failure: failure } = event, date = new Date(event.time);
    const isRecent = seen.now - timeOf(event) < 86400;
    const day = isRecent ? ago(event.time) : date.toLocaleDateString("en", { day: "numeric", month: "short", year: "numeric" });
    const details = joined(kind === "promoted" && seconds != null && `${time(seconds)} after the primary change started`, by && `by ${by}`);
    return h("li", {}, h("time", { datetime: event.time, title: event.time }, clock(timeOf(event), true), h("small", {}, day)),
      h("div", {}, h("p", { class: levels[kind] }, brief(message)), details ? h("small", {}, details) : null,
        failure ? h("small", { class: "bad" }, `The hook failed: ${brief(failure)}`) : null));
  });
  return [h("h2", {}, "History"), items.length ? [h("ol", {}, items), more] : h("p", { class: "empty" }, "No events yet.")];
}

function renderReaders() {
  const all = otherReaders(), gone = all.filter(reader => reader.last_seen).length;
  const title = seen.failover.servers.length ? "Other replicas" : "Replicas";
  $("readers").hidden = !all.length;
  $("filter").hidden = all.length <= MOST_ROWS;
  const wanted = $("filter").hidden ? "" : $("filter").value.trim().toLowerCase();
  const found = all.filter(({ name, user, address, node, server_id: id, server_uuid: uuid }) =>
    [name, `${user}@${address}`, node].some(text => text?.toLowerCase().includes(wanted)) || wanted === `${id}` || wanted === uuid);
  const [shown, more] = shortened("readers", found, MOST_ROWS);
  const heads = [["Name", "wide"], ["State"], ["Node", "spare"], ["Connected for", "number spare"], ["Not sent yet", "number"]];
  const rows = shown.map(reader => {
    const [level, state] = readerState(reader), name = readerName(reader), login = `${reader.user}@${host(reader.address)}`;
    return h("tr", { class: reader.last_seen ? "soft" : null },
      h("th", { scope: "row" }, h("p", { title: name }, name), h("small", {}, joined(name !== login && login, `server_id ${reader.server_id}`))),
      h("td", { class: level }, sentence(state)), h("td", { class: "spare" }, reader.node),
      h("td", { class: "number spare" }, reader.since ? age(reader.since) : "–"), lagCell(lag(reader), reader.lag_transactions));
  });
  fill("readers-title", title, " ", h("small", {}, joined(`${count(all.length - gone)} connected`, gone && `${count(gone)} disconnected`)));
  fill("readers-list", rows.length ? [table(title, heads, rows), more] : h("p", { class: "empty" }, "No replica matches."));
}

function consumerSection() {
  if (!seen.consumers.length) return null;
  const [shown, more] = shortened("consumers", seen.consumers, MOST_ROWS);
  const rows = shown.map(({ name, state, connected, lag_transactions: unsent, behind_bytes: kept, hold_bytes: held }) => h("tr", {},
    h("th", { scope: "row" }, name, h("small", {}, connected ? "connected" : "not connected")),
    h("td", {}, state === "purged" ? h("span", { class: "bad" }, "required binlogs were purged")
      : [bytes(kept), bar(kept, held, "Limit used"), h("small", {}, `of at most ${bytes(held)}`)]),
    h("td", { class: "number" }, unsent == null ? "–" : `${count(unsent)} trx`)));
  return [h("h2", {}, "Consumers"), table("Consumers", [["User"], ["Retained"], ["Not sent yet", "number"]], rows), more];
}

/** The silent ones come first. */
function proxySection({ proxies }) {
  if (!proxies) return null;
  const [shown, more] = shortened("proxies", [...proxies].sort((a, b) => a.following - b.following), MOST_ROWS);
  const rows = shown.map(({ name, epoch, following, silent_seconds: silence }) => h("tr", {},
    h("th", { scope: "row" }, name),
    h("td", { class: following ? null : "bad" }, following ? "Following" : `No contact for ${time(silence)}`),
    h("td", { class: "number" }, count(epoch))));
  return [h("h2", {}, "Proxies"), table("Proxies", [["Name"], ["State"], ["Epoch", "number"]], rows), more];
}

function logSection({ regions, members, node, executed_gtid_set: executed, purged_gtid_set: purged, commit_index: index, term, generation }) {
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
        bar(size, retention.retain_bytes || size + free, retention.retain_bytes ? "Limit used" : "Disk used")]],
      ["Oldest data", start ? ago(start) : "unknown"],
      ["Retention", limits.some(limit => limit) ? `at most ${limits.filter(limit => limit).join(" and ")}` : "unlimited"]);
  }
  if (regions) {
    const { voting, standby, loss_seconds: loss } = regions;
    rows.push(["Regions", !voting ? "nodes of both regions vote"
      : joined(`${voting} votes`, `${standby} is the standby`, loss != null && `a loss of ${voting} would cost ${time(loss)}`)]);
  }
  rows.push(["Position", `entry ${count(index)}, term ${count(term)}${generation ? `, generation ${generation}` : ""}`],
    ["Executed", briefSet(executed)], ["Purged", briefSet(purged)]);
  const list = rows.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value)));
  return [h("h2", {}, "Cluster log"), h("dl", {}, list)];
}

function archiveSection({ archive }) {
  if (!archive) return null;
  const { state, url, segments, oldest_time: oldest, lag_seconds: behind, pending_bytes: pending, keys, nodes } = archive;
  const limits = [archive.retain_bytes && bytes(archive.retain_bytes), archive.retain_age && time(archive.retain_age)].filter(limit => limit);
  const reaching = nodes.filter(node => node.reaches_store).length;
  const level = { writing: null, comparing: null, unknown: "warn" }[state];
  const rows = [
    ["State", h("span", { class: level === undefined ? "bad" : level }, sentence(state))],
    ["Store", [url.split("?")[0], h("small", {}, joined(keys > 0 && "encrypted", `reachable from ${reaching} of ${plural(nodes.length, "node")}`))]],
    ["Size", `${bytes(archive.bytes)} in ${plural(segments, "file")}`],
    ["Oldest data", oldest ? ago(oldest) : "unknown"],
    ["Lag", behind == null ? "unknown" : joined(time(behind), pending && bytes(pending))],
    ["Retention", limits.length ? `at most ${limits.join(" and ")}` : "unlimited"]];
  return [h("h2", {}, "Archive"), h("dl", {}, rows.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))))];
}

function drillSection({ drill }) {
  if (!drill) return null;
  const { state, summary, passed, every_seconds: every } = drill;
  const level = { recoverable: null, untried: "soft", unknown: "warn" }[state];
  const rows = [["State", h("span", { class: level === undefined ? "bad" : level }, sentence(brief(summary)))]];
  for (const other of (drill.selections ?? []).slice(1, MOST_ROWS)) rows.push(["Also", brief(other.summary)]);
  if (passed) rows.push(["Verified backup", passed.backup]);
  if (every) rows.push(["Restore drill", `every ${time(every)}`]);
  return [h("h2", {}, "Backup"), h("dl", {}, rows.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))))];
}

function refusedSection({ refused }) {
  if (!refused.length) return null;
  const [shown, more] = shortened("refused", refused, MOST_ROWS), title = "Refused in the last hour";
  const rows = shown.map(({ user, host, address, node, last, count, reason }) => h("tr", {},
    h("th", { scope: "row" }, `${user || "unknown"}@${host || address}`, h("small", {}, `on ${node}`)),
    h("td", {}, ago(last), h("small", {}, plural(count, "time"))), h("td", {}, brief(reason))));
  return [h("h2", {}, title), table(title, [["Client"], ["Last attempt"], ["Reason", "text"]], rows), more];
}
