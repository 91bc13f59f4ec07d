// Keys, buttons and the pointer.

// Goes to the next or the previous event, or to the beginning or the end of a fault.
function step(direction) {
  const events = eventsOf(run, view.value), next = direction > 0 ? lowerBound(events, view.at + 0.5) : lowerBound(events, view.at - 0.5) - 1;
  const times = [events[next], ...run.faults.flatMap((fault) => [fault.from, fault.until])].filter((at) => (at - view.at) * direction >= 0.5);
  if (times.length > 0) jump({ at: direction > 0 ? Math.min(...times) : Math.max(...times) });
}

const move = (share) => jump({ at: view.at + share * (view.until - view.from) });
const zoom = (factor, middle = view.at) =>
  setView({ from: middle - (middle - view.from) * factor, until: middle + (view.until - middle) * factor });
// A button with `data-key` does the same as that key.
const KEYS = {
  " ": togglePlay, n: () => step(1), p: () => step(-1), Home: () => jump({ at: view.from }), End: () => jump({ at: view.until }),
  ArrowLeft: () => move(-0.01), ArrowRight: () => move(0.01), PageUp: () => move(-0.1), PageDown: () => move(0.1),
  "+": () => zoom(0.5), "=": () => zoom(0.5), "-": () => zoom(2), 0: () => setView({ from: 0, until: run.end }),
  e: () => setView({ isStretched: !view.isStretched }), f: () => run.failure && showFailure(), Escape: () => setView(NOTHING),
};

// Whether the focus was last moved by the pointer, as opposed to the Tab key.
let isFocusByPointer = false;

// Returns whether a key is meant for the control that has the focus. A text field gets all keys, and a slider
// those that move it. Other controls get those that operate them, unless a click has left the focus there.
function isForControl({ target, key }) {
  if (target.matches?.("input")) return target.type !== "range" || /^(Arrow|Page|Home|End)/.test(key);
  if (isFocusByPointer || !target.matches) return false;
  return target.matches("select") || key === " " && target.matches("button, summary, a");
}

function listen() {
  addEventListener("pointerdown", () => { isFocusByPointer = true; }, { capture: true });
  onkeydown = (event) => {
    if (event.key === "Tab") isFocusByPointer = false;
    if (isForControl(event) || event.ctrlKey || event.metaKey || event.altKey || !(event.key in KEYS)) return;
    event.preventDefault();
    // Otherwise a button could still act when the key is released.
    if (isFocusByPointer) event.target.blur?.();
    KEYS[event.key]();
  };
  onclick = ({ target }) => {
    KEYS[target.dataset.key]?.();
    if (target.closest("#failure .row")) selectRow(target.closest(".row"));
    if (target.dataset.copy) navigator.clipboard.writeText(target.dataset.copy).then(() => { target.textContent = "copied"; });
  };
  byId("kind").onchange = ({ target }) => setView({ kind: indexOrNull(run.kinds, target.value) });
  byId("order").onchange = ({ target }) => setView({ order: target.value });
  byId("value").onchange = ({ target }) => selectValue(indexOrNull(run.values.label, target.value.trim()));
  byId("value").onkeyup = ({ target, key }) => { if (key === "Enter" || key === "Escape") target.blur(); };
  listenToCluster(byId("map"));
  listenToTimeline(byId("time"), byId("range"));
}

// Returns the node or the message at a position in the cluster. A node covers the messages below it.
function selectionInCluster({ offsetX, offsetY }) {
  const position = [offsetX, offsetY];
  const nodeWithin = (margin) => nearest(run.present, (node) => layout.points[node], position, layout.radius + margin);
  const mark = nodeWithin(2) === null ? nearestMark(layout.marks, position) : null;
  return mark?.selection ?? { node: nodeWithin(8) };
}

// A click selects a node or a message. A second click on a node clears the selection.
function listenToCluster(map) {
  map.onpointermove = (event) => { map.title = tooltipText(selectionInCluster(event)); };
  map.onclick = (event) => {
    const { node, message } = selectionInCluster(event);
    if (message !== undefined) jump({ message }); else setView({ node: node === view.node && view.message === null ? null : node });
    if (view.message !== null || view.node !== null) revealDetails();
  };
}

// Goes to a row in a drawing of the failure, and selects its request or its message.
function selectRow(row) {
  const { number, at: sent } = run.operations, at = timeOfRow(row);
  const operation = number.findLastIndex((number, operation) => number === +row.dataset.operation && sent[operation] <= at);
  const [message = null] = messagesAt(at, +row.dataset.src, +row.dataset.dst);
  jump(operation < 0 ? { at, message } : { at, operation, node: null });
}

// Returns the item whose point is nearest to a position, or null if none is within `maxDistance`.
function nearest(items, pointOf, [x, y], maxDistance) {
  const distances = items.map(pointOf).map((point) => Math.hypot(x - point[0], y - point[1]));
  return items[distances.indexOf(distances.reduce((min, distance) => Math.min(min, distance), maxDistance))] ?? null;
}

// Returns the mark whose line is nearest to a position, or null if none is near.
function nearestMark(marks, [x, y]) {
  const nearestPoint = ({ from, to }) => {
    const right = to[0] - from[0], down = to[1] - from[1];
    return between(from, to, clamp(((x - from[0]) * right + (y - from[1]) * down) / (right * right + down * down || 1), 0, 1));
  };
  return nearest(marks, nearestPoint, [x, y], 7);
}

// Returns the message or the request near the pointer, or else the node whose name it points at.
function selectionAt({ clientX, clientY }) {
  const box = byId("rows").getBoundingClientRect(), x = clientX - box.left, y = clientY - box.top;
  return nearestMark(rows.marks, [x, y])?.selection ?? (x < gutter() && rows.nodeAt(y) >= 0 ? { node: rows.nodeAt(y) } : {});
}

// A drag moves the cursor, or selects a time range with Shift. A click also selects what is below it.
function listenToTimeline(timeline, range) {
  const timeAt = ({ clientX }) => clamp(timeAxis().at(clientX - byId("rows").getBoundingClientRect().left), view.from, view.until);
  let press = null;
  timeline.onpointerdown = (event) => {
    if (event.button !== 0 || event.target.closest("label")) return;
    timeline.setPointerCapture(event.pointerId);
    press = event;
    if (!press.shiftKey) jump({ at: timeAt(press) });
  };
  timeline.onpointermove = (event) => {
    byId("tip").textContent = press ? "" : tooltipText(selectionAt(event));
    if (!press) return;
    if (!press.shiftKey) return jump({ at: timeAt(event) });
    const [left, right] = [press, event].map(timeAt).map(timeAxis().x).sort(ascending);
    Object.assign(range.style, { left: `${left}px`, width: `${right - left}px` });
  };
  timeline.onpointerup = (event) => {
    if (!press) return;
    const isClick = Math.abs(event.clientX - press.clientX) < 4, [from, until] = [press, event].map(timeAt).sort(ascending);
    const selection = isClick && !press.shiftKey ? selectionAt(event) : {};
    if (Object.keys(selection).length > 0) {
      setView(selection);
      revealDetails();
    }
    if (!isClick && press.shiftKey) setView({ from, until, at: from });
  };
  timeline.onlostpointercapture = () => { [press, range.style.width] = [null, 0]; };
  timeline.onwheel = (event) => {
    if (!event.ctrlKey && !event.shiftKey) return;
    event.preventDefault();
    zoom(Math.exp((event.deltaY || event.deltaX) / 400), timeAt(event));
  };
}
