//! `fanout --topology`: the fanout needed if nodes contact only their neighbours.
//! No exact calculation exists, so it is simulated.

use rumormill_engine::base::percentage::format_percentage;
use rumormill_engine::base::text::wrapped;
use rumormill_epidemic::monte_carlo::{TrialsError, trials_on_links};
use rumormill_epidemic::{Mode, Sender, Setting};
use rumormill_node::ratio::Chance;
use serde::Serialize;

use super::{Args, ROUNDS_HINT, format_messages, wrap_answer};
use crate::cli::{CliResult, Failure, print, probability_format, topology};
use crate::interrupt::Interrupt;
use crate::report;

/// Number of trials for each fanout.
const TRIALS: u64 = 10_000;
/// Maximum fanout that is tried.
const MAX_TRIED_FANOUT: u64 = 64;

#[derive(Debug, Serialize)]
struct TopologyFanoutReport {
    format: u32,
    version: &'static str,
    nodes: u64,
    rounds: Option<u32>,
    target: f64,
    loss: Chance,
    topology: String,
    trials: u64,
    push: SampledFanouts,
    push_once: SampledFanouts,
}

/// The smallest fanouts that reach a given node (`per_node`) and all nodes (`atomic`) often enough, with the
/// results measured at them.
#[derive(Debug, Default, Serialize)]
struct SampledFanouts {
    min_fanout_per_node: Option<u64>,
    per_node_miss: Option<f64>,
    min_fanout_atomic: Option<u64>,
    p_not_all: Option<f64>,
    messages: Option<f64>,
}

pub(super) fn fanout(args: &Args, out: &mut dyn std::io::Write) -> CliResult {
    topology::check(args.topology, args.nodes)?;
    if args.svg.is_some() {
        return Err(Failure::usage("--svg: there is a chart only for clusters without --topology"));
    }

    let interrupt = Interrupt::install()?;
    let search = |mode, rounds| search_fanouts(args, mode, rounds, &interrupt);
    let result = TopologyFanoutReport {
        format: report::FORMAT,
        version: env!("CARGO_PKG_VERSION"),
        nodes: args.nodes,
        rounds: args.rounds,
        target: args.target,
        loss: args.loss,
        topology: topology::format_name(args.topology),
        trials: TRIALS,
        push: if args.rounds.is_some() {
            search(Mode::Push, args.rounds)?
        } else {
            SampledFanouts::default()
        },
        push_once: search(Mode::PushOnce(Sender::Drawn), None)?,
    };

    print(out, &if args.json { probability_format::format_json(&result) } else { result.to_text(args) })?;
    Ok(0)
}

/// Simulates increasing fanouts, and returns the smallest ones that reach a given node, and all nodes, with
/// the target probability.
fn search_fanouts(
    args: &Args,
    mode: Mode,
    rounds: Option<u32>,
    interrupt: &Interrupt,
) -> Result<SampledFanouts, Failure> {
    let mut fanouts = SampledFanouts::default();
    let jobs = rumormill_harness::thread_pool::core_count();
    let mut previous_means = None;
    for fanout in 1..=MAX_TRIED_FANOUT {
        let setting = Setting { nodes: args.nodes, fanout, rounds, loss: args.loss, mode };
        let stats = trials_on_links(args.topology, &setting, TRIALS, 0, jobs, interrupt.flag(), |_| ());
        let stats = stats.map_err(|error| match error {
            TrialsError::Stopped => Failure::interrupted("interrupted before there was a result"),
            other => Failure::usage(other),
        })?;

        if fanouts.min_fanout_per_node.is_none() && stats.delivery_rate.mean >= args.target {
            fanouts.min_fanout_per_node = Some(fanout);
            fanouts.per_node_miss = Some(1.0 - stats.delivery_rate.mean);
        }

        if stats.atomic_rate.mean >= args.target {
            fanouts.min_fanout_atomic = Some(fanout);
            fanouts.p_not_all = Some(1.0 - stats.atomic_rate.mean);
            fanouts.messages = Some(stats.messages.mean);
            break;
        }

        // Stop once the results no longer change: the fanout then exceeds the number of neighbours.
        let means = (stats.messages.mean, stats.delivery_rate.mean);
        if previous_means.replace(means) == Some(means) {
            break;
        }
    }
    Ok(fanouts)
}

impl TopologyFanoutReport {
    fn to_text(&self, args: &Args) -> String {
        let TopologyFanoutReport { rounds, topology, trials, .. } = self;
        let mut models = Vec::new();
        if rounds.is_some() {
            models.push(("push", &self.push));
        }
        models.push(("push-once", &self.push_once));

        let (_, main_model) = models[0];
        let subject = match main_model.min_fanout_atomic {
            Some(fanout) => format!("A fanout of {fanout}"),
            None => format!("No fanout up to {MAX_TRIED_FANOUT}"),
        };
        let target = format_percentage(self.target);
        let title = format!(
            "{subject} reaches {} in at least {target} of the simulations, if the topology is {topology}, {}.",
            args.describe_goal(),
            args.describe_assumptions()
        );

        let row = |[name, per_node, atomic, messages]: [&str; 4]| {
            format!("{name:<9}  {per_node:>12}  {atomic:>12}  {messages:>8}\n")
        };

        let mut text = wrap_answer(&title) + "\n\n" + &row(["", "a given node", "all nodes", "messages"]);
        for (name, fanouts) in models {
            let [per_node, atomic] = [fanouts.min_fanout_per_node, fanouts.min_fanout_atomic]
                .map(probability_format::count_or_dash);
            text += &row([name, &per_node, &atomic, &format_messages(fanouts.messages)]);
        }

        let legend = format!(
            "The smallest fanout at which the rumour reached a given node, or all nodes, in {target} of {trials} random simulations. -: none is enough. There is no \
             exact result if nodes contact only their neighbours."
        );
        text + "\n" + &wrapped(&legend, 0) + "\n" + if rounds.is_some() { "" } else { ROUNDS_HINT }
    }
}
