// What the reader selects, and how the page shows it: the cursor, the visible time, a value, a node, a message or a request.

const COLOURS = ["paper", "shade", "ink", "quiet", "line", "told", "repair", "lost", "cut", "down", "stale", "info"];
const NOTHING = { value: null, node: null, message: null, operation: null };

const page = document.documentElement, view = { at: 0, from: 0, until: 1, ...NOTHING, kind: null, order: "fault", isStretched: false };
// On a live page, `before` is the state of the run before the last change.
let run = null, state = null, before = null, colours = {}, layout = null, rows = null, pendingFrame = 0;

// Returns the index that the selected value has in another run.
const sameValueIn = (other) => indexOrNull(other.values.label, run.values.label[view.value]);
const worstTime = (value) => (momentsOf(value).find((moment) => moment.isWorst) ?? momentsOf(value)[0])?.at;
// Shows a value at its worst moment.
const selectValue = (value) => setView({ ...NOTHING, value, at: worstTime(value) ?? view.at });

// Goes to the failure, and selects its request, or else its node.
function showFailure() {
  const { at, node, operation } = run.failure;
  jump({ ...NOTHING, value: view.value, at, operation, node: operation === null ? node : null });
}

// Returns the time of a row in a drawing of the failure.
const timeOfRow = (row) => Math.min(Math.floor(row.dataset.at / run.unit), run.end);

// Changes the view, and draws it soon.
function setView(changes) {
  const isSelection = Object.keys(NOTHING).some((key) => key in changes);
  // A message or a request is shown until something else is selected.
  Object.assign(view, isSelection ? { message: null, operation: null } : {}, changes);
  view.at = clamp(view.at, 0, run.end);
  const length = clamp(view.until - view.from, 20, run.end), isOutside = "at" in changes && !isVisible(view.at, view.at);
  view.from = clamp(isOutside ? view.at - length / 2 : view.from, 0, run.end - length);
  view.until = view.from + length;
  page.classList.toggle("value", view.value !== null);
  if (isSelection) showDetails();
  pendingFrame ||= requestAnimationFrame(paint);
}

function paint() {
  pendingFrame = 0;
  state.seek(view.at);
  // The text first, because the drawing gets the rest of the room.
  byId("now").textContent = nowText();
  byId("clock").textContent = clockText();
  byId("pace").textContent = paceText(currentPace());
  byId("play").firstChild.data = playing ? "❚❚ pause" : "▶ play";
  byId("status")?.replaceChildren(statusText(view.node));
  const room = byId("cluster").clientHeight - byId("now").offsetHeight - byId("legend").offsetHeight - byId("map").offsetTop;
  const glow = playing ? Math.max(currentPace(), run.medianLatency) / 4 : Math.max(run.medianLatency, run.end / 5000);
  const height = Math.max(room, 200);
  layout = paintCluster(new Canvas(byId("map"), height), state, { ...view, glow });
  dispatchEvent(new CustomEvent("painted", { detail: { height, glow } }));
  byId("cursor").style.transform = `translateX(${timeAxis().x(view.at)}px)`;
  paintTimeline(run, colours, byId("time").clientWidth, JSON.stringify({ ...view, at: 0 }));
  if (run.shows === "requests") showRequests();
  showLacks(byId("lacks"), view.at);
  showActivity();
  showAllStates();
  showNodeState();
  showCauses();
  showLogs();
  page.classList.toggle("squares", hasSquares(run, layout));
  for (const row of document.querySelectorAll("#failure .row")) row.classList.toggle("current", timeOfRow(row) === view.at);
  saveAddressSoon();
}

// The arguments are only the key of the cache: the timeline and its controls stay as they are while only the cursor moves.
const paintTimeline = memoized(() => {
  const hasCurves = run.shows === "values", count = Math.min(run.present.length, MAX_ROWS);
  const height = hasCurves ? clamp(count * 16, 80, 420) : clamp(count * 24, 170, 420);
  if (hasCurves) paintCurves(new Canvas(byId("curves"), 170), timeAxis());
  rows = paintRows(new Canvas(byId("rows"), height + 20), timeAxis());
  [byId("order").value, byId("kind").value, byId("stretch").ariaPressed] = [view.order, run.kinds[view.kind] ?? "", view.isStretched];
});

function readColours() {
  colours = Object.fromEntries(COLOURS.map((name) => [name, getComputedStyle(page).getPropertyValue(`--${name}`).trim()]));
}

// Draws everything at once, because the browser prints without waiting.
function repaint() {
  readColours();
  paint();
  paintThumbnails();
}

function setRun(next) {
  [run, state, view.kind, page.dataset.shows] = [next, new State(next), null, next.shows];
  byId("kind").replaceChildren(new Option("all", ""), ...run.kinds.map((kind) => new Option(kind, kind)));
  byId("sideKey").hidden = !run.faults.some((fault) => fault.groups?.length > 1);
  byId("toFailure").hidden = !run.failure;
  byId("answer").textContent = `${detectionText(crashesOf(run))} ${regionsText()}`.trim();
  byId("old").textContent = `nodes that lack values older than ${duration(run.grace)}`;
}

async function start() {
  page.classList.add("live");
  setRun(await readRun((id) => byId(id).textContent));
  readColours();
  for (const fold of document.querySelectorAll("footer details")) fold.open = false;
  byId("why").hidden = run.why.length === 0;
  listen();
  if (location.hash.length > 1) loadAddress();
  else setView({ ...run.open, at: run.open.at ?? worstTime(run.open.value) ?? run.open.from });
  // The diagram of a system may be longer than the window.
  if (view.at === run.failure?.at) document.querySelector(".steps .offending")?.scrollIntoView({ block: "nearest" });
  [onresize, onhashchange] = [repaint, loadAddress];
  for (const query of ["print", "(prefers-color-scheme: dark)"]) matchMedia(query).addEventListener("change", repaint);
  requestAnimationFrame(() => requestAnimationFrame(() => { page.dataset.painted = Math.round(performance.now()); }));
}
// If the browser is too old, the drawings for readers without JavaScript stay.
const started = start().catch((error) => { page.classList.remove("live"); throw error; });
