// What each node knows, and what is wrong with it, at any time.

const [STALE, DOWN, PAUSED, SUSPECTED, REMOVED, SYNCING] = [0, 1, 2, 3, 4, 5];

// Returns all times at which a node gains or loses a value, in order.
function changesOf({ news, lives, nodes, labels, end }) {
  const changes = { at: [], node: [], value: [] }, known = new Uint8Array(Math.ceil(nodes * labels.length / 8));
  const hold = (at, node, value, holds) => {
    const index = value * nodes + node, bit = 1 << (index & 7);
    if ((known[index >>> 3] & bit) !== 0 === holds) return;
    known[index >>> 3] ^= bit;
    changes.at.push(at); changes.node.push(node); changes.value.push(value);
  };
  let life = 0;
  const wipeUntil = (until) => {
    for (; lives.at[life] <= until; life++) {
      if (lives.kind[life] === WIPED) labels.forEach((_, value) => hold(lives.at[life], lives.node[life], value, false));
    }
  };
  for (let index = 0; index < news.count; index++) {
    const isGone = news.how[index] === MISSING && news.message[index] < 0;
    if (news.how[index] > REPAIR && !isGone) continue;
    wipeUntil(news.at[index]);
    hold(news.at[index], news.node[index], news.value[index], !isGone);
  }
  wipeUntil(end);
  return changes;
}

// Returns for each value the times at which the number of nodes with it changed, and these numbers.
function spreadsOf({ changes, labels, nodes, present, values }) {
  const changesOfValue = groupBy(changes.value, labels.length);
  return labels.map((_, value) => {
    const indices = changesOfValue(value), at = Float64Array.from(indices, (index) => changes.at[index]), holds = new Uint8Array(nodes);
    let holders = 0;
    const count = Uint32Array.from(indices, (index) => (holders += (holds[changes.node[index]] ^= 1) === 1 ? 1 : -1));
    const isLost = holders < present.length && values.acked[value] < Infinity && values.forgiven[value] === Infinity;
    return { at, count, isLost, first: at[0] ?? Infinity, last: at.at(-1) ?? -Infinity };
  });
}

// Moving to another time costs as much as there are changes in between, in both directions: each change turns one flag.
class State {
  constructor(run) {
    const values = run.labels.length;
    Object.assign(this, { run, at: -1, next: 0, known: new Uint8Array(Math.ceil(run.nodes * values / 8)), holders: new Uint32Array(values) });
  }

  seek(at) {
    const times = this.run.changes.at;
    while (this.next < times.length && times[this.next] <= at) this.turn(this.next++);
    while (this.next > 0 && times[this.next - 1] > at) this.turn(--this.next);
    this.at = at;
    return this;
  }

  turn(change) {
    const { node, value } = this.run.changes, index = value[change] * this.run.nodes + node[change];
    this.known[index >>> 3] ^= 1 << (index & 7);
    this.holders[value[change]] += this.knows(node[change], value[change]) ? 1 : -1;
  }

  knows(node, value) {
    const index = value * this.run.nodes + node;
    return (this.known[index >>> 3] >> (index & 7) & 1) === 1;
  }

  // Returns what is wrong with a node: for each kind of period, how many other nodes think so.
  troubles(node) {
    const { periods, periodsOf } = this.run, troubles = [0, 0, 0, 0, 0, 0];
    for (const index of periodsOf(node)) {
      if (periods.at[index] > this.at) break;
      if (this.at < periods.until[index]) troubles[periods.kind[index]] = periods.count[index];
    }
    return troubles;
  }

  // Returns how many old values a node lacks.
  missing(node) {
    const { acked, forgiven } = this.run.values, { patience } = this.run;
    return acked.reduce((count, at, value) => count + (at + patience <= this.at && this.at < forgiven[value] && !this.knows(node, value) ? 1 : 0), 0);
  }
}
