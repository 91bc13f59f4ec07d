// Measures how long a group of nodes takes, so that regions can be compared. It draws nothing.

/**
 * @param {number[]} times
 * @returns {number | null} The time that half of them keep, or null if there are none.
 */
function findMedian(times) {
  return Float64Array.from(times).sort()[Math.floor((times.length - 1) / 2)] ?? null;
}

/**
 * Returns the median time from the request for a value until all these nodes have received it.
 * A value that one of them never receives counts as Infinity.
 * @param {object} run
 * @param {Record<"askedAt" | "ackedAt" | "forgivenAt", number[]>} run.values
 * @param {Record<"at" | "node", number[]>} run.updates
 * @param {(value: number) => number[]} run.arrivalsOf
 * @param {number[]} nodes
 */
function measureSpread({ values, updates, arrivalsOf }, nodes) {
  const times = [];
  for (const [value, askedAt] of values.askedAt.entries()) {
    const isOwed = values.ackedAt[value] < Infinity && values.forgivenAt[value] === Infinity;
    if (!isOwed || nodes.length === 0) continue;

    const waiting = new Set(nodes);
    let lastArrival = Infinity;
    for (const update of arrivalsOf(value)) {
      if (waiting.delete(updates.node[update])) lastArrival = updates.at[update];
    }
    times.push(waiting.size > 0 ? Infinity : lastArrival - askedAt);
  }
  return findMedian(times);
}

/**
 * Returns the median time in which these nodes answer the requests that succeed.
 * @param {{ operations: Record<"node" | "took" | "outcome", number[]> }} run An outcome of 1 is a success.
 * @param {number[]} nodes
 */
function measureAnswers({ operations: { node, took, outcome } }, nodes) {
  const members = new Set(nodes);
  return findMedian(took.filter((_, row) => outcome[row] === 1 && members.has(node[row])));
}

// Other scripts of the page use these functions.
Object.assign(globalThis, { measureAnswers, measureSpread });
