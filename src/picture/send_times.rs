//! Compact encoding of the times at which messages were sent.
//!
//! Most messages are sent while their sender handles an input. So the sending time is stored as the number of inputs that the sender has
//! handled since then. The page (`script/recording.js`) counts the same inputs to decode the time.

use super::columns::Columns;
use super::data::TimeEncoder;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::watch::recording::{Lifecycle, Recording};

/// Maximum number of inputs to count back. Older times are stored directly.
const MAX_INPUTS_BACK: usize = 4_000;

/// Times at which each node handled an input.
#[derive(Default)]
struct InputTimes(Vec<Vec<u64>>);

impl InputTimes {
    fn record(&mut self, node: NodeId, time: u64) {
        let nodes = self.0.len().max(node.index() + 1);
        // Every node starts at time 0.
        self.0.resize(nodes, vec![0]);
        if self.0[node.index()].last() != Some(&time) {
            self.0[node.index()].push(time);
        }
    }

    /// Returns how many inputs ago the node handled an input at the time `time`; 1 is its latest input. Returns 0 if none of its latest
    /// [`MAX_INPUTS_BACK`] inputs has this time.
    fn inputs_back(&self, node: NodeId, time: u64) -> u64 {
        let instants = self.0.get(node.index()).map_or(&[0][..], Vec::as_slice);
        let recent = &instants[instants.len().saturating_sub(MAX_INPUTS_BACK)..];
        recent.iter().rposition(|input| *input == time).map_or(0, |i| (recent.len() - i) as u64)
    }
}

/// Adds two columns with the sending times. `m_back` says at which input of its sender each message was sent, counted back from the message's
/// arrival: 1 is the latest input, and 0 means that no recent input has this time. `m_ago` has the time between sending and arrival, only
/// for the messages with a 0 in `m_back`.
pub(super) fn add_send_times(columns: &mut Columns, run: &Recording, clock: &TimeEncoder) {
    let (back, latencies) = encode(run, clock);
    columns.numbers("m_back", back.into_iter());
    columns.numbers("m_ago", latencies.into_iter());
}

fn encode(run: &Recording, clock: &TimeEncoder) -> (Vec<u64>, Vec<u64>) {
    let starts = run
        .lives
        .iter()
        .filter(|(.., event)| *event == Lifecycle::Starts)
        .map(|(time, node, _)| (*time, *node));
    let timers = run.firings.iter().map(|(time, node, _)| (*time, *node));
    let requests = run.operations.iter().map(|op| (op.asked, op.node));
    let (mut starts, mut timers, mut requests) = (starts.peekable(), timers.peekable(), requests.peekable());
    let (mut handled, mut back, mut latencies) = (InputTimes::default(), Vec::new(), Vec::new());
    for message in &run.messages {
        let (time, sent) = (clock.at(message.at), clock.at(message.passage.sent.min(message.at)));
        let is_due = |(due, _): &(Time, NodeId)| clock.at(*due) <= time;
        while let Some((due, node)) =
            starts.next_if(is_due).or_else(|| timers.next_if(is_due)).or_else(|| requests.next_if(is_due))
        {
            handled.record(node, clock.at(due));
        }
        back.push(handled.inputs_back(message.passage.src, sent));
        if back.last() == Some(&0) {
            latencies.push(time - sent);
        }
        if message.dropped.is_none() {
            handled.record(message.passage.dst, time);
        }
    }
    (back, latencies)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::gossip::Gossip;
    use crate::run::{of, read};
    use crate::watch::recording::Recorder;
    use crate::watch::transcript::Window;

    /// A scenario with delayed, lost and duplicated messages.
    const STORM: &str = r#"{
      "name": "storm", "nodes": 7, "protocol": { "gossip": { "anti_entropy": "300ms" } },
      "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1, "duplicate": 0.1 },
      "workload": { "broadcast": { "rate": 20.0, "time_limit": "10s" } },
      "nemesis": { "kinds": ["partition", "crash", "wipe", "pause"], "interval": "1s" }
    }"#;

    /// Decodes the times in the same way as the page's script.
    fn decode(run: &Recording, clock: &TimeEncoder, back: &[u64], latencies: &[u64]) -> Vec<u64> {
        let mut inputs: Vec<(u64, u8, NodeId)> = Vec::new();
        let starts = run.lives.iter().filter(|(.., event)| *event == Lifecycle::Starts);
        inputs.extend(starts.map(|(time, node, _)| (clock.at(*time), 0, *node)));
        inputs.extend(run.firings.iter().map(|(time, node, _)| (clock.at(*time), 1, *node)));
        inputs.extend(run.operations.iter().map(|op| (clock.at(op.asked), 2, op.node)));
        let (mut handled, mut latencies, mut done) =
            (InputTimes::default(), latencies.iter(), vec![false; inputs.len()]);
        let send_times = run.messages.iter().zip(back).map(|(message, back)| {
            let time = clock.at(message.at);
            // Inputs that are due are counted in this order: starts, timers, requests.
            for kind in 0..3 {
                for (i, (due, input_kind, node)) in inputs.iter().enumerate() {
                    if *input_kind == kind && *due <= time && !std::mem::replace(&mut done[i], true) {
                        handled.record(*node, *due);
                    }
                }
            }
            let instants = handled.0.get(message.passage.src.index()).map_or(&[0][..], Vec::as_slice);
            let sent = match back {
                0 => time - latencies.next().unwrap(),
                back => instants[instants.len() - *back as usize],
            };
            if message.dropped.is_none() {
                handled.record(message.passage.dst, time);
            }
            sent
        });
        send_times.collect()
    }

    #[test]
    fn decoding_restores_the_sending_times() {
        let scenario = read(of::<Gossip>(), "storm", STORM).unwrap();
        let mut recorder = Recorder::new(Window::ALL);
        of::<Gossip>().run(&scenario, None, Some(&mut recorder));
        let (run, clock) = (recorder.finish(), TimeEncoder::new(1_000));
        let (back, latencies) = encode(&run, &clock);
        assert!(
            run.messages.len() > 1_000 && back.iter().filter(|back| **back == 0).count() < 50,
            "{latencies:?}"
        );
        let expected: Vec<u64> = run.messages.iter().map(|message| clock.at(message.passage.sent)).collect();
        assert_eq!(decode(&run, &clock, &back, &latencies), expected);
    }
}
