// Draws the cluster at one time: what its nodes know, the messages in flight, crashes and cut links.

// Nodes of larger clusters are squares, and only messages of the selected value are drawn.
const MAX_CIRCLES = 400;
const MAX_IN_FLIGHT = 700;

const hasSquares = (run, { radius }) => radius < 5 || run.present.length > MAX_CIRCLES;
const wasLost = (delivery) => delivery === LOST || delivery >= UNSENT;
const dropColour = (delivery) => (wasLost(delivery) ? colours.lost : delivery === CUT ? colours.cut : colours.down);
const between = ([x, y], [toX, toY], share) => [x + (toX - x) * share, y + (toY - y) * share];
const isImportant = ({ shows, messages }, message) =>
  shows === "requests" || messages.brought[message] !== KNOWN || messages.delivery[message] !== ARRIVED;

// Returns the messages that brought a value to a node, or should have.
const carriersOf = memoized((run, value) =>
  new Set([...run.arrivalsOf(value).map((update) => run.updates.message[update]), ...run.attemptsOf(value)]));

// Returns how far a partition is open, from 0 to 1. While the run plays, its sides move apart and together gradually.
function easedOpenness(cut, at) {
  const goal = +isActive(cut, at), last = cut.openness ?? goal;
  return cut.openness = playing ? clamp(goal, last - 0.07, last + 0.07) : goal;
}

// Draws the state of a run. Returns the layout of its nodes, and as `marks` the lines of the messages.
// Messages stay visible for `glow` after their end, so that fast ones can be seen.
function paintCluster(canvas, state, { value, node: selected = null, message = null, kind = null, glow, isSmall = false }) {
  const opennessOf = (cut) => (isSmall ? +isActive(cut, state.at) : easedOpenness(cut, state.at));
  const { run } = state, layout = partitionedLayout(run, canvas, opennessOf), { points } = layout;
  const isDense = run.present.length > MAX_CIRCLES, liveCount = state.liveNodes().length;
  const drawing = { canvas, run, state, ...layout, value, kind, glow, isSmall, isDense, liveCount, marks: [] };
  for (const { nodes } of layout.sides) paintSide(drawing, nodes);
  for (const { name, nodes } of layout.areas) {
    const edge = layout.radius + (isSmall ? 2 : 6), xs = nodes.map((node) => points[node][0]), ys = nodes.map((node) => points[node][1]);
    const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
    canvas.box(left - edge, top - edge, right - left + 2 * edge, bottom - top + 2 * edge, colours.shade);
    const style = { align: "center", font: "600 12px", halo: colours.paper };
    if (!isSmall) canvas.text(name, (left + right) / 2, Math.max(top - edge - 4, 11), colours.ink, style);
  }
  if (layout.hasLinks) paintLinks(drawing);
  if (value !== null && !drawing.isDense) paintPaths(drawing);
  paintMessages(drawing);
  if (value !== null && !isSmall) paintFailedAttempts(drawing);
  if (message !== null) canvas.lines([[points[run.messages.src[message]], points[run.messages.dst[message]]]], colours.ink, { width: 3 });
  const waiting = run.shows === "requests" && !isSmall ? state.openRequests().map((operation) => run.operations.node[operation]) : [];
  for (const node of run.present) paintNode(drawing, node, node === selected ? colours.ink : waiting.includes(node) ? colours.lost : null);
  if (showsLines(run) && !isSmall) for (const node of run.present) paintLastLine(drawing, node);
  if (run.failure && state.at >= run.failure.at) paintFailure(drawing, run.failure);
  return { ...layout, marks: drawing.marks };
}

/**
 * Draws a dashed frame around one side of a partition.
 * @param {{ canvas: Canvas, points: number[][], radius: number, padding: number, openness: number, isSmall: boolean }} drawing
 * @param {number[]} nodes
 */
function paintSide({ canvas, points, radius, padding, openness, isSmall }, nodes) {
  const [[left, right], [top, bottom]] = [canvas.width, canvas.height].map((size, axis) => {
    const { min, max } = extentOf(points, nodes, axis);
    return [Math.max(min - radius - padding, 1), Math.min(max + radius + padding, size - 1)];
  });

  const outline = [[left, top], [right, top], [right, bottom], [left, bottom], [left, top]];
  canvas.box(left, top, right - left, bottom - top, colours.cut, 0.05 * openness);
  canvas.lines([outline], colours.cut, { width: isSmall ? 1 : 1.5, alpha: openness, dash: isSmall ? [3, 2] : [7, 4] });
}

// Returns whether a program has failed with this log line.
function isFatalLine({ logs, failure }, line) {
  const isEqual = (other) => logs.node[other] === failure?.node && logs.text[other] === failure.line && logs.at[other] <= failure.at;
  return isEqual(line) && !logs.text.some((_, other) => other > line && isEqual(other));
}

// Draws the last log line of a node below it, as wide as the nodes beside it allow.
function paintLastLine({ canvas, run, state, points, radius }, node) {
  const [line] = state.latestLines(node, 1), [x, y] = points[node];
  const hasCaption = state.troubles(node).some(Boolean) || hasNamesBelow(run, radius);
  if (line === undefined) return;
  const beside = run.present.filter((other) => other !== node && Math.abs(points[other][1] - y) < 45);
  const maxWidth = Math.min(canvas.width / 2, ...beside.map((other) => Math.abs(points[other][0] - x)), 300) - 14;
  const colour = isFatalLine(run, line) ? colours.cut : colours.quiet;
  canvas.label(run.logs.text[line], [x, y + radius + (hasCaption ? 30 : 20)], colour, { maxWidth, maxLines: 2 });
}

// Marks the node at which the run has failed. At the time of the failure, it also says what happened.
function paintFailure({ canvas, state, points, radius, isSmall }, { at, node, operation, text }) {
  if (!points[node]) return;
  canvas.failureMark(points[node], radius + (isSmall ? 2 : 5), colours.cut);
  if (isSmall || state.at !== at || operation === null) return;
  const above = [points[node][0], Math.max(points[node][1] - radius - 14, 12)];
  canvas.label(text, above, colours.cut, { maxWidth: canvas.width * 0.7, font: "600 12px" });
}

// Draws the links between neighbours, dotted while they are cut.
function paintLinks({ canvas, run: { faults, links }, state, points }) {
  const cuts = faults.filter((fault) => fault.groups && isActive(fault, state.at)), intact = [], severed = [];
  links.from.forEach((node, link) => {
    const ends = [node, links.to[link]], sides = cuts.map((cut) => ends.map((end) => sideOf(cut, end)));
    (sides.some(([one, other]) => one >= 0 && other >= 0 && one !== other) ? severed : intact).push(ends.map((end) => points[end]));
  });
  canvas.lines(intact, colours.line);
  canvas.lines(severed, colours.cut, { dash: [2, 4] });
}

// Draws the way that the selected value has taken so far.
function paintPaths({ canvas, run: { updates, messages, arrivalsOf, present }, state, points, value, isSmall, marks }) {
  const arrivals = arrivalsOf(value).filter((update) => updates.at[update] <= state.at && updates.message[update] !== NONE);
  const lines = arrivals.map((update) => [points[messages.src[updates.message[update]]], points[updates.node[update]]]);
  canvas.lines(lines, colours.told, { width: isSmall ? 1 : 1.5, alpha: Math.min(0.5, 40 / present.length) });
  lines.forEach(([from, to], index) => marks.push({ selection: { message: updates.message[arrivals[index]] }, from, to }));
}

// Draws the messages that should have brought the selected value to each node that still lacks it.
function paintFailedAttempts({ canvas, run: { messages: { src, dst, sent, delivery }, attemptsOf }, state, points, value, marks }) {
  const attempts = attemptsOf(value).filter((message) => sent[message] <= state.at && !state.knows(dst[message], value));
  // Messages on the same link would cover each other, so the last one stands for all.
  const byLink = new Map(attempts.map((message) => [`${src[message]} ${dst[message]}`, message]));
  const alpha = clamp(20 / byLink.size, 0.05, 1);
  for (const message of byLink.values()) {
    const from = points[src[message]], end = between(from, points[dst[message]], 0.5), colour = dropColour(delivery[message]);
    canvas.lines([[from, end]], colour, { width: 1.5, alpha });
    canvas.dropMark(end, 5, colour, wasLost(delivery[message]), alpha);
    marks.push({ selection: { message }, from, to: end });
  }
}

// Draws the messages that are in flight, or were a moment ago. Only some of them are drawn if they are too many.
function paintMessages(drawing) {
  const { run, state, value, kind, glow, isSmall, isDense } = drawing, { messages } = run, important = [], others = [];
  for (let message = lowerBound(messages.at, state.at - glow); messages.at[message] <= state.at + run.maxLatency; message++) {
    if (messages.sent[message] > state.at || kind !== null && messages.kind[message] !== kind) continue;
    ((value === null ? isImportant(run, message) : carriersOf(run, value).has(message)) ? important : others).push(message);
  }
  const sample = (list, max) => list.filter((_, index) => index % Math.ceil(list.length / max) === 0);
  if (!isDense && !isSmall) for (const message of sample(others, MAX_IN_FLIGHT)) paintMessage(drawing, message, 0.2, colours.quiet);
  for (const message of sample(important, isSmall || isDense ? 30 : MAX_IN_FLIGHT)) {
    paintMessage(drawing, message, 0.85, messages.brought[message] === REPAIR ? colours.repair : colours.told);
  }
}

function paintMessage({ canvas, run, state, points, radius, glow, isSmall, isDense, marks }, message, strength, colour) {
  const { src, dst, sent, at, delivery, brought } = run.messages, from = points[src[message]], to = points[dst[message]];
  const hasArrived = delivery[message] === ARRIVED;
  const share = state.at < at[message] ? (state.at - sent[message]) / (at[message] - sent[message]) : 1;
  const fading = clamp(1 - (state.at - at[message]) / glow, 0, 1), end = between(from, to, hasArrived ? share : Math.min(share, 0.5));
  const shade = hasArrived ? colour : dropColour(delivery[message]), alpha = fading * strength;
  canvas.lines([[from, end]], shade, { width: isSmall || strength < 0.5 ? 1 : 2, alpha });
  if (fading > 0.1) marks.push({ selection: { message }, from, to: end });
  if (!hasArrived) canvas.dropMark(end, isSmall ? 2 : 4, shade, wasLost(delivery[message]), alpha);
  else if (share < 1 && !isSmall) canvas.circle(end, strength < 0.5 ? 2 : 3.5, shade, { alpha });
  else if (!isSmall && brought[message] !== KNOWN && strength > 0.5 && !isDense) canvas.circle(to, radius + 5, shade, { alpha: 0.35 * fading });
}

// Returns the colour of a node, how full it is, a sign that says what is wrong with it, and the tint of its
// empty part.
function appearance({ state, radius, value, liveCount }, node, troubles) {
  const others = Math.max(liveCount - (troubles[DOWN] ? 0 : 1), 1);
  if (troubles[DOWN]) return { colour: colours.down, share: value !== null ? +state.knows(node, value) : troubles[REMOVED] / others, sign: "✕" };
  if (troubles[REMOVED]) return { colour: colours.cut, share: 1 - troubles[REMOVED] / others, sign: `−${troubles[REMOVED]}` };
  if (troubles[SUSPECTED]) return { colour: colours.lost, share: 1 - troubles[SUSPECTED] / others, sign: `?${troubles[SUSPECTED]}` };
  if (troubles[PAUSED]) return { colour: colours.down, share: value !== null ? +state.knows(node, value) : 1, sign: "‖" };
  if (value !== null && state.knows(node, value)) return { colour: colours.told, share: 1 };
  if (value !== null) return state.isOld(value) ? { colour: colours.lost, share: 0, tint: colours.stale } : { colour: colours.quiet, share: 0 };
  if (troubles[STALE]) return { colour: colours.lost, share: 0.5, sign: radius < 10 ? "−" : `−${state.missing(node)}` };
  return { colour: colours.told, share: 1 };
}

// Returns the size of the font in which all names fit into their nodes.
function nameSize(radius) {
  return Math.min(12, 2.7 * radius / longestName());
}

// Returns whether the names, such as those of roles, are too long for their nodes and have room below them.
function hasNamesBelow(run, radius) {
  return Boolean(run.names) && nameSize(radius) < 8 && run.present.length <= 50;
}

function paintNode(drawing, node, ring) {
  const { canvas, run, state, radius, isSmall, isDense } = drawing, point = drawing.points[node], [x, y] = point;
  const troubles = state.troubles(node), { colour, share, sign, tint } = appearance(drawing, node, troubles), isAway = colour === colours.down;
  if (hasSquares(run, drawing)) {
    // A square has no room for a sign, so a node that is down has a colour of its own.
    const isPale = share === 0 && !isAway && !tint;
    canvas.box(x - radius, y - radius, 2 * radius, 2 * radius, troubles[DOWN] ? colours.ink : tint ?? colour, isPale ? 0.25 : 1);
  } else {
    canvas.circle(point, radius, colours.paper);
    if (tint) canvas.circle(point, radius, tint, { alpha: 0.5 });
    canvas.circle(point, radius, colour, { share, alpha: isAway ? 0.35 : 0.9 });
    canvas.circle(point, radius, colour, { width: radius > 8 ? 2 : 1 });
  }
  if (ring) canvas.circle(point, radius + 4, ring, { width: 3 });
  if (isSmall || isDense) return;
  // The name, if there is room for those of all nodes. A sign takes its place, and moves it below the node.
  const size = nameSize(radius), status = troubles[DOWN] ? " down" : troubles[PAUSED] ? " paused" : "";
  const isLabelled = hasNamesBelow(run, radius) || sign && (size >= 8 || run.shows === "members");
  const label = `${nodeName(node)}${run.present.length <= 50 ? status : ""}`;
  const hasRing = ring || run.failure?.node === node && state.at >= run.failure.at;
  if (isLabelled) canvas.text(label, x, y + radius + (hasRing ? 17 : 11), colours.ink, { align: "center", font: "10px", halo: colours.paper });
  const ink = share > 0.5 && !isAway ? colours.paper : colours.ink;
  if (size >= 8) canvas.text(sign ?? nodeName(node), x, y + size * 0.36, ink, { align: "center", font: `${sign ? 600 : 400} ${size}px` });
}
