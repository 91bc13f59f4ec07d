// The drawings over time: how the values spread, and a row for each node. Both have the same time axis.

const gutter = () => (run.names ? Math.max(44, 12 + 7 * longestName()) : 44);
const MAX_ROWS = 60;
const MAX_DRAWN_MESSAGES = 600;
// The colour and the opacity for each kind of period.
const PERIOD_STYLES = [["lost", 0.4], ["down", 0.7], ["down", 0.4], ["lost", 0.5], ["cut", 0.9], ["down", 0.4]];

const isVisible = (from, until) => from <= view.until && until >= view.from;

// Maps times to pixels and back.
function timeAxis() {
  const { from, until, value, isStretched } = view, right = byId("time").clientWidth - (run.failure ? 20 : 8), room = right - gutter();
  const linear = { position: (at) => (at - from) / (until - from), at: (position) => from + position * (until - from) };
  const scale = isStretched ? stretchedScale(run, from, until, value) : linear;
  return { x: (at) => gutter() + scale.position(at) * room, at: (x) => scale.at((x - gutter()) / room), right };
}

// Draws lines at round times. On a stretched axis, each is as round as the scale near it allows.
function paintTicks(canvas, { at, x, right }) {
  const second = 1e9 / run.unit;
  for (let left = gutter(), last = -Infinity; left <= right; left += 20) {
    const start = Math.min(left - 10, right - 100), minStep = Math.max(at(start + 100) - at(start), 1) / second;
    const step = [1, 2, 5, 10].map((digit) => digit * 10 ** Math.floor(Math.log10(minStep))).find((step) => step >= minStep * 0.999);
    const tick = Math.ceil(at(left) / second / step - 1e-9) * step, position = x(tick * second);
    if (position > right + 1 || position - last < 70) continue;
    last = position;
    canvas.box(position, 0, 1, canvas.height - 16, colours.line);
    const text = tick > 0 && tick < 0.5 ? `${+(tick * 1000).toFixed(4)} ms` : `${+tick.toFixed(4)} s`;
    canvas.text(text, position, canvas.height - 4, colours.quiet, { align: position > right - 26 ? "right" : "center" });
  }
}

// Draws each fault as a band. Names that would overlap go to a second line, or are left out.
function paintFaults(canvas, axis, hasNames) {
  const lineEnds = [0, 0];
  for (const fault of run.faults.filter((fault) => isVisible(fault.from, fault.until))) {
    const left = Math.max(axis.x(fault.from), gutter()), length = Math.max(Math.min(axis.x(fault.until), axis.right) - left, 2);
    const colour = fault.groups ? colours.cut : colours.down, line = lineEnds.findIndex((end) => end < left);
    canvas.box(left, 0, length, canvas.height - 16, colour, 0.13);
    canvas.box(left, 0, length, 3, colour);
    if (!hasNames || line < 0) continue;
    const [x, align] = left > axis.right - 200 ? [axis.right, "right"] : [left + 4, "left"];
    lineEnds[line] = left + 12 + canvas.text(shortened(fault.text, 40), x, 15 + 13 * line, colour, { font: "600 11px", align });
  }
}

// Draws a line for each value, which rises from 0 to 100 % as nodes get the value.
function paintCurves(canvas, axis) {
  const all = run.present.length, y = (count) => canvas.height - 18 - (canvas.height - 52) * count / all;
  paintFaults(canvas, axis, true);
  paintTicks(canvas, axis);
  for (const share of [0, 0.5, 1]) {
    canvas.text(`${100 * share} %`, gutter() - 6, y(share * all) + 4, colours.quiet, { align: "right" });
    canvas.box(gutter(), y(share * all), axis.right - gutter(), 1, colours.line);
  }
  // Returns the points of a line that keeps each count until the next time.
  const steps = ({ at, count }) =>
    Array.from(at, (time, index) => [[axis.x(time), y(count[index - 1] ?? 0)], [axis.x(time), y(count[index])]]).flat();
  const endOf = ({ at, isLost }) => (isLost ? run.end : at.at(-1)), isShown = (spread) => spread && isVisible(spread.at[0], endOf(spread));
  // Draws the line of a value. If thousands of nodes have it, the line has as many points as others, and no steps.
  const paintSpread = (spread, style, colour = spread.isLost ? colours.cut : colours.told) => {
    const { at, count } = spread, stride = Math.ceil(at.length / 100);
    const points = stride === 1 ? steps(spread) : at.flatMap((time, index) => (index % stride === 0 ? [[axis.x(time), y(count[index])]] : []));
    canvas.lines([[...points, [axis.x(endOf(spread)), y(count.at(-1))]]], colour, style);
  };
  const shown = run.spreads.filter(isShown), selected = run.spreads[view.value];
  const alpha = clamp(50 / shown.length, 0.14, 1) * (selected ? 0.45 : 1);
  canvas.clip(gutter(), axis.right);
  canvas.pen(colours.lost, { alpha: 0.28 }).fill(pathOf([[[gutter(), y(0)], ...steps(run.stale), [axis.right, y(0)]]]));
  for (const spread of shown) paintSpread(spread, { width: 1.2, alpha });
  canvas.lines([run.why.map(([at, share]) => [axis.x(at), y(share * all)])], colours.info, { width: 2 });
  if (isShown(selected)) paintSpread(selected, { width: 6 }, colours.paper);
  if (isShown(selected)) paintSpread(selected, { width: 3 });
  const old = before?.run.unit === run.unit ? before.run.spreads[sameValueIn(before.run)] : null;
  if (isShown(old)) paintSpread(old, { width: 1.5, dash: [4, 3] }, colours.ink);
}

// Draws a row for each node, or for several if they are many. Returns what a reader can select there.
function paintRows(canvas, axis) {
  const arrivals = run.arrivalsOf(view.value), receivers = arrivals.map((update) => run.updates.node[update]);
  const nodes = view.order === "arrival" ? [...new Set([...receivers, ...run.present])] : run.orders[view.order];
  const count = Math.min(nodes.length, MAX_ROWS), perRow = nodes.length / count, top = run.shows === "values" ? 4 : 32;
  const pitch = (canvas.height - 18 - top) / count, rowY = (row) => top + (row + 0.5) * pitch, y = [];
  nodes.forEach((node, index) => { y[node] = rowY(Math.floor(index / perRow)); });
  const drawing = { canvas, axis, pitch, perRow, y, marks: [] };
  paintFaults(canvas, axis, run.shows !== "values");
  paintTicks(canvas, axis);
  for (let row = 0; row < count; row += Math.ceil(13 / pitch)) {
    const node = nodes[Math.ceil(row * perRow)];
    canvas.text(nodeName(node), gutter() - 6, rowY(row) + 4, node === view.node ? colours.ink : colours.quiet, { align: "right" });
  }
  canvas.clip(gutter(), axis.right);
  paintPeriods(drawing);
  for (let row = 0; row < count && pitch >= 6; row++) canvas.box(gutter(), rowY(row), canvas.width, 1, colours.line);
  if (perRow === 1) paintFlights(drawing);
  paintOperations(drawing);
  for (const update of arrivals) paintArrival(drawing, update);
  if (perRow === 1) paintEvents(drawing);
  if (run.failure && isVisible(run.failure.at, run.failure.at)) paintFailureTime(drawing, run.failure);
  return { marks: drawing.marks, nodeAt: (y) => nodes[Math.ceil(Math.floor((y - top) / pitch) * perRow)] };
}

// Draws a line at the time of the failure, and marks the row of its node.
function paintFailureTime({ canvas, axis, y, marks }, { at, node, operation }) {
  const point = [axis.x(at), y[node] ?? canvas.height / 2];
  canvas.lines([[[point[0], 0], [point[0], canvas.height - 16]]], colours.cut, { width: 2, dash: [5, 3] });
  canvas.unclip();
  canvas.failureMark(point, 8, colours.cut);
  if (operation !== null) marks.unshift({ selection: { operation }, from: point, to: point });
}

// Draws when something was wrong with a node. While others doubt it, a thin bar below shows whether it was really down.
function paintPeriods({ canvas, axis, y, pitch, perRow }) {
  const { at, length, node, kind, count } = run.periods;
  at.forEach((from, period) => {
    if (!isVisible(from, from + length[period]) || kind[period] === REMOVED_BY_MISTAKE) return;
    const [left, right] = [from, from + length[period]].map((time) => axis.x(clamp(time, view.from, view.until)));
    const [colour, strength] = PERIOD_STYLES[kind[period]], isDoubt = kind[period] === SUSPECTED || kind[period] === REMOVED;
    const alpha = strength * (isDoubt ? 0.3 + 0.7 * count[period] / run.present.length : 1) / perRow ** 0.8;
    const size = Math.max(pitch - 1, 1) * (run.shows === "members" && kind[period] <= PAUSED ? 0.3 : 1);
    // A short doubt would be invisible if it were pale.
    const width = Math.max(right - left, isDoubt ? 2 : 1), opacity = isDoubt && width < 4 ? 1 : alpha;
    canvas.box(left, y[node[period]] + pitch / 2 - 0.5 - size, width, size, colours[colour], opacity);
  });
}

// Draws messages from the row of their sender to that of their receiver, if they are few enough to tell them apart.
function paintFlights({ canvas, axis, y, marks }) {
  const { src, dst, sent, at, delivery, kind } = run.messages, shown = [];
  for (let message = lowerBound(at, view.from); at[message] <= view.until + run.maxLatency; message++) {
    const isOfNode = [null, src[message], dst[message]].includes(view.node), isOfKind = [null, kind[message]].includes(view.kind);
    if (sent[message] <= view.until && isOfNode && isOfKind && shown.push(message) > MAX_DRAWN_MESSAGES) return;
  }
  for (const message of shown) {
    const from = [axis.x(sent[message]), y[src[message]]], to = [axis.x(at[message]), y[dst[message]]];
    const hasArrived = delivery[message] === ARRIVED, isSelected = message === view.message, matters = isImportant(run, message);
    const end = hasArrived ? to : between(from, to, 0.4);
    const colour = isSelected ? colours.ink : !hasArrived ? dropColour(delivery[message]) : matters ? colours.told : colours.quiet;
    canvas.lines([[from, end]], colour, { width: isSelected ? 3 : 1, alpha: isSelected ? 1 : matters ? 0.75 : 0.3 });
    if (!hasArrived) canvas.dropMark(end, 3, colour, wasLost(delivery[message]));
    marks.push({ selection: { message }, from, to: end });
  }
}

// Draws requests as bars until their answers. A cross marks a failure, and a question mark an unknown outcome.
function paintOperations({ canvas, axis, y, pitch, marks }) {
  const { at, took, node, lacks } = run.operations, isMain = run.shows === "requests", size = clamp(pitch * 0.42, 2, 14);
  const isBusy = lowerBound(at, view.until) - lowerBound(at, view.from) > 200;
  run.operations.outcome.forEach((outcome, operation) => {
    const until = outcome === OPEN ? run.end : at[operation] + took[operation], isStale = lacks[operation] > 0;
    if (!isVisible(at[operation], until) || !isMain && (outcome === OK && (!isStale || isBusy) || pitch < 6)) return;
    const left = axis.x(at[operation]), right = isMain ? Math.max(axis.x(until), left + 3) : left, middle = y[node[operation]];
    const colour = colours[operation === view.operation ? "ink" : isStale ? "lost" : ["info", "repair", "cut", "info"][outcome]];
    marks.push({ selection: { operation }, from: [left, middle], to: [right, middle] });
    if (!isMain) return canvas.circle([left, middle], 2.5, colour);
    canvas.box(left, middle - size / 2, right - left, size, colour, 0.75);
    if (outcome !== OK) canvas.text(outcome === FAIL ? "✕" : "?", right, middle - size / 2 - 2, colour, { align: "center", font: "bold 12px" });
  });
}

// Draws when a node got the selected value.
function paintArrival({ canvas, axis, y, pitch }, update) {
  const { at, node, kind } = run.updates;
  canvas.circle([axis.x(at[update]), y[node[update]]], clamp(pitch / 3, 1.5, 5), kind[update] === REPAIR ? colours.repair : colours.told);
}

// Draws the events that nodes report as dots, with their texts if there is room.
function paintEvents({ canvas, axis, y, pitch }) {
  const { at, node, text } = run.events, first = lowerBound(at, view.from), last = lowerBound(at, view.until + 1), textEnds = [];
  for (let event = first; event < last; event++) {
    const x = axis.x(at[event]), middle = y[node[event]];
    canvas.circle([x, middle], 2.5, colours.ink);
    if (pitch < 14 || last - first > 200 || x < textEnds[node[event]]) continue;
    textEnds[node[event]] = x + 12 + canvas.text(run.eventTexts[text[event]], x + 6, middle + 4, colours.ink);
  }
}
