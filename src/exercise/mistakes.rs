//! The rules of the exercise. Each broken rule is reported once, with an example.

use std::collections::{BTreeMap, BTreeSet};

use super::Exercise;
use super::conduct::{Conduct, Handling, Request, SentCopy};
use crate::base::id::NodeId;
use crate::base::text::{format_count, truncate_chars};
use crate::base::time::Span;

/// Probability below which a pattern in a node's choices is no coincidence. A run has at most 256 series of choices.
const COINCIDENCE: f64 = 1e-9;

/// Maximum time between the first and the last send of one round of gossip.
const MAX_ROUND_DURATION: Span = Span::from_millis(10);

/// Maximum number of characters of a quoted response.
const MAX_QUOTE_CHARS: usize = 100;

/// A way to break the rules. Those that can cause others come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mistake {
    ForwardsTwice,
    SendsToItself,
    SendsToSender,
    RepeatedPeers,
    TooManyPeers,
    TooFewPeers,
    FixedPeers,
    NoResponse,
    WrongRead,
}

impl Mistake {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Mistake::ForwardsTwice => "forwards twice",
            Mistake::SendsToItself => "sends to itself",
            Mistake::SendsToSender => "sends to the sender",
            Mistake::RepeatedPeers => "repeated peers",
            Mistake::TooManyPeers => "more than K peers",
            Mistake::TooFewPeers => "fewer than K peers",
            Mistake::FixedPeers => "fixed peers",
            Mistake::NoResponse => "no response",
            Mistake::WrongRead => "wrong read",
        }
    }

    pub(crate) fn advice(self) -> &'static str {
        match self {
            Mistake::ForwardsTwice => {
                "Keep a set of the values that the node has seen, and forward only a value that is new."
            }
            Mistake::SendsToItself => "Remove the node's own id from `node_ids` before you draw.",
            Mistake::SendsToSender => "Remove the `src` of the message from the peers before you draw.",
            Mistake::RepeatedPeers => {
                "Draw without replacement: in Python with `random.sample`, not `random.choices`."
            }
            Mistake::TooManyPeers => {
                "Draw K of the peers. If your node has another K, name it with --fanout."
            }
            Mistake::TooFewPeers => {
                "Forward each new value, from a client or from a peer. Take the `node_ids` of `init`, remove the node and the sender, \
                 and only then draw K. If your node has another K, name it with --fanout."
            }
            Mistake::FixedPeers => "Draw the peers at random, anew for each value, and among all nodes.",
            Mistake::NoResponse => {
                "Answer each request, also for a value that the node knows, and set `in_reply_to` to the request's `msg_id`."
            }
            Mistake::WrongRead => {
                "In `messages`, list each value that the node has got, from a client or from a peer, once."
            }
        }
    }

    /// Returns whether a correct node can seem to make this mistake in a run that was stopped early.
    pub(crate) fn needs_whole_run(self) -> bool {
        matches!(self, Mistake::TooFewPeers | Mistake::NoResponse)
    }
}

/// Returns the mistakes of the nodes, each with a sentence that gives an example.
pub(crate) fn find_mistakes(exercise: Exercise, conduct: &Conduct) -> BTreeMap<Mistake, String> {
    let mut found = Vec::new();
    // The sets of peers that each node has chosen for the values from each source.
    let mut choices: BTreeMap<_, Vec<BTreeSet<NodeId>>> = BTreeMap::new();
    for (&(node, value), handling) in &conduct.handlings {
        let mistakes = check_handling(exercise, node, value, handling);
        if mistakes.is_empty() && handling.sends[0].arrival_count == 1 {
            let peers = handling.sends.iter().map(|send| send.receiver).collect();
            choices.entry((node, handling.sources[0])).or_default().push(peers);
        }
        found.extend(mistakes);
    }
    for ((node, source), series) in choices {
        found.extend(check_randomness(exercise, node, source, &series));
    }
    found.extend(conduct.requests.iter().filter_map(|request| check_request(request, conduct)));

    let mut first_examples = BTreeMap::new();
    for (mistake, example) in found {
        first_examples.entry(mistake).or_insert(example);
    }
    first_examples
}

fn check_handling(
    exercise: Exercise,
    node: NodeId,
    value: u32,
    handling: &Handling,
) -> Vec<(Mistake, String)> {
    let fanout = exercise.fanout as usize;
    let (round, later_sends) = split_first_round(&handling.sends, fanout);
    let peers: BTreeSet<NodeId> = round.iter().map(|send| send.receiver).collect();
    // A node with threads or a timer can get a value from several peers before it forwards it. Any of them may count as the sender.
    let sources = &handling.sources[..round.first().map_or(1, |send| send.arrival_count)];
    let includes_sender = sources.iter().all(|source| source.is_some_and(|sender| peers.contains(&sender)));

    let source = format_source(sources[0]);
    let receivers = format_nodes(round.iter().map(|send| send.receiver));
    let example = format!("{node} got {value} from {source}, and sent it to {receivers}.");
    let mut mistakes = Vec::new();
    for (is_made, mistake) in [
        (peers.contains(&node), Mistake::SendsToItself),
        (includes_sender, Mistake::SendsToSender),
        (peers.len() < round.len(), Mistake::RepeatedPeers),
        (peers.len() > fanout, Mistake::TooManyPeers),
        (round.len() < fanout, Mistake::TooFewPeers),
    ] {
        if is_made {
            mistakes.push((mistake, example.clone()));
        }
    }
    if let Some(SentCopy { receiver, .. }) = later_sends.first() {
        mistakes.push((Mistake::ForwardsTwice, format!("{example} Later it sent it again, to {receiver}.")));
    }
    mistakes
}

/// Splits the sends of a value into its first round of gossip and the rest. A round that reaches new peers may take any time.
fn split_first_round(sends: &[SentCopy], fanout: usize) -> (&[SentCopy], &[SentCopy]) {
    let peers: BTreeSet<NodeId> = sends.iter().map(|send| send.receiver).collect();
    let follow_one_arrival = sends.iter().all(|send| send.arrival_count == sends[0].arrival_count);
    if sends.len() <= fanout || (follow_one_arrival && peers.len() == sends.len()) {
        return (sends, &[]);
    }
    let is_in_first_round = |send: &&SentCopy| {
        send.arrival_count == sends[0].arrival_count && send.at.since(sends[0].at) < MAX_ROUND_DURATION
    };
    sends.split_at(sends.iter().take_while(is_in_first_round).count().max(fanout))
}

/// Reports a series of choices that has too few different sets of peers to be random, or that repeats itself.
fn check_randomness(
    exercise: Exercise,
    node: NodeId,
    source: Option<NodeId>,
    series: &[BTreeSet<NodeId>],
) -> Option<(Mistake, String)> {
    let candidate_count = exercise.node_count() - 1 - u32::from(source.is_some());
    let possible = count_subsets(f64::from(candidate_count), exercise.fanout as usize);
    let used = BTreeSet::from_iter(series).len();
    // An upper bound for the probability that all random choices fall among some `used` of the possible sets.
    let chance = count_subsets(possible, used) * libm::pow(used as f64 / possible, series.len() as f64);
    let is_period = |period: &usize| {
        let repeats = series.len() - period;
        series[..repeats] == series[*period..] && libm::pow(possible, -(repeats as f64)) < COINCIDENCE
    };

    let pattern = if chance >= COINCIDENCE {
        format!("repeated its choices after every {}", (1..series.len()).find(is_period)?)
    } else if used == 1 {
        format!("sent all of them to {}", format_nodes(series[0].iter().copied()))
    } else {
        format!("chose only {used} of the {possible:.0} possible sets of peers")
    };
    let values = format_count(series.len() as u64, "value");
    Some((Mistake::FixedPeers, format!("{node} got {values} from {}, and {pattern}.", format_source(source))))
}

/// Returns the binomial coefficient.
fn count_subsets(total: f64, size: usize) -> f64 {
    (0..size).map(|index| (total - index as f64) / (index + 1) as f64).product()
}

fn check_request(request: &Request, conduct: &Conduct) -> Option<(Mistake, String)> {
    let Request { node, body, response, known_values, .. } = request;
    let Some(response) = response else {
        return Some((Mistake::NoResponse, format!("{node} did not answer {body}.")));
    };
    if response["type"] != format!("{}_ok", body["type"].as_str()?) {
        let text = response.to_string();
        let quote = truncate_chars(&text, MAX_QUOTE_CHARS);
        return Some((Mistake::NoResponse, format!("{node} answered {body} only with {quote}.")));
    }
    if body["type"] != "read" {
        return None;
    }

    let wrong_read = |flaw: String| Some((Mistake::WrongRead, format!("A read of {node} {flaw}.")));
    let mut listed = BTreeSet::new();
    for item in response["messages"].as_array().into_iter().flatten() {
        let value = item.as_f64().map(|number| number as u32);
        let Some(value) = value.filter(|value| conduct.handlings.contains_key(&(*node, *value))) else {
            let text = item.to_string();
            return wrong_read(format!(
                "lists {}, which the node never got",
                truncate_chars(&text, MAX_QUOTE_CHARS)
            ));
        };
        if !listed.insert(value) {
            return wrong_read(format!("lists {value} twice"));
        }
    }
    let missing = known_values.iter().find(|value| !listed.contains(value))?;
    let source = format_source(conduct.handlings[&(*node, *missing)].sources[0]);
    wrong_read(format!("lacks {missing}, which the node had got from {source}"))
}

fn format_source(source: Option<NodeId>) -> String {
    source.map_or_else(|| "a client".to_owned(), |node| node.to_string())
}

fn format_nodes(nodes: impl Iterator<Item = NodeId>) -> String {
    let names: Vec<String> = nodes.map(|node| node.to_string()).collect();
    match &names[..] {
        [] => "no peer".to_owned(),
        [only] => only.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}
