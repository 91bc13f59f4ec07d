//! Compact encoding of the times at which messages were sent.
//!
//! Most messages are sent while their sender handles an input. So the sending time is stored as the number of
//! inputs that the sender has handled since then. The page (`script/recording.js`) counts the same inputs to
//! decode the time.

use rumormill_node::id::NodeId;
use rumormill_programs::recording::{Lifecycle, Recording};

use super::columns::Columns;
use super::data::TimeUnit;

/// For each node, the distinct times at which it handled an input, in ascending order.
#[derive(Default)]
struct InputTimes(Vec<Vec<u64>>);

impl InputTimes {
    fn times_mut(&mut self, node: NodeId) -> &mut Vec<u64> {
        if self.0.len() <= node.index() {
            // Every node starts at time 0.
            self.0.resize(node.index() + 1, vec![0]);
        }
        &mut self.0[node.index()]
    }

    fn record(&mut self, node: NodeId, time: u64) {
        let times = self.times_mut(node);
        if times.last() != Some(&time) {
            times.push(time);
        }
    }

    /// Returns the position of `time` among the node's inputs, counted backwards: 1 is the latest input.
    /// Returns 0 if no input has this time.
    fn inputs_back(&mut self, node: NodeId, time: u64) -> u64 {
        let times = self.times_mut(node);
        times.binary_search(&time).map_or(0, |index| (times.len() - index) as u64)
    }
}

/// Adds the columns from which the page computes the sending times.
pub(super) fn add_send_times(columns: &mut Columns, run: &Recording, unit: TimeUnit) {
    let inputs = non_message_inputs(run, unit);
    let (inputs_back, latencies) = encode(run, &inputs, unit);
    columns.numbers("messages.inputsBack", inputs_back.into_iter());
    columns.numbers("unmatched.latency", latencies.into_iter());
    columns.ascending("inputs.at", inputs.iter().map(|(time, _)| *time));
    columns.numbers("inputs.node", inputs.iter().map(|(_, node)| node.0));
}

/// Returns the inputs that are not messages, in order of time: starts, timers and requests.
fn non_message_inputs(run: &Recording, unit: TimeUnit) -> Vec<(u64, NodeId)> {
    let starts = run.lives.iter().filter(|(.., event)| *event == Lifecycle::Starts);
    let mut inputs: Vec<_> = starts.map(|(time, node, _)| (unit.time(*time), *node)).collect();
    inputs.extend(run.firings.iter().map(|(time, node, _)| (unit.time(*time), *node)));
    inputs.extend(run.operations.iter().map(|op| (unit.time(op.asked), op.node)));
    inputs.sort();
    inputs
}

/// Encodes the sending time of each message as [`InputTimes::inputs_back`] of its sender, counted when the
/// message arrives.
///
/// The second list has the latencies of the messages whose sending time matches no input.
fn encode(run: &Recording, inputs: &[(u64, NodeId)], unit: TimeUnit) -> (Vec<u64>, Vec<u64>) {
    let mut inputs = inputs.iter().peekable();
    let mut handled = InputTimes::default();
    let mut inputs_back = Vec::new();
    let mut latencies = Vec::new();
    for message in &run.messages {
        let now = unit.time(message.at);
        let sent = unit.time(message.passage.sent.min(message.at));
        while let Some((time, node)) = inputs.next_if(|(time, _)| *time <= now) {
            handled.record(*node, *time);
        }

        let steps_back = handled.inputs_back(message.passage.src, sent);
        inputs_back.push(steps_back);
        if steps_back == 0 {
            latencies.push(now - sent);
        }
        if message.dropped.is_none() {
            handled.record(message.passage.dst, now);
        }
    }
    (inputs_back, latencies)
}

#[cfg(test)]
mod tests {
    use rumormill_diagram::transcript::Window;
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_programs::recording::Recorder;
    use rumormill_search::{of, read};

    use super::*;

    /// A scenario with delayed, lost and duplicated messages.
    const STORM: &str = r#"{
      "name": "storm", "nodes": 7, "protocol": { "gossip": { "anti_entropy": "300ms" } },
      "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1, "duplicate": 0.1 },
      "workload": { "broadcast": { "rate": 20.0, "time_limit": "10s" } },
      "nemesis": { "kinds": ["partition", "crash", "wipe", "pause"], "interval": "1s" }
    }"#;

    #[test]
    fn decoding_restores_the_sending_times() {
        let scenario = read(of::<Gossip>(), "storm", STORM).unwrap();
        let mut recorder = Recorder::new(Window::ALL);
        of::<Gossip>().run(&scenario, None, Some(&mut recorder));
        let run = recorder.finish();
        let unit = TimeUnit::MICROSECOND;
        let inputs = non_message_inputs(&run, unit);
        let (inputs_back, latencies) = encode(&run, &inputs, unit);
        assert!(run.messages.len() > 1_000 && latencies.len() < 50, "{latencies:?}");

        // The same steps as in the page's script.
        let mut handled = InputTimes::default();
        let mut inputs = inputs.into_iter().peekable();
        let mut latencies = latencies.into_iter();
        for (message, count) in run.messages.iter().zip(inputs_back) {
            let now = unit.time(message.at);
            while let Some((time, node)) = inputs.next_if(|(time, _)| *time <= now) {
                handled.record(node, time);
            }

            let times = handled.times_mut(message.passage.src);
            let sent = match count {
                0 => now - latencies.next().unwrap(),
                count => times[times.len() - count as usize],
            };
            assert_eq!(sent, unit.time(message.passage.sent));
            if message.dropped.is_none() {
                handled.record(message.passage.dst, now);
            }
        }
    }
}
