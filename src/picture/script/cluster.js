// Draws the cluster at one time: what its nodes know, the messages in flight, crashes and cut links.

// Nodes of larger clusters are squares, and only messages of the selected value are drawn.
const MOST_CIRCLES = 400;
const MOST_MESSAGES = 700;

const wasLost = (fate) => fate === LOST || fate === REFUSED;
const fateColour = (fate) => (wasLost(fate) ? colours.lost : fate === CUT ? colours.cut : colours.down);
const partOf = ([x, y], [toX, toY], share) => [x + (toX - x) * share, y + (toY - y) * share];

// Draws the state of a run. `plan` has the positions of the nodes. Messages stay visible for `glow` after their end, so that fast ones can be
// seen. `waiting` are nodes that owe an answer.
function paintCluster(canvas, run, state, plan, { value, node = null, message = null, kind = null, waiting = [], glow, isSmall = false }) {
  const isDense = run.present.length > MOST_CIRCLES, point = (node) => [plan.x[node], plan.y[node]];
  const drawing = { canvas, run, state, plan, value, kind, glow, isSmall, isDense, point };
  for (const { name, nodes } of plan.areas) {
    const edge = plan.radius + (isSmall ? 2 : 6), xs = nodes.map((node) => plan.x[node]), ys = nodes.map((node) => plan.y[node]);
    const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
    canvas.box(left - edge, top - edge, right - left + 2 * edge, bottom - top + 2 * edge, colours.shade);
    if (!isSmall) canvas.text(name, (left + right) / 2, Math.max(top - edge - 4, 11), colours.ink, { align: "center", font: "600 12px" });
  }
  paintLinks(drawing);
  if (value !== null && !isDense) paintPaths(drawing);
  paintMessages(drawing);
  if (value !== null && !isSmall) paintFailedAttempts(drawing);
  if (message !== null) canvas.lines([[point(run.messages.src[message]), point(run.messages.dst[message])]], colours.ink, { width: 3 });
  for (const each of run.present) paintNode(drawing, each, each === node ? colours.ink : waiting.includes(each) ? colours.lost : null);
}

// Draws the links between neighbours, dotted while they are cut.
function paintLinks({ canvas, run, state, plan, point }) {
  const cuts = cutsAt(run, state.at), isCut = ([node, other]) => cuts.some((cut) => {
    const sides = [sideOf(cut, node), sideOf(cut, other)];
    return !sides.includes(-1) && sides[0] !== sides[1];
  });
  const ends = (links) => links.map((link) => link.map(point));
  canvas.lines(ends(plan.links.filter((link) => !isCut(link))), colours.line);
  canvas.lines(ends(plan.links.filter(isCut)), colours.cut, { dash: [2, 4] });
}

// Draws the way that the selected value has taken so far.
function paintPaths({ canvas, run, state, point, value, isSmall }) {
  const { news, messages } = run;
  const arrivals = Array.from(run.newsOf(value)).filter((index) => news.at[index] <= state.at);
  const brought = arrivals.filter((index) => news.how[index] <= REPAIR && news.message[index] >= 0);
  const lines = brought.map((index) => [point(messages.src[news.message[index]]), point(news.node[index])]);
  canvas.lines(lines, colours.told, { width: isSmall ? 1 : 1.5, alpha: Math.min(0.5, 40 / run.present.length) });
}

// Draws the last message that should have brought the selected value to each node that still lacks it.
function paintFailedAttempts({ canvas, run, state, point, value }) {
  const { messages, missed } = run, last = new Map();
  for (const index of run.missedOf(value)) {
    const message = missed.message[index], node = messages.dst[message];
    if (messages.sent[message] <= state.at && !state.knows(node, value)) last.set(node, message);
  }
  const alpha = Math.min(1, 20 / last.size);
  for (const [node, message] of last) {
    const from = point(messages.src[message]), end = partOf(from, point(node), 0.5), fate = messages.fate[message];
    canvas.lines([[from, end]], fateColour(fate), { width: 1.5, alpha });
    canvas.end(end, 5, fateColour(fate), wasLost(fate), alpha);
  }
}

// Draws the messages that are in flight, or were a moment ago. Only some of them are drawn if they are too many.
function paintMessages(drawing) {
  const { run, state, value, kind, glow, isSmall, isDense } = drawing, { messages } = run, important = [], others = [];
  const carriers = value === null ? null : carriersOf(run, value), last = lowest(messages.at, state.at + messages.longest + 1);
  for (let message = lowest(messages.at, state.at - glow); message < last; message++) {
    if (messages.sent[message] > state.at || kind !== null && messages.kind[message] !== kind) continue;
    (carriers ? carriers.has(message) : isImportant(run, message)) ? important.push(message) : others.push(message);
  }
  const few = (some, most) => some.filter((_, index) => index % Math.ceil(some.length / most) === 0);
  if (!isDense && !isSmall) for (const message of few(others, MOST_MESSAGES)) paintMessage(drawing, message, 0.2, colours.quiet);
  for (const message of few(important, isSmall || isDense ? 30 : MOST_MESSAGES)) {
    paintMessage(drawing, message, 0.85, run.brought[message] === 2 ? colours.repair : colours.told);
  }
}

const isImportant = (run, message) => run.shows === "requests" || run.brought[message] > 0 || run.messages.fate[message] !== ARRIVED;

// Returns the messages that brought a value to a node, or should have.
function carriersOf(run, value) {
  if (run.carriers?.value === value) return run.carriers.messages;
  const { news, missed } = run, brought = Array.from(run.newsOf(value)).filter((index) => news.how[index] <= REPAIR);
  const messages = new Set([...brought.map((index) => news.message[index]), ...Array.from(run.missedOf(value), (index) => missed.message[index])]);
  run.carriers = { value, messages };
  return messages;
}

function paintMessage({ canvas, run, state, plan, point, glow, isSmall, isDense }, message, strength, colour) {
  const { src, dst, sent, at, fate } = run.messages, from = point(src[message]), to = point(dst[message]), hasArrived = fate[message] === ARRIVED;
  const flight = at[message] - sent[message], share = flight > 0 ? Math.min((state.at - sent[message]) / flight, 1) : 1;
  const fading = Math.max(1 - Math.max(state.at - at[message], 0) / glow, 0), end = partOf(from, to, hasArrived ? share : Math.min(share, 0.5));
  const shade = hasArrived ? colour : fateColour(fate[message]), alpha = fading * strength;
  canvas.lines([[from, end]], shade, { width: isSmall || strength < 0.5 ? 1 : 2, alpha });
  if (!hasArrived) canvas.end(end, isSmall ? 2 : 4, shade, wasLost(fate[message]), alpha);
  else if (share < 1 && !isSmall) canvas.disc(end, strength < 0.5 ? 2 : 3.5, shade, { alpha });
  else if (!isSmall && run.brought[message] > 0 && strength > 0.5 && !isDense) canvas.disc(to, plan.radius + 5, shade, { alpha: 0.35 * fading });
}

// Returns the colour of a node, how full it is, and a sign that says what is wrong with it.
function appearance({ run, state, plan, value }, node) {
  const troubles = state.troubles(node), others = run.present.length - 1;
  if (troubles[DOWN]) return { colour: colours.down, share: value !== null ? +state.knows(node, value) : troubles[REMOVED] / others, sign: "✕" };
  if (troubles[REMOVED]) return { colour: colours.cut, share: 1 - troubles[REMOVED] / others, sign: `−${troubles[REMOVED]}` };
  if (troubles[SUSPECTED]) return { colour: colours.lost, share: 1 - troubles[SUSPECTED] / others, sign: `?${troubles[SUSPECTED]}` };
  if (troubles[PAUSED]) return { colour: colours.down, share: value !== null ? +state.knows(node, value) : 1, sign: "‖" };
  if (value !== null) return state.knows(node, value) ? { colour: colours.told, share: 1 } : { colour: colours.quiet, share: 0 };
  if (troubles[STALE]) return { colour: colours.lost, share: 0.5, sign: plan.radius < 10 ? "−" : `−${state.missing(node)}` };
  return { colour: colours.told, share: 1 };
}

function paintNode(drawing, node, ring) {
  const { canvas, run, plan: { radius }, isSmall, isDense } = drawing, point = drawing.point(node), [x, y] = point;
  const { colour, share, sign } = appearance(drawing, node), isAway = colour === colours.down;
  if (radius < 5 || isDense) {
    canvas.box(x - radius, y - radius, 2 * radius, 2 * radius, colour, share === 0 ? 0.25 : 1);
  } else {
    canvas.disc(point, radius, colours.paper);
    canvas.disc(point, radius, colour, { share, alpha: isAway ? 0.35 : 0.9 });
    canvas.ring(point, radius, colour, radius > 8 ? 2 : 1);
  }
  if (ring) canvas.ring(point, radius + 4, ring, 3);
  // The name, if there is room for those of all nodes.
  const text = sign ?? `n${node}`, size = Math.min(12, 2.7 * radius / `n${run.nodes - 1}`.length);
  if (isSmall || isDense) return;
  const troubles = drawing.state.troubles(node), status = troubles[DOWN] ? " down" : troubles[PAUSED] ? " paused" : "";
  const isLabelled = sign && (size >= 8 || run.shows === "members"), label = `n${node}${run.present.length <= 50 ? status : ""}`;
  if (isLabelled) canvas.text(label, x, y + radius + 11, colours.ink, { align: "center", font: "10px", halo: colours.paper });
  if (size < 8) return;
  const font = `${sign ? 600 : 400} ${size}px`, isOnColour = share > 0.5 && !isAway;
  canvas.text(text, x, y + size * 0.36, isOnColour ? colours.paper : colours.ink, { align: "center", font });
}
