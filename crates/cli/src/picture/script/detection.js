// Finds when all nodes knew that a member was gone. It draws nothing.
//
// The rule is that of the figure `all_know`: the first time at which no live node lists the member.

/**
 * @typedef {object} Absence A period in which a node is down, has left, or is paused forever.
 * @property {number} node
 * @property {number} from
 * @property {number} until Infinity if it lasts to the end of the run.
 *
 * @typedef {Record<"at" | "node" | "peer" | "isListed", number[]>} Listings
 *   The changes of member lists. A peer of Infinity stands for all members.
 *
 * @typedef {object} Detection
 * @property {number | null} at When no live node listed the member any more, or null if that never happened.
 * @property {number} liveCount The number of live nodes at that time, or else at the end of the absence.
 * @property {number} unawareCount How many of them still listed the member.
 *
 * @typedef {{ at: number, node: number, isLive?: boolean, isListed?: boolean }} ObserverChange
 */

/**
 * Returns what has happened to the observers of an absence before its end, in the order of time.
 * Within an instant, failures and starts come before the changes of lists.
 * @param {{ listings: Listings, absences: Absence[] }} run
 * @param {Absence} absence
 * @returns {ObserverChange[]}
 */
function listObserverChanges({ listings, absences }, absence) {
  /** @type {ObserverChange[]} */
  const changes = absences.flatMap(({ node, from, until }) => [{ at: from, node, isLive: false }, { at: until, node, isLive: true }]);
  for (const [row, peer] of listings.peer.entries()) {
    if (peer !== absence.node && peer !== Infinity) continue;
    changes.push({ at: listings.at[row], node: listings.node[row], isListed: listings.isListed[row] === 1 });
  }
  return changes.filter(({ at }) => at < absence.until).sort((one, other) => one.at - other.at);
}

/**
 * Returns when all live nodes among `observers` knew of an absence.
 * @param {{ listings: Listings, absences: Absence[] }} run
 * @param {Absence} absence
 * @param {number[]} observers
 * @returns {Detection}
 */
function findDetection(run, absence, observers) {
  const members = new Set(observers);
  const live = new Set(observers);
  const unaware = new Set();
  const changes = listObserverChanges(run, absence);
  for (const [index, { at, node, isLive, isListed }] of changes.entries()) {
    if (isLive === false) live.delete(node);
    if (isLive && members.has(node)) live.add(node);
    if (isListed && live.has(node)) unaware.add(node); else unaware.delete(node);

    const endsInstant = changes[index + 1]?.at !== at;
    if (endsInstant && at >= absence.from && live.size > 0 && unaware.size === 0) return { at, liveCount: live.size, unawareCount: 0 };
  }
  return { at: null, liveCount: live.size, unawareCount: unaware.size };
}

// Other scripts of the page use this function.
Object.assign(globalThis, { findDetection });
