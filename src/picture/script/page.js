// What the reader selects, and how the page shows it: the cursor, the visible time, a value, a node, a message or a request.

const COLOURS = ["paper", "shade", "ink", "quiet", "line", "told", "repair", "lost", "cut", "down", "info"];
const NOTHING = { value: null, node: null, message: null, operation: null };

// On a live page, `before` is the state of the run before the last change.
let run = null, state = null, before = null, colours = {}, plan = null, rows = null, playing = null;
const view = { at: 0, from: 0, until: 1, ...NOTHING, kind: null, order: "fault", isStretched: false, film: null };

// Changes the view, and draws it soon.
function look(changes) {
  const old = { ...view }, isSelection = Object.keys(NOTHING).some((key) => key in changes);
  // A message or a request is shown until something else is selected.
  Object.assign(view, isSelection ? { message: null, operation: null } : {}, changes);
  const length = Math.min(Math.max(view.until - view.from, 20), run.end);
  view.at = Math.min(Math.max(view.at, 0), run.end);
  const isOutside = "at" in changes && (view.at < view.from || view.at > view.until);
  view.from = Math.min(Math.max(isOutside ? view.at - length / 2 : view.from, 0), run.end - length);
  view.until = view.from + length;
  if (!view.film || ["isStretched", "from", "until", "value"].some((key) => old[key] !== view[key])) {
    view.film = view.isStretched ? filmOf(run, view.from, view.until, eventsOf(run, view.value)) : null;
  }
  if (isSelection) describe();
  paintSoon();
}

// Shows a value at its worst moment.
function follow(value) {
  const moments = momentsOf(run, value);
  look({ ...NOTHING, value, at: (moments.find((moment) => moment.isWorst) ?? moments[0])?.at ?? view.at });
}

function describe() {
  const { value, node, message, operation } = view, isAny = Object.keys(NOTHING).some((key) => view[key] !== null);
  byId("details").replaceChildren(...[
    isAny ? element("button", { type: "button", class: "back", click: () => look({ ...NOTHING }) }, "← whole run") : aboutRun(run),
    message !== null ? aboutMessage(run, message) : operation !== null ? aboutOperation(run, operation) : [],
    node !== null ? aboutNode(run, node) : [],
    value !== null ? aboutValue(run, value) : [],
  ].flat(Infinity));
  byId("value").value = value === null ? "" : run.labels[value];
  document.documentElement.classList.toggle("value", value !== null);
  if (message !== null || operation !== null) showBody(run, view);
  setTimeout(paintPictures, 100);
}

let frame = 0, paintedRows = "";
const openness = new WeakMap();

const paintSoon = () => { frame ||= requestAnimationFrame(() => { frame = 0; paint(); }); };

function paint() {
  const { usual } = run.messages, pace = paceAt(filmFor(run, view), view.at, byId("speed").value);
  state.seek(view.at);
  // The text first, because the drawing gets the rest of the room.
  byId("now").textContent = nowText();
  byId("clock").textContent = seconds(run, view.at, view.until - view.from < 1e9 / run.unit ? 6 : 3);
  byId("pace").textContent = paceText(run, pace);
  if (byId("status")) byId("status").textContent = statusText(run, view.node, state);
  const room = byId("cluster").clientHeight - byId("now").offsetHeight - byId("legend").offsetHeight;
  const canvas = new Canvas(byId("map"), Math.max(room - byId("map").offsetTop, 200));
  plan = positions(run, canvas, view.at);
  const glow = playing ? Math.max(pace / 4, usual / 4) : Math.max(usual, run.end / 5000);
  paintCluster(canvas, run, state, plan, { ...view, waiting: waitingNodes(run, view.at), glow });
  dispatchEvent(new CustomEvent("painted", { detail: { height: canvas.height, glow } }));
  paintTimeline();
  if (run.shows === "requests") showRequests(run, view.at);
  if (!playing) remember();
}

// Returns the positions of the nodes. While the run plays, the sides of a partition move apart and together again.
function positions(run, { width, height }, at) {
  const key = `${width} ${height}`;
  if (run.plan?.key !== key) run.plan = { key, ...layout(run, width, height) };
  return run.faults.filter((fault) => fault.groups?.length <= MOST_SIDES).reduce((plan, fault) => {
    const goal = fault.from <= at && at < fault.until ? 1 : 0, now = openness.get(fault) ?? goal;
    const next = playing ? now + Math.min(Math.max(goal - now, -0.07), 0.07) : goal;
    openness.set(fault, next);
    return next > 0 ? apart(run, plan, fault, next, width) : plan;
  }, run.plan);
}

const waitingNodes = (run, at) => (run.shows === "requests" ? openRequests(run, at).map((operation) => run.operations.node[operation]) : []);
const countNodes = (state, matches) => state.run.present.filter((node) => matches(state.troubles(node))).length;

function summaryText(state, value) {
  const { run } = state, all = run.present.length;
  if (value !== null) return `${state.holders[value]} of ${all} nodes have value ${shortened(run.labels[value], 30)}`;
  if (run.shows === "requests") return `${counted(openRequests(run, state.at).length, "request")} without an answer`;
  const count = countNodes(state, (it) => it[STALE] || it[REMOVED] && !it[DOWN]);
  if (run.shows === "values") return count === 0 ? "all nodes have all old values" : `${count} of ${all} nodes lack old values`;
  return count === 0 ? "no live member is removed" : `${counted(count, "live member")} removed by mistake`;
}

function nowText() {
  const faults = run.faults.filter((fault) => fault.from <= view.at && view.at < fault.until).slice(0, 2);
  const away = countNodes(state, (it) => it[DOWN] || it[PAUSED]);
  const others = [away > 0 ? [`${counted(away, "node")} down or paused`] : [], faults.map((fault) => shortened(fault.words, 60))];
  return [`${seconds(run, view.at)}: ${summaryText(state, view.value)}`, ...others.flat()].join(" · ");
}

// The drawings over time stay as they are while only the cursor moves.
function paintTimeline() {
  const width = byId("time").clientWidth, key = JSON.stringify([width, colours, { ...view, at: 0 }]);
  byId("cursor").style.transform = `translateX(${axisOf(view, width).x(view.at)}px)`;
  if (key === paintedRows) return;
  paintedRows = key;
  const hasCurves = run.shows === "values", count = Math.min(run.present.length, MOST_ROWS);
  if (hasCurves) paintCurves(new Canvas(byId("curves"), 170), run, view);
  rows = paintRows(new Canvas(byId("rows"), Math.min(Math.max(count * (hasCurves ? 16 : 24), hasCurves ? 80 : 170) + 20, 440)), run, view);
}

function paintPictures() {
  const state = new State(run);
  for (const picture of byId("details").querySelectorAll("canvas")) {
    const width = picture.parentElement.clientWidth - 10, canvas = new Canvas(picture, Math.round(width * 0.52), width);
    const { at, value } = picture.moment;
    const cuts = cutsAt(run, at).filter((fault) => fault.groups.length <= MOST_SIDES);
    const plan = cuts.reduce((plan, cut) => apart(run, plan, cut, 0.7, width), layout(run, width, canvas.height));
    paintCluster(canvas, run, state.seek(at), plan, { value, glow: run.messages.usual / 2, isSmall: true });
  }
}

function readColours() {
  const style = getComputedStyle(document.documentElement);
  colours = Object.fromEntries(COLOURS.map((key) => [key, style.getPropertyValue(`--${key}`).trim()]));
}

// Draws everything at once, because the browser prints without waiting.
function repaint() {
  readColours();
  paint();
  paintPictures();
}

let remembering = 0;
// Keeps the view in the address, so that a link shows others the same.
function remember() {
  clearTimeout(remembering);
  remembering = setTimeout(() => {
    const time = (at) => +(at * run.unit / 1e9).toFixed(9), { value, node, kind, order } = view, parts = [
      view.from > 0 || view.until < run.end ? `from=${time(view.from)}&to=${time(view.until)}` : "",
      value !== null ? `value=${encodeURIComponent(run.labels[value])}` : "", node !== null ? `node=n${node}` : "",
      kind !== null ? `kind=${encodeURIComponent(run.kinds[kind])}` : "", `at=${time(view.at)}`, order !== "fault" ? `order=${order}` : "",
      view.isStretched ? "stretched" : "",
    ];
    history.replaceState(null, "", `#${parts.filter((part) => part !== "").join("&")}`);
  }, 200);
}

// Shows the view of an address. After a click on a link, `remember` may already have overwritten `location`.
function recall({ newURL = location.href } = {}) {
  const address = new URLSearchParams(new URL(newURL).hash.slice(1).replaceAll("+", "%2B"));
  const time = (key) => (Number.isFinite(parseFloat(address.get(key))) ? parseFloat(address.get(key)) * 1e9 / run.unit : null);
  const index = (list, key) => (list.includes(address.get(key)) ? list.indexOf(address.get(key)) : null);
  const value = index(run.labels, "value"), node = index(run.present.map((node) => `n${node}`), "node"), kind = index(run.kinds, "kind");
  const order = ["name", "topology", "arrival"].find((order) => order === address.get("order")) ?? "fault";
  const from = time("from") ?? 0, until = time("to") ?? run.end;
  byId("order").value = order;
  byId("kind").value = kind ?? "";
  stretch(address.has("stretched"));
  if (value !== null) follow(value);
  const at = time("at") ?? Math.min(Math.max(value === null ? from : view.at, from), until);
  look({ ...NOTHING, value, node: run.present[node] ?? null, kind, order, from, until, at });
}

function setRun(next) {
  [run, state, paintedRows, view.film, view.kind] = [next, new State(next), "", null, null];
  for (const subject of ["values", "members", "requests"]) document.documentElement.classList.toggle(subject, run.shows === subject);
  document.querySelector("main").classList.toggle("failure", byId("sequence") !== null);
  byId("kind").replaceChildren(byId("kind").firstChild, ...run.kinds.map((kind, index) => element("option", { value: index }, kind)));
}

async function start() {
  const page = document.documentElement;
  page.classList.add("live");
  setRun(await readRun(byId("run").textContent, byId("columns").textContent, byId("bodies").textContent));
  readColours();
  document.querySelectorAll("footer details").forEach((fold) => { fold.open = false; });
  byId("why").hidden = run.why.length === 0;
  listen();
  const { value, at, from, until, stretched } = run.open;
  stretch(stretched);
  look({ from, until, at: from });
  if (location.hash.length > 1) recall();
  else if (value !== undefined && at === undefined) follow(value);
  else look({ ...NOTHING, value: value ?? null, at: at ?? from });
  addEventListener("resize", repaint);
  addEventListener("hashchange", recall);
  for (const query of ["print", "(prefers-color-scheme: dark)"]) matchMedia(query).addEventListener("change", repaint);
  requestAnimationFrame(() => requestAnimationFrame(() => { page.dataset.painted = Math.round(performance.now()); }));
}
// If the browser is too old, the drawings for readers without JavaScript stay.
const started = start().catch((error) => { document.documentElement.classList.remove("live"); throw error; });
