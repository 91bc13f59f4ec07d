// What each node knows, and what is wrong with it, at any time.

const [STALE, DOWN, PAUSED, SUSPECTED, REMOVED, SYNCING, REMOVED_BY_MISTAKE] = [0, 1, 2, 3, 4, 5, 6];

// Returns the periods in which nodes are not live: they are down, have left, or are paused forever.
// crates/cli/src/picture/periods.rs has the same rule.
function listAbsences({ periods: { at, length, node, kind }, end }) {
  const absences = [], latest = [];
  kind.forEach((kind, period) => {
    const until = at[period] + length[period] < end ? at[period] + length[period] : NONE;
    const isAbsent = kind === DOWN || kind === PAUSED && until === NONE;
    if (!isAbsent) return;

    // A node that is paused while it is down does not come back in between.
    const previous = latest[node[period]];
    if (previous?.until >= at[period]) {
      previous.until = Math.max(previous.until, until);
      return;
    }
    latest[node[period]] = { node: node[period], from: at[period], until };
    absences.push(latest[node[period]]);
  });
  return absences;
}

// Returns `changes`: all times at which a node gains or loses a value, in order. And `spreads`: for each value the times at which the number of
// nodes with it changed, and these numbers.
function replayUpdates(run) {
  const { updates, lifecycle, values } = run, state = new State(run), wipes = rowsWith(lifecycle.kind, WIPED);
  const changes = { at: [], node: [], value: [] }, spreads = values.label.map(() => ({ at: [], count: [] }));
  const set = (at, node, value, knows) => {
    if (state.knows(node, value) === knows) return;
    state.flip(node, value);
    changes.at.push(at); changes.node.push(node); changes.value.push(value);
    spreads[value].at.push(at); spreads[value].count.push(state.holders[value]);
  };
  const wipeUntil = (until) => {
    while (lifecycle.at[wipes[0]] <= until) {
      const wipe = wipes.shift();
      spreads.forEach((_, value) => set(lifecycle.at[wipe], lifecycle.node[wipe], value, false));
    }
  };
  updates.kind.forEach((kind, update) => {
    const isGone = kind === MISSING && updates.message[update] === NONE;
    if (kind > REPAIR && !isGone) return;
    wipeUntil(updates.at[update]);
    set(updates.at[update], updates.node[update], updates.value[update], !isGone);
  });
  wipeUntil(run.end);
  const isLost = (value) => state.holders[value] < run.present.length && values.ackedAt[value] !== NONE && values.forgivenAt[value] === NONE;
  return { changes, spreads: spreads.map((spread, value) => ({ ...spread, isLost: isLost(value) })) };
}

// Moving to another time costs as much as there are changes in between, in both directions: each change flips one bit.
class State {
  constructor(run) {
    const values = run.values.label.length;
    Object.assign(this, { run, at: -1, next: 0, known: new Uint8Array(Math.ceil(run.nodes * values / 8)), holders: new Uint32Array(values) });
  }

  seek(time) {
    const { at, node, value } = this.run.changes;
    for (; at[this.next] <= time; this.next++) this.flip(node[this.next], value[this.next]);
    for (; at[this.next - 1] > time; this.next--) this.flip(node[this.next - 1], value[this.next - 1]);
    this.at = time;
    return this;
  }

  flip(node, value) {
    const index = value * this.run.nodes + node;
    this.known[index >>> 3] ^= 1 << (index & 7);
    this.holders[value] += this.knows(node, value) ? 1 : -1;
  }

  knows(node, value) {
    const index = value * this.run.nodes + node;
    return (this.known[index >>> 3] >> (index & 7) & 1) === 1;
  }

  // Returns what is wrong with a node: for each kind of period, how many other nodes think so.
  troubles(node) {
    const { at, length, kind, count } = this.run.periods, troubles = [0, 0, 0, 0, 0, 0, 0];
    for (const period of this.run.periodsOf(node)) {
      if (at[period] > this.at) break;
      // A period that the end of the run cuts short includes that instant.
      const until = at[period] + length[period];
      if (this.at < until || until >= this.run.end) troubles[kind[period]] = count[period];
    }
    return troubles;
  }

  liveNodes() {
    const absent = new Set(this.run.absences.filter((absence) => isActive(absence, this.at)).map(({ node }) => node));
    return this.run.present.filter((node) => !absent.has(node));
  }

  // Returns whether a value should have reached all nodes by now.
  isOld(value) {
    const { values: { ackedAt, forgivenAt }, grace } = this.run;
    return ackedAt[value] + grace <= this.at && this.at < forgivenAt[value];
  }

  // Returns how many old values a node lacks.
  missing(node) {
    return this.run.values.label.filter((_, value) => this.isOld(value) && !this.knows(node, value)).length;
  }

  // Returns the latest requests so far, the newest first.
  latestRequests(max) {
    const count = lowerBound(this.run.operations.at, this.at + 1);
    return Array.from({ length: Math.min(count, max) }, (_, index) => count - 1 - index);
  }

  // Returns whether the page has all messages and the exact counts of suspicions at this time.
  hasAllMessages(time = this.at) {
    return this.run.messagePeriods.some(([from, until]) => from <= time && time <= until);
  }

  // Returns whether the page has the log lines of this time.
  hasLogs() {
    return this.run.logPeriod[0] <= this.at && this.at <= this.run.logPeriod[1];
  }

  // Returns the latest log lines of a node so far, the oldest first.
  latestLines(node, max) {
    const lines = this.run.linesOf(node), count = lowerBound(lines, lowerBound(this.run.logs.at, Math.floor(this.at) + 1));
    return this.hasLogs() ? lines.slice(Math.max(count - max, 0), count) : [];
  }

  // Returns the requests without an answer.
  openRequests() {
    const { at, took, outcome } = this.run.operations;
    return this.latestRequests(400).filter((operation) => outcome[operation] === OPEN || at[operation] + took[operation] > this.at);
  }
}
