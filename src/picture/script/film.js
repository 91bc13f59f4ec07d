// The pace of a run that plays: busy times pass slowly, and the time between them fast. A stretched time axis has the same scale.

// The share of the film in which events happen, evenly distributed over them. The rest is distributed over the time.
const SHARE_OF_EVENTS = 0.7;
const SECONDS = 14;

// Maps times to positions in the film, from 0 to 1, and back. `events` are times in ascending order.
function filmOf(run, from, until, events) {
  const times = [from], positions = [0], first = lowest(events, from), last = lowest(events, until + 1), count = last - first;
  const add = (time, share) => {
    const end = Math.min(Math.max(time, times.at(-1)), until), passed = (end - times.at(-1)) / (until - from);
    positions.push(positions.at(-1) + (count === 0 ? passed : (1 - SHARE_OF_EVENTS) * passed + SHARE_OF_EVENTS * share));
    times.push(end);
  };
  // Within a burst, time passes evenly, so that curves keep their shape.
  const gap = (until - from) / 25, margin = Math.max(run.messages.usual, gap / 100);
  // In a large cluster, the repairs after a burst leave no gap. So a burst also ends if it has nine of ten events in a short time.
  const most = first + Math.floor(0.9 * count), tail = count > 100 && events[most] - events[first] < (until - from) / 7 ? most : last;
  for (let start = first, end; start < last; start = end) {
    for (end = start + 1; end < last && end !== tail && events[end] - events[end - 1] < gap;) end++;
    add(events[start] - margin, 0);
    add(events[end - 1] + margin, (end - start) / count);
  }
  add(until, 0);
  const between = (xs, ys) => (x) => {
    const next = Math.min(Math.max(lowest(xs, x), 1), xs.length - 1), length = xs[next] - xs[next - 1];
    return length > 0 ? ys[next - 1] + (x - xs[next - 1]) / length * (ys[next] - ys[next - 1]) : ys[next];
  };
  return { from, until, position: between(times, positions), at: between(positions, times) };
}

// Returns the times at which something happens that the drawings show.
function eventsOf(run, value) {
  if (value !== null) return run.spreads[value].at;
  return { values: run.changes.at, members: run.periods.at, requests: run.operations.at }[run.shows];
}

// Returns the film of the selected value, or else of the visible time range.
function filmFor(run, view) {
  if (view.film) return view.film;
  const spread = view.value === null ? null : run.spreads[view.value], key = [view.value, view.from, view.until].join();
  if (run.film?.key === key) return run.film.film;
  let { from, until } = view;
  if (spread && spread.at.length > 0) {
    const end = spread.isLost ? Math.min(spread.last + 5 * run.patience, run.end) : spread.last;
    const margin = Math.max((end - spread.first) * 0.03, run.messages.usual);
    [from, until] = [Math.max(spread.first - margin, 0), Math.min(end + margin, run.end)];
  }
  run.film = { key, film: filmOf(run, from, until, eventsOf(run, view.value)) };
  return run.film.film;
}

// Returns how much time of the run passes in a second of the film.
function paceAt(film, at, speed) {
  const position = film.position(at), [before, after] = [Math.max(position - 0.004, 0), Math.min(position + 0.004, 1)];
  return (film.at(after) - film.at(before)) / (after - before) / SECONDS * speed;
}

function paceText(run, pace) {
  const factor = pace * run.unit / 1e9;
  return factor < 0.9 ? `slowed ${+(1 / factor).toPrecision(2)}×` : factor > 1.1 ? `${+factor.toPrecision(2)}× real time` : "real time";
}
