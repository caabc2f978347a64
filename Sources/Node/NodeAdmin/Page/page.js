// Draws the page after each answer, and while there is none.

/** Without an answer for this long, everything on the page counts as old. */
const STALE_AFTER = 1.8 * SECOND;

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
    fill("headline", needsToken ? `${name} needs a token` : `${name} is unavailable`);
    const reason = [failure.message, failure.hint].filter(text => text).join(". ");
    return fill("detail", !needsToken ? sentence(reason) : token ? "Invalid token for this node." : "");
  }
  mark("bad", `No response · Kingbus · ${name}`);
  fill("headline", `${name} is not responding`);
  if (!status) return fill("detail", "This page retries every second.");
  const others = status.members.filter(member => member.admin && member.name !== status.node);
  fill("detail", `The last response was ${time(Math.round(silence / SECOND))} ago, at ${clock(seen.now, true)}. `,
    others.length ? ["Try ", others.map((member, place) => [place ? " or " : "", page(member)]), "."] : null);
}

function render() {
  const { status } = seen;
  if (isStale()) return renderFailure(performance.now() - seen.at);
  if (!status) return;
  $("login").hidden = true;
  const { members, leader, node, version, cluster_name: name } = status;
  const found = findings(status);
  const { primary, servers } = seen.failover, isInMaintenance = maintenanceOf(null);
  const level = !found.length ? isInMaintenance ? "warn" : "good" : found.some(finding => finding.level === "bad") ? "bad" : "warn";
  const answering = members.filter(member => memberState(member)[0] !== "bad").length;
  mark(level, `${found.length ? `(${found.length}) ` : ""}${name ? `${name} · ` : ""}Kingbus · ${node}`);
  fill("node", `${name ? `${name}: ` : ""}${node}, ${version}`);
  const isChanging = servers.length > 0 && primary.step !== "open";
  const attention = found.length ? `${plural(found.length, "problem needs", "problems need")} attention`
    : isInMaintenance ? "The cluster is in maintenance" : "All is well";
  const isReplaced = found.some(({ code }) => code === "cluster_replaced");
  const state = isReplaced ? "A recovery has replaced this cluster" : !leader && found.some(({ code }) => code === "no_leader") ? "There is no leader"
    : isChanging ? "A primary change is in progress" : attention;
  fill("headline", joined(state, COMMITS[status.triage?.commits]));
  fill("detail", joined(!isReplaced && primary.server && `${primary.server} is the primary`, leader ? `${leader} is the leader` : "no leader",
    `${answering} of ${plural(members.length, "node")} reachable`));
  Object.assign($("content"), { hidden: false, className: "" });
  fill("alerts", alertList(found, status));
  renderTopology(status);
  renderCharts(status);
  fill("servers", serverSection(status));
  fill("history", historySection());
  fill("log", logSection(status));
  fill("archive", archiveSection(status));
  fill("drill", drillSection(status));
  fill("consumers", consumerSection());
  fill("proxies", proxySection(status));
  renderReaders();
  fill("refused", refusedSection(status));
}

/** The API does not answer, or its answer is late. */
const isStale = () => seen.failure || (seen.status && performance.now() - seen.at > STALE_AFTER);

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

$("login").addEventListener("submit", event => {
  event.preventDefault();
  token = $("token").value.trim();
  $("token").value = "";
  try { sessionStorage.setItem("token", token); } catch { /* It is kept until the page is left. */ }
  wake();
});
document.addEventListener("visibilitychange", () => { if (!document.hidden && seen.failure?.status !== 401) wake(); });
$("content").addEventListener("click", ({ target }) => {
  const { list, span } = target.dataset;
  if (list && !expanded.delete(list)) expanded.add(list);
  if (span) viewed.span = SPANS[span];
  if (list || span) render();
});
for (const type of ["pointermove", "pointerleave"]) {
  $("figures").addEventListener(type, ({ target, clientX }) => {
    const box = target.closest(".chart")?.querySelector(".plot").getBoundingClientRect();
    viewed.pointer = box ? Math.max(0, (clientX - box.left) / box.width) : null;
    renderCharts(seen.status);
  });
}
$("filter").addEventListener("input", renderReaders);
isNarrow.addEventListener("change", render);
new ResizeObserver(renderWires).observe($("topology"));
setInterval(() => { if (isStale()) render(); }, SECOND / 2);
follow();
followSlowly();
