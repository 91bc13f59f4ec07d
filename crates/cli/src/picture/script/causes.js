// Finds what has led to an event. It draws nothing.
//
// `Causes` follows the tables `steps` and `causes`, which cover only a part of a long run. `Inputs` needs
// only the messages and the requests, so it works at any time, but does not know what a handler has changed.

/**
 * @typedef {object} Tables The columns of a run that are needed. crates/cli/src/picture/page-data.md describes them.
 * @property {Record<"at" | "node" | "sender", number[]> & { text: string[] }} steps
 * @property {Record<"step" | "back" | "length", number[]>} causes
 * @property {Record<"step" | "number", number[]>} stepAnswers
 * @property {Record<"at" | "src" | "dst", number[]>} messages
 */

/**
 * @param {number[]} times A column in ascending order.
 * @param {number} time
 */
function listRowsAt(times, time) {
  const rows = [];
  for (let row = times.indexOf(time); times[row] === time; row++) rows.push(row);
  return rows;
}

class Causes {
  /** @param {Tables} tables */
  constructor(tables) {
    this.tables = tables;
  }

  /**
   * Returns the rows of the messages between two nodes in one instant, and those of their steps. Both have the same order.
   * @param {number} at
   * @param {number} src
   * @param {number} dst
   * @returns {{ messages: number[], steps: number[] }}
   */
  listTwins(at, src, dst) {
    const { messages, steps } = this.tables;
    return {
      messages: listRowsAt(messages.at, at).filter((row) => messages.src[row] === src && messages.dst[row] === dst),
      steps: listRowsAt(steps.at, at).filter((row) => steps.sender[row] === src && steps.node[row] === dst),
    };
  }

  /**
   * @param {number} message
   * @returns {number | undefined} The step that gets the message.
   */
  findByMessage(message) {
    const { at, src, dst } = this.tables.messages;
    const twins = this.listTwins(at[message], src[message], dst[message]);
    return twins.steps[twins.messages.indexOf(message)];
  }

  /**
   * @param {number} step
   * @returns {number | undefined} The message that is the input of the step.
   */
  findMessage(step) {
    const { at, sender, node } = this.tables.steps;
    const twins = this.listTwins(at[step], sender[step], node[step]);
    return twins.messages[twins.steps.indexOf(step)];
  }

  /**
   * @param {number} number The number of a request, as in traces.
   * @returns {number | undefined} The step that answers it.
   */
  findByRequest(number) {
    const { stepAnswers } = this.tables;
    return stepAnswers.step[stepAnswers.number.indexOf(number)];
  }

  /**
   * @param {number} node
   * @param {number} time
   * @returns {number | undefined} The last step of the node up to that time.
   */
  findByNode(node, time) {
    const { steps } = this.tables;
    return [...steps.at.keys()].filter((row) => steps.node[row] === node && steps.at[row] <= time && steps.text[row] !== "").pop();
  }

  /**
   * @param {number} start
   * @param {number} count
   * @returns {number[]} The step and its nearest causes, at most `count` in all, in the order of the run.
   */
  list(start, count) {
    const { steps, causes } = this.tables;
    const visited = new Set(), found = [], queue = [{ step: start, distance: 0 }];
    for (let next = queue.pop(); next && found.length < count; next = queue.sort((one, other) => other.distance - one.distance).pop()) {
      const { step, distance } = next;
      if (visited.has(step)) continue;
      visited.add(step);
      if (steps.text[step] !== "") found.push(step);
      for (let row = causes.step.indexOf(step); causes.step[row] === step; row++) {
        queue.push({ step: step - causes.back[row], distance: distance + causes.length[row] });
      }
    }
    return found.sort((one, other) => one - other);
  }
}

/**
 * @typedef {object} Traffic
 * @property {Record<"at" | "sent" | "src" | "dst" | "delivery", number[]>} messages
 *   A delivery of 0 is an arrival.
 * @property {Record<"at" | "node", number[]>} operations
 *
 * @typedef {{ at: number, message?: number, operation?: number }} Input A message, or else a request.
 */

// Number of a node's latest inputs that are listed, and maximum length of the chain that ends with each.
const LATEST_INPUTS = 4;
const MAX_CHAIN = 3;

class Inputs {
  /** @param {Traffic} traffic */
  constructor(traffic) {
    this.traffic = traffic;
  }

  /**
   * Returns the input that the sender of a message got in the instant in which it sent the message.
   * @param {number} message
   * @returns {Input | undefined} Nothing if a timer has sent it, or if several inputs may have.
   */
  findTrigger(message) {
    const { messages: { at, sent, src, dst, delivery }, operations } = this.traffic;
    const time = sent[message];
    const arrivals = listRowsAt(at, time).filter((row) => dst[row] === src[message] && delivery[row] === 0);
    const requests = listRowsAt(operations.at, time).filter((row) => operations.node[row] === src[message]);
    const inputs = [
      ...arrivals.filter((row) => row < message).map((row) => ({ at: time, message: row })),
      ...requests.map((operation) => ({ at: time, operation })),
    ];
    return inputs.length === 1 ? inputs[0] : undefined;
  }

  /**
   * @param {Input} last
   * @param {number} count
   * @returns {Input[]} The input, its trigger, the trigger of that, and so on.
   */
  listChain(last, count) {
    const trigger = last.message !== undefined && count > 1 && this.findTrigger(last.message);
    return trigger ? [last, ...this.listChain(trigger, count - 1)] : [last];
  }

  /**
   * @param {number} node
   * @param {number} time
   * @returns {Input[]} The last requests and messages to the node, also dropped ones, the latest first.
   */
  listLatest(node, time) {
    const { messages, operations } = this.traffic;
    /** @type {(times: number[], nodes: number[]) => number[]} */
    const listRows = (times, nodes) => {
      const rows = [];
      for (let row = times.length - 1; row >= 0 && rows.length < LATEST_INPUTS; row--) {
        if (nodes[row] === node && times[row] <= time) rows.push(row);
      }
      return rows;
    };

    const inputs = [
      ...listRows(messages.at, messages.dst).map((message) => ({ at: messages.at[message], message })),
      ...listRows(operations.at, operations.node).map((operation) => ({ at: operations.at[operation], operation })),
    ];
    return inputs.sort((one, other) => other.at - one.at).slice(0, LATEST_INPUTS);
  }

  /**
   * @param {number} node
   * @param {number} time
   * @returns {Input[]} The latest inputs of the node with their chains, the latest first.
   */
  listByNode(node, time) {
    const inputs = this.listLatest(node, time).flatMap((input) => this.listChain(input, MAX_CHAIN));
    const distinct = new Map(inputs.map((input) => [`${input.message} ${input.operation}`, input]));
    return [...distinct.values()].sort((one, other) => other.at - one.at);
  }

  /**
   * Returns the chain that ends with a message. If a timer has begun it, that node's earlier inputs follow.
   * @param {number} message
   * @returns {Input[]}
   */
  listByMessage(message) {
    const { at, sent, src } = this.traffic.messages;
    const chain = this.listChain({ at: at[message], message }, LATEST_INPUTS * MAX_CHAIN);
    const first = chain[chain.length - 1].message;
    if (first === undefined || this.findTrigger(first)) return chain;
    return [...chain, ...this.listLatest(src[first], sent[first] - 1)];
  }
}

// Other scripts of the page use these classes.
Object.assign(globalThis, { Causes, Inputs });
