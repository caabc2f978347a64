// The charts of the last hour.

/** The times that the charts can show, in seconds, and the distance of the marks on their axis. */
const SPANS = [{ length: 300, mark: 120, name: "5 min" }, { length: 900, mark: 300, name: "15 min" }, { length: 3600, mark: 1200, name: "1 hour" }];
/** A line has at most this many points. Each stands for several samples. */
const POINTS = 150;

/** The span that the reader has chosen, and the share of the charts' width that the pointer is at. */
const viewed = { span: null, pointer: null };

/** Without a choice, the shortest span that has all samples. */
const shownSpan = () => viewed.span || SPANS.find(({ length }) => length >= seen.now - seen.samples[0]?.time) || SPANS.at(seen.samples.length ? -1 : 0);

/** The value of a field in the last ten seconds; null if there is none. */
const latest = field => seen.samples.slice(-10).findLast(sample => sample[field] != null && sample.time > seen.now - 10)?.[field] ?? null;

/**
 * The points of a line. Their times are multiples of `step`, so that the line does not change its shape while it moves.
 * @param isPeak whether a point is the highest of its samples instead of their mean, so that a short lag stays visible
 */
function points(field, start, step, isPeak) {
  const found = [];
  for (const sample of seen.samples) {
    const value = sample[field], at = sample.time - sample.time % step;
    if (value == null || at < start) continue;
    if (found.at(-1)?.at !== at) found.push({ at, sum: 0, number: 0, highest: sample });
    const point = found.at(-1);
    point.sum += value;
    point.number += 1;
    if (value > point.highest[field]) point.highest = sample;
    point.value = isPeak ? point.highest[field] : point.sum / point.number;
  }
  return found;
}

/** The end of a scale that has room for a value. It is a round number, and so is its half. */
function roundUp(value, isTime) {
  const unit = isTime && [86400, 3600, 60].find(length => value > 2 * length) || 1;
  const power = 10 ** Math.floor(Math.log10(value / unit));
  return [1, 2, 4, 6, 10].map(factor => factor * power * unit).find(end => end >= value * 0.9999);
}

/**
 * A value, and its line over time. Where the pointer is, all charts show the values of that time.
 * @param least the end of the scale, unless a value is higher, so that noise does not look like a mountain
 * @param describe for a sample, the words below the value while the pointer is on it
 */
function chart({ title, field, now, level, detail, text, least, isPeak, describe }) {
  const { length, mark } = shownSpan(), start = seen.now - length, step = length / POINTS;
  const line = points(field, start, step, isPeak);
  if (isPeak) for (const point of line) point.value = lag({ lag_seconds: point.value });
  const highest = Math.max(0, ...line.map(({ value }) => value)), end = roundUp(Math.max(least, highest), text === time);
  const x = at => `${((at - start) / length * 100).toFixed(2)}`, y = value => `${(100 - value / end * 100).toFixed(1)}`;

  const runs = [];
  line.forEach(({ at, value }, place) => {
    if (!place || at - line[place - 1].at > Math.max(4, step)) runs.push([]);
    runs.at(-1).push(`${x(at)} ${y(value)}`);
  });
  const marks = [];
  for (let at = Math.ceil(start / mark) * mark; at <= seen.now; at += mark) marks.push(at);
  const upright = (at, kind) => svg("line", { class: kind, x1: `${x(at)}%`, x2: `${x(at)}%`, y1: 0, y2: "100%" });

  const pointedAt = viewed.pointer == null ? null : start + viewed.pointer * length;
  const pointed = pointedAt == null ? null : line.findLast(({ at }) => at <= pointedAt && pointedAt - at <= Math.max(4, step));
  const value = pointedAt == null ? now : pointed ? text(pointed.value) : "–";
  const words = pointedAt == null ? detail : joined(`at ${clock(pointed?.at ?? pointedAt, true)}`, pointed?.value && describe?.(pointed.highest));

  return h("figure", {}, h("figcaption", { class: "soft" }, title),
    h("b", { class: pointedAt == null ? level : null }, value), h("small", { title: words }, words),
    h("div", { class: "chart" },
      h("div", { class: "scale", "aria-hidden": true }, [end, end / 2, 0].map(part => h("span", {}, part ? text(part) : "0"))),
      svg("svg", { class: "plot", role: "img", "aria-label": `${title}: ${line.length ? `at most ${text(highest)}` : "no data yet"}` },
        svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
          svg("path", { class: "area", d: runs.map(run => `M${run[0].split(" ")[0]} 100L${run.join("L")}V100Z`).join("") }),
          svg("path", { class: "grid", d: "M0 0H100M0 50H100M0 100H100" }),
          svg("path", { class: "line", d: runs.map(run => `M${run[0]}h0L${run.join("L")}`).join("") })),
        primaryChanges().map(timeOf).filter(at => at >= start && at <= seen.now).map(at => upright(at, "change")),
        marks.filter(at => x(at) > 4 && x(at) < 94).map(at => svg("text", { x: `${x(at)}%`, y: "100%", dy: 16 }, clock(at))),
        pointedAt == null ? null : upright(pointed?.at ?? pointedAt, "pointer"),
        pointed ? svg("circle", { cx: `${x(pointed.at)}%`, cy: `${y(pointed.value)}%`, r: 3 }) : null)));
}

function renderCharts({ upstream, executed_gtid_set: executed, leader, node }) {
  const isRunning = upstream.state === "running", isLeader = leader === node;
  const shown = (value, text) => value == null ? "–" : text(value);
  const perSecond = value => value >= 1000 ? `${count(value / 1000)}k/s` : `${count(value)}/s`;
  const duration = isLeader ? "commit_seconds" : "sync_seconds";
  const slowest = lag({ lag_seconds: latest("replica_lag_seconds") });
  $("legend").hidden = !primaryChanges().some(change => timeOf(change) >= seen.now - shownSpan().length);
  fill("spans", SPANS.map((span, place) => h("button", { "data-span": place, "aria-pressed": span === shownSpan() }, span.name)));
  fill("figures",
    chart({ title: "Transactions", field: "transactions_per_second", text: perSecond, least: 10,
      now: shown(latest("transactions_per_second"), perSecond), detail: `${count(transactions(executed))} so far` }),
    chart({ title: isLeader ? "Commit latency" : "Disk write latency", field: duration, text: time, least: 0.004,
      now: shown(latest(duration), time), detail: isLeader ? "until stored on a quorum" : `on ${node}` }),
    chart({ title: "Upstream lag", field: "upstream_lag_seconds", text: time, least: 4, isPeak: true,
      now: isRunning ? time(lag(upstream) || 0) : upstream.state, level: !isRunning || lag(upstream) >= LAGGING ? "warn" : null,
      detail: upstreamAddress(upstream) || upstream.reason || "no upstream is set" }),
    chart({ title: "Slowest replica", field: "replica_lag_seconds", text: time, least: 4, isPeak: true,
      now: shown(slowest, time), level: slowest >= LAGGING ? "warn" : null, describe: sample => sample.slowest_replica,
      detail: slowest == null ? "lag unknown" : slowest ? seen.samples.at(-1).slowest_replica || "" : "no replica lags" }));
}
