// Keys, buttons and the pointer.

function play() {
  if (playing) return pause();
  const film = filmFor(run, view), start = film.position(view.at);
  playing = { position: start > 0 && start < 0.995 ? start : 0, last: performance.now() };
  byId("play").textContent = "❚❚ pause";
  const advance = (now) => {
    if (!playing) return;
    playing.position = Math.min(playing.position + Math.max(now - playing.last, 0) / 1000 / SECONDS * byId("speed").value, 1);
    playing.last = now;
    look({ at: film.at(playing.position) });
    if (playing.position < 1) requestAnimationFrame(advance); else pause();
  };
  requestAnimationFrame(advance);
}

function pause() {
  if (!playing) return;
  playing = null;
  byId("play").textContent = "▶ play";
  paintSoon();
}

function stretch(isStretched) {
  look({ isStretched });
  byId("stretch").setAttribute("aria-pressed", isStretched);
}

// Goes to the next or the previous event, or to the beginning or the end of a fault.
function step(direction) {
  const events = eventsOf(run, view.value), next = direction > 0 ? lowest(events, view.at + 0.5) : lowest(events, view.at - 0.5) - 1;
  const times = [events[next], ...run.faults.flatMap((fault) => [fault.from, fault.until])].filter((at) => (at - view.at) * direction >= 0.5);
  if (times.length > 0) moveTo(direction > 0 ? Math.min(...times) : Math.max(...times));
}

const moveTo = (at) => { pause(); look({ at }); };
const move = (share) => moveTo(view.at + share * (view.until - view.from));
const zoom = (factor, middle = view.at) => look({ from: middle - (middle - view.from) * factor, until: middle + (view.until - middle) * factor });
const KEYS = {
  " ": play, n: () => step(1), p: () => step(-1), ArrowLeft: () => move(-0.01), ArrowRight: () => move(0.01), PageUp: () => move(-0.1),
  PageDown: () => move(0.1), Home: () => moveTo(view.from), End: () => moveTo(view.until), "+": () => zoom(0.5), "=": () => zoom(0.5),
  "-": () => zoom(2), 0: () => look({ from: 0, until: run.end }), e: () => stretch(!view.isStretched), Escape: () => look({ ...NOTHING }),
};

function listen() {
  addEventListener("keydown", (event) => {
    const isUsed = event.target.closest?.("input, select") || [" ", "Enter"].includes(event.key) && event.target.closest?.("button, summary, a");
    if (isUsed || event.ctrlKey || event.metaKey || event.altKey || !(event.key in KEYS)) return;
    event.preventDefault();
    KEYS[event.key]();
  });
  const buttons = { play, previous: KEYS.p, next: KEYS.n, in: KEYS["+"], out: KEYS["-"], all: KEYS[0], stretch: KEYS.e };
  for (const [id, act] of Object.entries(buttons)) byId(id).addEventListener("click", act);
  const onChange = (id, act) => byId(id).addEventListener("change", (event) => act(event.target.value.trim()));
  onChange("kind", (kind) => look({ kind: kind === "" ? null : +kind }));
  onChange("order", (order) => look({ order }));
  onChange("value", (label) => (run.labels.includes(label) ? follow(run.labels.indexOf(label)) : look({ ...NOTHING })));
  byId("map").addEventListener("click", (event) => {
    const distance = (node) => Math.hypot(event.offsetX - plan.x[node], event.offsetY - plan.y[node]);
    const node = run.present.reduce((one, other) => (distance(other) < distance(one) ? other : one));
    look({ node: distance(node) < plan.radius + 8 && node !== view.node ? node : null });
  });
  for (const button of document.querySelectorAll("button[data-copy]")) {
    button.addEventListener("click", () => navigator.clipboard.writeText(button.dataset.copy).then(() => { button.textContent = "copied"; }));
  }
  listenToTime(byId("time"), byId("range"));
}

// Returns the message or the request nearest to the pointer, if one is near.
function markAt(event) {
  const box = byId("rows").getBoundingClientRect(), x = event.clientX - box.left, y = event.clientY - box.top;
  const distance = ({ from, to }) => {
    const right = to[0] - from[0], down = to[1] - from[1], length = right * right + down * down || 1;
    const [nearX, nearY] = partOf(from, to, Math.min(Math.max(((x - from[0]) * right + (y - from[1]) * down) / length, 0), 1));
    return Math.hypot(x - nearX, y - nearY);
  };
  const mark = rows.marks.reduce((best, mark) => (distance(mark) < (best ? distance(best) : 7) ? mark : best), null);
  return mark ?? (x < GUTTER && y >= 0 ? { node: rows.nodeAt(y) } : null);
}

// A drag moves the cursor, or selects a time range with Shift. A click also selects what is below it.
function listenToTime(time, range) {
  const axis = () => axisOf(view, time.clientWidth);
  const timeAt = (event) => Math.min(Math.max(axis().at(event.clientX - byId("rows").getBoundingClientRect().left), view.from), view.until);
  let start = null;
  time.addEventListener("pointerdown", (event) => {
    if (event.button !== 0 || event.target.closest("label")) return;
    time.setPointerCapture(event.pointerId);
    start = { at: timeAt(event), x: event.clientX, isRange: event.shiftKey };
    if (!start.isRange) moveTo(start.at);
  });
  time.addEventListener("pointermove", (event) => {
    const mark = start ? null : markAt(event), at = timeAt(event);
    byId("tip").textContent = mark && !("node" in mark) ? markText(run, mark) : "";
    if (start && !start.isRange) moveTo(at);
    range.hidden = !start?.isRange;
    if (range.hidden) return;
    const [left, right] = [start.at, at].map(axis().x).sort((one, other) => one - other);
    Object.assign(range.style, { left: `${left}px`, width: `${right - left}px` });
  });
  time.addEventListener("pointerup", (event) => {
    if (!start) return;
    const { at, x, isRange } = start, isClick = Math.abs(event.clientX - x) < 4, mark = isClick && !isRange ? markAt(event) : null;
    const [from, until] = [at, timeAt(event)].sort((one, other) => one - other);
    [start, range.hidden] = [null, true];
    if (mark) look(mark.node === undefined ? { message: mark.message ?? null, operation: mark.operation ?? null } : { node: mark.node });
    else if (isRange && !isClick) look({ from, until, at: from });
  });
  time.addEventListener("pointercancel", () => { [start, range.hidden] = [null, true]; });
  time.addEventListener("wheel", (event) => {
    if (!event.ctrlKey && !event.shiftKey) return;
    event.preventDefault();
    zoom(Math.exp((event.deltaY || event.deltaX) / 400), timeAt(event));
  }, { passive: false });
}
