// Searching in columns, and caching.

const clamp = (number, min, max) => Math.min(Math.max(number, min), max);
const ascending = (one, other) => one - other;
const indexOrNull = (list, item) => (list.includes(item) ? list.indexOf(item) : null);

// Binary search: returns the index of the first number that is not less than `min`.
function lowerBound(numbers, min) {
  let low = 0, high = numbers.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (numbers[middle] < min) low = middle + 1; else high = middle;
  }
  return low;
}

// Returns the rows in which a column has a value.
function rowsWith(column, value) {
  const rows = [];
  for (let row = column.indexOf(value); row >= 0; row = column.indexOf(value, row + 1)) rows.push(row);
  return rows;
}

// Like `rowsWith`, for many lookups in one column.
function indexBy(column) {
  const rows = [];
  column.forEach((value, row) => (rows[value] ??= []).push(row));
  return (value) => rows[value] ?? [];
}

// Caches the result of a function for its latest arguments.
function memoized(compute) {
  let latest = null, result;
  return (...args) => {
    if (!latest?.every((arg, index) => arg === args[index])) [latest, result] = [args, compute(...args)];
    return result;
  };
}
