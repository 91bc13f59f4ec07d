// Finds the faults that keep a value from a node, at any time. It draws nothing, and knows no messages.

/**
 * @typedef {object} Fault
 * @property {number} from
 * @property {number} until
 * @property {number[][][] | null} groups The ranges of nodes on each side of a cut.
 * @property {boolean} isOneWay
 *
 * @typedef {object} Outage A period in which a node is down or paused.
 * @property {number} from
 * @property {number} until
 * @property {"down" | "paused"} kind
 *
 * @typedef {object} History
 * @property {Fault[]} faults
 * @property {number} end The end of the run.
 * @property {Record<"at" | "node", number[]>} changes The times at which a node gains or loses a value.
 * @property {(value: number) => number[]} changesOf The rows of a value in `changes`.
 * @property {(node: number) => Outage[]} outagesOf
 *
 * @typedef {object} Separation What is between a node and all nodes that have a value.
 * @property {number} from When the last of its cuts and outages began.
 * @property {number} until When the first of them ends.
 * @property {Fault[]} cuts
 * @property {boolean} hasAbsentHolders Whether some of these nodes are not cut off, but down or paused.
 *
 * @typedef {Outage | Separation} Obstacle
 */

// It caches what it is asked, so it is made for one explanation.
class Obstacles {
  /** @param {History} history */
  constructor(history) {
    this.history = history;
    /** @type {Map<string, Set<number>>} The results of `listHolders`, which all nodes share. */
    this.cache = new Map();
  }

  /**
   * Returns whether a period includes a time. If the end of the run cuts it short, it includes that instant.
   * @param {{ from: number, until: number }} period
   * @param {number} time
   */
  includes({ from, until }, time) {
    return from <= time && (time < until || until >= this.history.end);
  }

  /**
   * @param {Fault} fault
   * @param {number} src
   * @param {number} dst
   * @returns {boolean} Whether the fault stops messages from `src` to `dst`.
   */
  isCutBy({ groups, isOneWay }, src, dst) {
    const [from, to] = [src, dst].map((node) =>
      (groups ?? []).findIndex((ranges) => ranges.some(([first, last]) => first <= node && node <= last)));
    return isOneWay ? from === 0 && to === 1 : from >= 0 && to >= 0 && from !== to;
  }

  /**
   * @param {number} node
   * @param {number} time
   */
  findOutage(node, time) {
    return this.history.outagesOf(node).find((outage) => this.includes(outage, time));
  }

  /**
   * @param {number} value
   * @param {number} time
   * @returns {Set<number>} The nodes that have the value.
   */
  listHolders(value, time) {
    const key = `${value} ${time}`;
    const cached = this.cache.get(key);
    if (cached) return cached;

    const { changes, changesOf } = this.history;
    const holders = new Set();
    for (const row of changesOf(value)) {
      if (changes.at[row] > time) break;
      if (!holders.delete(changes.node[row])) holders.add(changes.node[row]);
    }
    this.cache.set(key, holders);
    return holders;
  }

  /**
   * @param {number} node
   * @param {number} value
   * @param {number} time
   * @returns {Separation | undefined} Nothing if no node has the value, or if one of them can send it.
   */
  findSeparation(node, value, time) {
    const active = this.history.faults.filter((fault) => fault.groups && this.includes(fault, time));
    /** @type {Set<Fault | Outage>} */
    const parts = new Set();
    for (const holder of this.listHolders(value, time)) {
      const part = active.find((fault) => this.isCutBy(fault, holder, node)) ?? this.findOutage(holder, time);
      if (!part) return undefined;
      parts.add(part);
    }
    if (parts.size === 0) return undefined;

    const cuts = active.filter((fault) => parts.has(fault));
    const from = Math.max(...Array.from(parts, (part) => part.from));
    const until = Math.min(...Array.from(parts, (part) => part.until));
    return { from, until, cuts, hasAbsentHolders: parts.size > cuts.length };
  }

  /**
   * Returns what keeps a value from a node at this time: its own outage, a separation, or both.
   * @param {number} node
   * @param {number} value
   * @param {number} time
   * @returns {Obstacle[]}
   */
  listPresent(node, value, time) {
    return [this.findOutage(node, time), this.findSeparation(node, value, time)].filter((obstacle) => obstacle !== undefined);
  }

  /**
   * Returns the obstacles that have ended since the value exists, and since the node last had it.
   * @param {number} node
   * @param {number} value
   * @param {number} time
   * @returns {Obstacle[]}
   */
  listPast(node, value, time) {
    const { faults, end, changes, changesOf, outagesOf } = this.history;
    const start = changes.at[changesOf(value)[0]];
    const ends = [...faults, ...outagesOf(node)].map(({ until }) => until).filter((until) => start < until && until <= time && until < end);

    const past = [];
    for (const until of new Set(ends.sort((one, other) => other - one))) {
      if (this.listHolders(value, until - 1).has(node)) break;
      past.push(...this.listPresent(node, value, until - 1).filter((obstacle) => obstacle.until === until));
    }
    return past;
  }

  /**
   * Returns the first obstacle between a value and a node. If that has ended, the oldest present one follows.
   * @param {number} node A node that lacks the value.
   * @param {number} value
   * @param {number} time
   * @returns {(Obstacle & { isOver: boolean })[]}
   */
  find(node, value, time) {
    const present = this.listPresent(node, value, time).map((obstacle) => ({ ...obstacle, isOver: false }));
    const past = this.listPast(node, value, time).map((obstacle) => ({ ...obstacle, isOver: true }));
    const all = [...present, ...past].sort((one, other) => one.from - other.from);
    const oldestPresent = all.find((obstacle) => !obstacle.isOver);
    return all.filter((obstacle, index) => index === 0 || obstacle === oldestPresent);
  }
}

// Other scripts of the page use this class.
Object.assign(globalThis, { Obstacles });
