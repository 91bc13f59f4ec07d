// Plays a run: busy times pass slowly, and the time between them fast. A stretched time axis has the same scale.

// The share of the playback in which events happen, evenly distributed over them. The rest is distributed over the time.
const SHARE_OF_EVENTS = 0.7;
const PLAYBACK_SECONDS = 14;

// The id of the next animation frame, or 0 while the run is paused.
let playing = 0;

// Returns the times at which something happens that the drawings show, in ascending order.
const eventsOf = (run, value) => run.spreads[value]?.at ?? { values: run.changes, members: run.periods, requests: run.operations }[run.shows].at;

const interpolator = (xs, ys) => (x) => {
  const next = clamp(lowerBound(xs, x), 1, xs.length - 1), length = xs[next] - xs[next - 1];
  return length > 0 ? ys[next - 1] + (x - xs[next - 1]) / length * (ys[next] - ys[next - 1]) : ys[next];
};

// Maps times to positions from 0 to 1, and back.
const stretchedScale = memoized((run, from, until, value) => {
  const events = eventsOf(run, value), first = lowerBound(events, from), last = lowerBound(events, until + 1), count = last - first;
  const times = [from], positions = [0];
  const add = (time, share) => {
    const end = clamp(time, times.at(-1), until), passed = (end - times.at(-1)) / (until - from);
    positions.push(positions.at(-1) + (count === 0 ? passed : (1 - SHARE_OF_EVENTS) * passed + SHARE_OF_EVENTS * share));
    times.push(end);
  };
  // Within a burst, time passes evenly, so that curves keep their shape.
  const gap = (until - from) / 25, margin = Math.max(run.medianLatency, gap / 100);
  // In a large cluster, the repairs after a burst leave no gap. So a burst also ends if it has nine of ten events in a short time.
  const p90 = first + Math.floor(0.9 * count), tail = count > 100 && events[p90] - events[first] < (until - from) / 7 ? p90 : last;
  for (let start = first, end; start < last; start = end) {
    for (end = start + 1; end < last && end !== tail && events[end] - events[end - 1] < gap;) end++;
    add(events[start] - margin, 0);
    add(events[end - 1] + margin, (end - start) / count);
  }
  add(until, 0);
  return { position: interpolator(times, positions), at: interpolator(positions, times) };
});

// Returns the scale for the spread of the selected value, or else for the visible time range.
function playbackScale() {
  const { at = [], isLost } = run.spreads[view.value] ?? {};
  if (view.isStretched || at.length === 0) return stretchedScale(run, view.from, view.until, view.value);
  const end = isLost ? Math.min(at.at(-1) + 5 * run.grace, run.end) : at.at(-1), margin = Math.max((end - at[0]) * 0.03, run.medianLatency);
  return stretchedScale(run, Math.max(at[0] - margin, 0), Math.min(end + margin, run.end), view.value);
}

// Returns how much time of the run passes in a second of playback.
function currentPace() {
  const { position, at } = playbackScale(), [before, after] = [-0.004, 0.004].map((offset) => clamp(position(view.at) + offset, 0, 1));
  return (at(after) - at(before)) / (after - before) / PLAYBACK_SECONDS * byId("speed").value;
}

function paceText(pace) {
  const factor = pace * run.unit / 1e9;
  return factor < 0.9 ? `slowed ${+(1 / factor).toPrecision(2)}×` : factor > 1.1 ? `${+factor.toPrecision(2)}× real time` : "real time";
}

function togglePlay() {
  const scale = playbackScale(), start = scale.position(view.at);
  // A page and a value open at their worst moment. Played from there, they would show only the recovery.
  const isAtOpening = [run.open.at, worstTime(view.value)].includes(view.at);
  let position = start > 0 && start < 0.995 && !isAtOpening ? start : 0, lastFrame = performance.now();
  const advance = (now) => {
    position = Math.min(position + Math.max(now - lastFrame, 0) / 1000 / PLAYBACK_SECONDS * byId("speed").value, 1);
    lastFrame = now;
    setView({ at: scale.at(position) });
    playing = position < 1 ? requestAnimationFrame(advance) : 0;
  };
  if (playing) jump({}); else advance(lastFrame);
}

// Pauses, and changes the view.
function jump(changes) {
  cancelAnimationFrame(playing);
  playing = 0;
  setView(changes);
}
