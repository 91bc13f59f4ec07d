// Moves the sides of a partition apart, so that each can have a frame of its own. It draws nothing.

/**
 * @typedef {number[]} Point The x and the y, in pixels.
 * @typedef {object} Arrangement
 * @property {Point[]} points The position of each node.
 * @property {number} scale The factor by which the distances within a side have shrunk.
 * @property {number} slack The share of the canvas that the sides leave free; negative if they had to shrink.
 */

/**
 * Returns the lowest and the highest coordinate of some nodes.
 * @param {Point[]} points
 * @param {number[]} nodes
 * @param {number} axis 0 for x, 1 for y.
 */
function extentOf(points, nodes, axis) {
  let min = Infinity;
  let max = -Infinity;
  for (const node of nodes) {
    min = Math.min(min, points[node][axis]);
    max = Math.max(max, points[node][axis]);
  }
  return { min, max };
}

/**
 * Puts the sides one after the other along an axis, in the room that the cluster had, or in as much of the canvas as they need.
 * @param {Point[]} points
 * @param {number[][]} sides
 * @param {number} minGap
 * @param {number} axis
 * @param {number} length The size of the canvas along the axis.
 * @returns {Arrangement}
 */
function stackSides(points, sides, minGap, axis, length) {
  const whole = extentOf(points, sides.flat(), axis);
  const parts = sides.map((nodes) => ({ nodes, ...extentOf(points, nodes, axis) }));
  parts.sort((one, other) => one.min + one.max - other.min - other.max);

  const gapCount = sides.length - 1;
  const needed = parts.reduce((sum, part) => sum + part.max - part.min, 0);
  const room = Math.max(whole.max - whole.min, Math.min(needed + gapCount * minGap, length - minGap));
  const available = Math.max(room - gapCount * minGap, room / 4);
  const scale = needed > available ? available / needed : 1;
  const gap = (room - scale * needed) / gapCount;

  const moved = points.map((point) => [...point]);
  let start = Math.min(whole.min, (length - room) / 2);
  for (const { nodes, min, max } of parts) {
    for (const node of nodes) moved[node][axis] = start + scale * (points[node][axis] - min);
    start += scale * (max - min) + gap;
  }
  return { points: moved, scale, slack: 1 - (needed + sides.length * minGap) / length };
}

/**
 * Puts two or more sides next to each other or below each other, whichever fits better. Each side keeps its part of the cluster's shape.
 * @param {Point[]} points
 * @param {number[][]} sides The nodes of each side.
 * @param {number} minGap The distance between nodes of different sides, in pixels.
 * @param {{ width: number, height: number }} canvas
 * @returns {Arrangement}
 */
function separateSides(points, sides, minGap, { width, height }) {
  const across = stackSides(points, sides, minGap, 0, width);
  const down = stackSides(points, sides, minGap, 1, height);
  return across.slack >= down.slack ? across : down;
}

/**
 * Returns the distance between the two nearest points. It takes quadratic time.
 * @param {Point[]} points
 */
function findMinDistance(points) {
  let minSquare = Infinity;
  for (const [index, [x, y]] of points.entries()) {
    for (const other of points.slice(0, index)) minSquare = Math.min(minSquare, (other[0] - x) ** 2 + (other[1] - y) ** 2);
  }
  return Math.sqrt(minSquare);
}

// Other scripts of the page use these functions.
Object.assign(globalThis, { extentOf, findMinDistance, separateSides });
