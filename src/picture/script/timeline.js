// The drawings over time: how the values spread, and a row for each node. Both have the same time axis.

const GUTTER = 44;
const MOST_ROWS = 60;
const MOST_DRAWN_MESSAGES = 600;

// Maps times to pixels and back.
function axisOf({ from, until, film }, width) {
  const room = width - GUTTER - 8, length = until - from;
  const scale = film ?? { position: (at) => (at - from) / length, at: (position) => from + position * length };
  return { x: (at) => GUTTER + scale.position(at) * room, at: (x) => scale.at((x - GUTTER) / room), right: width - 8 };
}

// Draws lines at round times. On a stretched axis, each is as round as the scale near it allows.
function paintTicks({ canvas, run, axis: { at, x, right } }) {
  const second = 1e9 / run.unit;
  for (let left = GUTTER, last = -Infinity; left <= right; left += 20) {
    const start = Math.min(left - 10, right - 100), least = Math.max(at(start + 100) - at(start), 1) / second;
    const power = 10 ** Math.floor(Math.log10(least));
    const step = [1, 2, 5, 10].find((digit) => digit * power >= least * 0.999) * power, tick = Math.ceil(at(left) / second / step - 1e-9) * step;
    const position = x(tick * second);
    if (position > right + 1 || position - last < 70) continue;
    last = position;
    canvas.box(position, 0, 1, canvas.height - 16, colours.line);
    const text = tick > 0 && tick < 0.5 ? `${+(tick * 1000).toFixed(4)} ms` : `${+tick.toFixed(4)} s`;
    canvas.text(text, position, canvas.height - 4, colours.quiet, { align: position > right - 26 ? "right" : "center" });
  }
}

// Draws each fault as a band. Names that would overlap go to a second line, or are left out.
function paintFaults({ canvas, run, view, axis }, hasNames) {
  const ends = [0, 0];
  for (const fault of run.faults) {
    if (fault.until < view.from || fault.from > view.until) continue;
    const left = Math.max(axis.x(fault.from), GUTTER), length = Math.max(Math.min(axis.x(fault.until), axis.right) - left, 2);
    const colour = fault.cuts ? colours.cut : colours.down, text = shortened(fault.words, 40), row = ends.findIndex((end) => end < left);
    canvas.box(left, 0, length, canvas.height - 16, colour, 0.13);
    canvas.box(left, 0, length, 3, colour);
    if (!hasNames || row < 0) continue;
    const [x, align] = left > axis.right - 200 ? [axis.right, "right"] : [left + 4, "left"];
    ends[row] = left + 12 + canvas.text(text, x, 15 + 13 * row, colour, { font: "600 11px", align });
  }
}

// Draws a line for each value, which rises from 0 to 100 % as nodes get the value.
function paintCurves(canvas, run, view) {
  const axis = axisOf(view, canvas.width), drawing = { canvas, run, view, axis }, { height } = canvas, all = run.present.length;
  const y = (count) => height - 18 - (height - 52) * count / all;
  paintFaults(drawing, true);
  paintTicks(drawing);
  for (const share of [0, 0.5, 1]) {
    canvas.text(`${100 * share} %`, GUTTER - 6, y(share * all) + 4, colours.quiet, { align: "right" });
    canvas.box(GUTTER, y(share * all), axis.right - GUTTER, 1, colours.line);
  }
  // Returns the points of a line that keeps each count until the next time.
  const steps = (changes) => changes.flatMap(([at, count], index) => [changes[index - 1]?.[1] ?? 0, count].map((count) => [axis.x(at), y(count)]));
  // Returns the line of a value. If thousands of nodes have it, the line has as many points as others, and no steps.
  const trace = ({ at, count, isLost }) => {
    const stride = Math.ceil(at.length / 100), changes = [];
    for (let index = 0; index < at.length; index += stride) changes.push([at[index], count[index]]);
    changes.push([isLost ? run.end : at.at(-1), count.at(-1)]);
    return stride === 1 ? steps(changes) : changes.map(([at, count]) => [axis.x(at), y(count)]);
  };
  const isShown = (it) => it.at.length > 0 && it.first <= view.until && (it.isLost || it.last >= view.from);
  const shown = run.spreads.filter(isShown), selected = run.spreads[view.value];
  const alpha = Math.min(Math.max(50 / shown.length, 0.14), 1) * (selected ? 0.45 : 1);
  canvas.between(GUTTER, axis.right, () => {
    canvas.area([[GUTTER, y(0)], ...steps(staleCounts(run)), [axis.right, y(0)]], colours.lost, 0.28);
    for (const spread of shown) canvas.lines([trace(spread)], spread.isLost ? colours.cut : colours.told, { width: 1.2, alpha });
    if (run.why.length > 0) canvas.lines([run.why.map(([at, share]) => [axis.x(at), y(share * all)])], colours.info, { width: 2 });
    if (!selected || selected.at.length === 0) return;
    canvas.lines([trace(selected)], colours.paper, { width: 6 });
    canvas.lines([trace(selected)], selected.isLost ? colours.cut : colours.told, { width: 3 });
    const old = before?.run.unit === run.unit ? before.run.spreads[before.run.labels.indexOf(run.labels[view.value])] : null;
    if (old?.at.length > 0) canvas.lines([trace(old)], colours.ink, { width: 1.5, dash: [4, 3] });
  });
}

// Returns when the number of nodes that lack old values changes: [time, count].
function staleCounts({ periods: { at, until, kind } }) {
  const stale = Array.from(at.keys()).filter((index) => kind[index] === STALE), ends = [[at, 1], [until, -1]];
  const changes = ends.flatMap(([times, more]) => stale.map((index) => [times[index], more])).sort(([one], [other]) => one - other);
  let count = 0;
  return changes.map(([time, more]) => [time, count += more]);
}

// Returns the nodes in the order of their rows.
function orderOf(run, { order, value }) {
  if (order === "arrival" && value !== null) {
    const arrivals = new Map(Array.from(run.newsOf(value)).reverse().map((index) => [run.news.node[index], run.news.at[index]]));
    return [...run.present].sort((one, other) => (arrivals.get(one) ?? run.end) - (arrivals.get(other) ?? run.end) || one - other);
  }
  if (order !== "topology") return order === "fault" ? run.order ?? run.present : run.present;
  const sorted = new Set(), visit = (node) => {
    if (sorted.has(node)) return;
    sorted.add(node);
    run.links.filter((link) => link.includes(node)).flat().forEach(visit);
  };
  run.present.forEach(visit);
  return [...sorted];
}

// Draws a row for each node, or for several if they are many. Returns what a reader can select there.
function paintRows(canvas, run, view) {
  const nodes = orderOf(run, view), count = Math.min(nodes.length, MOST_ROWS), top = run.shows === "values" ? 4 : 32, perRow = nodes.length / count;
  const rows = new Float32Array(run.nodes), axis = axisOf(view, canvas.width), pitch = (canvas.height - 18 - top) / count;
  nodes.forEach((node, index) => { rows[node] = Math.floor(index / perRow); });
  const drawing = { canvas, run, view, axis, pitch, perRow, marks: [], y: (node) => top + (rows[node] + 0.5) * pitch };
  paintFaults(drawing, run.shows !== "values");
  paintTicks(drawing);
  canvas.between(GUTTER, axis.right, () => {
    paintPeriods(drawing);
    for (let row = 0; row < count && pitch >= 6; row++) canvas.box(GUTTER, top + (row + 0.5) * pitch, canvas.width, 1, colours.line);
    if (perRow === 1) paintFlights(drawing);
    paintOperations(drawing);
    if (view.value !== null) paintArrivals(drawing);
    if (perRow === 1) paintEvents(drawing);
  });
  for (let row = 0; row < count; row += Math.ceil(13 / pitch)) {
    const node = nodes[Math.ceil(row * perRow)];
    canvas.text(`n${node}`, GUTTER - 6, top + (row + 0.5) * pitch + 4, node === view.node ? colours.ink : colours.quiet, { align: "right" });
  }
  return { marks: drawing.marks, nodeAt: (y) => nodes[Math.ceil(Math.floor((y - top) / pitch) * perRow)] };
}

// Draws when something was wrong with a node. While others doubt it, a thin bar below shows whether it was really down.
function paintPeriods({ canvas, run, view, axis, y, pitch, perRow }) {
  const { at, until, node, kind, count } = run.periods, looks = [["lost", 0.4], ["down", 0.7], ["down", 0.4], ["lost", 0.5], ["cut", 0.9], ["down", 0.4]];
  for (let index = 0; index < at.length; index++) {
    if (until[index] < view.from || at[index] > view.until) continue;
    const [colour, strength] = looks[kind[index]], isThin = run.shows === "members" && kind[index] <= PAUSED;
    const left = axis.x(Math.max(at[index], view.from));
    const alpha = strength * (kind[index] < SUSPECTED || kind[index] === SYNCING ? 1 : 0.3 + 0.7 * count[index] / run.present.length) / perRow ** 0.8;
    const size = Math.max(pitch - 1, 1) * (isThin ? 0.3 : 1), length = Math.max(axis.x(Math.min(until[index], view.until)) - left, 1);
    canvas.box(left, y(node[index]) + pitch / 2 - 0.5 - size, length, size, colours[colour], alpha);
  }
}

// Draws messages from the row of their sender to that of their receiver, if they are few enough to tell them apart.
function paintFlights({ canvas, run, view, axis, y, marks }) {
  const { count, src, dst, sent, at, fate, kind, longest } = run.messages, shown = [];
  for (let message = lowest(at, view.from); message < count && at[message] <= view.until + longest; message++) {
    const isOfNode = [null, src[message], dst[message]].includes(view.node), isOfKind = [null, kind[message]].includes(view.kind);
    if (sent[message] <= view.until && isOfNode && isOfKind && shown.push(message) > MOST_DRAWN_MESSAGES) return;
  }
  for (const message of shown) {
    const from = [axis.x(sent[message]), y(src[message])], to = [axis.x(at[message]), y(dst[message])], hasArrived = fate[message] === ARRIVED;
    const isSelected = message === view.message, matters = isImportant(run, message), end = hasArrived ? to : partOf(from, to, 0.4);
    const colour = isSelected ? colours.ink : !hasArrived ? fateColour(fate[message]) : matters ? colours.told : colours.quiet;
    canvas.lines([[from, end]], colour, { width: isSelected ? 3 : 1, alpha: isSelected ? 1 : matters ? 0.75 : 0.3 });
    if (!hasArrived) canvas.end(end, 3, colour, wasLost(fate[message]));
    marks.push({ message, from, to: end });
  }
}

// Draws requests as bars until their answers. A cross marks a failure, and a question mark an unknown outcome.
function paintOperations({ canvas, run, view, axis, y, pitch, marks }) {
  const { operations } = run, isMain = run.shows === "requests", size = Math.min(Math.max(pitch * 0.42, 2), 14);
  const isBusy = lowest(operations.at, view.until) - lowest(operations.at, view.from) > 200;
  for (let operation = 0; operation < operations.count; operation++) {
    const outcome = operations.outcome[operation], from = operations.at[operation], isStale = operations.lacks[operation] > 0;
    const until = outcome === OPEN ? run.end : from + operations.took[operation];
    if (until < view.from || from > view.until || !isMain && (outcome === OK && (!isStale || isBusy) || pitch < 6)) continue;
    const left = axis.x(from), length = isMain ? Math.max(axis.x(until) - left, 3) : 0, middle = y(operations.node[operation]);
    const ended = isStale ? colours.lost : [colours.info, colours.repair, colours.cut, colours.info][outcome];
    const colour = operation === view.operation ? colours.ink : ended;
    marks.push({ operation, from: [left, middle], to: [left + length, middle] });
    if (!isMain) canvas.disc([left, middle], 2.5, colour);
    else canvas.box(left, middle - size / 2, length, size, colour, 0.75);
    const sign = outcome === FAIL ? "✕" : "?";
    if (isMain && outcome !== OK) canvas.text(sign, left + length, middle - size / 2 - 2, colour, { align: "center", font: "bold 12px" });
  }
}

// Draws when each node got the selected value.
function paintArrivals({ canvas, run: { news, newsOf }, view, axis, y, pitch }) {
  for (const index of newsOf(view.value)) {
    const colour = news.how[index] === REPAIR ? colours.repair : colours.told, size = Math.min(Math.max(pitch / 3, 1.5), 5);
    if (news.how[index] <= REPAIR) canvas.disc([axis.x(news.at[index]), y(news.node[index])], size, colour);
  }
}

// Draws the events that nodes report as crosses, with their texts if there is room.
function paintEvents({ canvas, run: { events }, view, axis, y, pitch }) {
  const first = lowest(events.at, view.from), last = lowest(events.at, view.until + 1), ends = new Map();
  for (let event = first; event < last; event++) {
    const x = axis.x(events.at[event]), row = y(events.node[event]);
    canvas.disc([x, row], 2.5, colours.ink);
    if (pitch < 14 || last - first > 200 || x < (ends.get(row) ?? 0)) continue;
    ends.set(row, x + 12 + canvas.text(events.text(event), x + 6, row + 4, colours.ink));
  }
}
