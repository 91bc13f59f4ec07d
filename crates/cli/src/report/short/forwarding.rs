//! The rows that explain values which are lost because nodes forward them only once, to random peers.

use rumormill_epidemic::exact::Work;
use rumormill_epidemic::monte_carlo::trials_on_graph;
use rumormill_epidemic::{Mode, Sender, Setting, answer_within};
use rumormill_node::base::text::{format_count, format_thousands};
use rumormill_node::id::NodeId;
use rumormill_node::ratio::Chance;
use rumormill_search::Summary;
use rumormill_search::judging::summary::programs::Forwarding;

use crate::numbers::format_percent;
use crate::report::terminal::Row;

/// The share of lost values at which a fanout counts as sufficient.
const TOLERATED_LOSS: f64 = 0.001;

/// Number of simulated values from which the loss among neighbours is estimated.
const TRIAL_COUNT: u64 = 10_000;

/// Returns no rows unless the nodes forward in this way.
pub(super) fn forwarding_rows(summary: &Summary) -> Option<Vec<Row>> {
    let Forwarding { fanout, neighbours, sent, sent_back } = summary.programs.forwarding.as_ref()?;
    let nodes = u64::from(summary.nodes);
    let fanout = *fanout as u64;
    let sender = if *sent_back > 0 { Sender::Drawn } else { Sender::LeftOut };
    let loss = |fanout, sender| {
        let setting =
            Setting { nodes, fanout, rounds: None, loss: Chance::NEVER, mode: Mode::PushOnce(sender) };
        match neighbours {
            None => answer_within(&setting, Work::DEFAULT).ok().map(|answer| answer.p_not_all),
            Some(neighbours) => estimate_loss(&setting, neighbours),
        }
    };

    let (peer, share) = match neighbours {
        None => ("random peer", format_percent(loss(fanout, sender)?)),
        Some(_) => ("random neighbour", format!("about {:.0} %", 100.0 * loss(fanout, sender)?)),
    };

    let mut rows = vec![Row::text(
        "cause",
        &format!(
            "each node forwards a new value once, to {}. With {nodes} nodes, {share} of the values then miss a node by chance",
            format_count(fanout, peer)
        ),
    )];

    if *sent_back > 0 {
        let [sent_back, sent] = [sent_back, sent].map(|count| format_thousands(*count as u64));
        let text = format!(
            "{sent_back} of {sent} forwards send a value back to the node that it came from. Leave that node out, and {} are lost",
            format_percent(loss(fanout, Sender::LeftOut)?)
        );
        rows.push(Row::text("mistake", &text));
    }

    let enough =
        (fanout + 1..nodes).find(|fanout| loss(*fanout, sender).is_some_and(|loss| loss <= TOLERATED_LOSS));
    let accuracy = if neighbours.is_some() { "about " } else { "" };
    let alternative = enough.map(|fanout| {
        format!(
            ". Without repairs, it takes a fanout of {accuracy}{fanout} to lose at most {}",
            format_percent(TOLERATED_LOSS)
        )
    });

    let cure = "repairs: let each node send what it knows to a random peer from time to time";
    rows.push(Row::text("cure", &format!("{cure}{}", alternative.unwrap_or_default())));
    Some(rows)
}

/// Estimates the share of values that miss a node, if each node is equally often their origin.
fn estimate_loss(setting: &Setting, neighbours: &[Vec<NodeId>]) -> Option<f64> {
    let mut total = 0.0;
    for origin in 0..neighbours.len() {
        // A trial begins at node 0, so the nodes are renumbered.
        let renumber =
            |node: &NodeId| NodeId(((node.index() + neighbours.len() - origin) % neighbours.len()) as u32);
        let mut links: Vec<Vec<NodeId>> =
            neighbours.iter().map(|peers| peers.iter().map(renumber).collect()).collect();
        links.rotate_left(origin);

        let trials = trials_on_graph(links, setting, TRIAL_COUNT.div_ceil(setting.nodes), origin as u64)?;
        total += 1.0 - trials.atomic_rate.mean;
    }

    Some(total / neighbours.len() as f64)
}
