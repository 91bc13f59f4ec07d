// Finds the steps that have led to an event, in the tables `steps` and `causes`. It draws nothing.

/**
 * @typedef {object} Tables The columns of a run that are needed. src/picture/page-data.md describes them.
 * @property {Record<"at" | "node" | "sender", number[]> & { text: string[] }} steps
 * @property {Record<"step" | "back" | "length", number[]>} causes
 * @property {Record<"step" | "number", number[]>} stepAnswers
 * @property {Record<"at" | "src" | "dst", number[]>} messages
 */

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
      messages: [...messages.at.keys()].filter((row) => messages.at[row] === at && messages.src[row] === src && messages.dst[row] === dst),
      steps: [...steps.at.keys()].filter((row) => steps.at[row] === at && steps.sender[row] === src && steps.node[row] === dst),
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

// Other scripts of the page use this class.
Object.assign(globalThis, { Causes });
