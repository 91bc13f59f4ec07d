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
 * @property {Fault[]} cuts
 * @property {boolean} hasAbsentHolders Whether some of these nodes are not cut off, but down or paused.
 *
 * @typedef {({ outage: Outage } | Separation) & { endedAt?: number }} Obstacle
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
    const used = new Set();
    let hasAbsentHolders = false;
    for (const holder of this.listHolders(value, time)) {
      const cut = active.find((fault) => this.isCutBy(fault, holder, node));
      if (cut) used.add(cut);
      else if (this.findOutage(holder, time)) hasAbsentHolders = true;
      else return undefined;
    }

    const cuts = active.filter((fault) => used.has(fault));
    return cuts.length > 0 || hasAbsentHolders ? { cuts, hasAbsentHolders } : undefined;
  }

  /**
   * Returns what keeps a value from a node at this time. The node's own outage comes first.
   * @param {number} node
   * @param {number} value
   * @param {number} time
   * @returns {Obstacle | undefined}
   */
  findPresent(node, value, time) {
    const outage = this.findOutage(node, time);
    return outage ? { outage } : this.findSeparation(node, value, time);
  }

  /**
   * Returns the present obstacle, or else the one that has ended last since the value exists.
   * @param {number} node A node that lacks the value.
   * @param {number} value
   * @param {number} time
   * @returns {Obstacle | undefined}
   */
  find(node, value, time) {
    const present = this.findPresent(node, value, time);
    if (present) return present;

    const { faults, changes, changesOf, outagesOf } = this.history;
    const start = changes.at[changesOf(value)[0]];
    const ends = [...faults, ...outagesOf(node)].map(({ until }) => until);
    for (const endedAt of ends.filter((end) => start < end && end <= time).sort((one, other) => other - one)) {
      // A node that still had the value then has lost it for another reason.
      if (this.listHolders(value, endedAt - 1).has(node)) return undefined;
      const earlier = this.findPresent(node, value, endedAt - 1);
      if (earlier) return { ...earlier, endedAt };
    }
    return undefined;
  }
}

// Other scripts of the page use this class.
Object.assign(globalThis, { Obstacles });
