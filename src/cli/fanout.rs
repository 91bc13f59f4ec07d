//! `fanout`: computes the fanout that a cluster needs, with the textbook formula and exactly.

use std::io::Write;
use std::path::{Path, PathBuf};

use serde::Serialize;

use super::page::write_picture_file;
use super::probability_format::{self, count_or_dash, format_rounded, method_and_bound};
use super::{CliResult, Failure, print};
use crate::base::ratio::Chance;
use crate::base::text::{format_count, wrapped};
use crate::base::topology::Topology;
use crate::epidemic::min_fanout::{Criterion, MinFanout, min_fanout};
use crate::epidemic::{Mode, NoAnswer, Sender, Setting, formula};
use crate::interrupt::Interrupt;
use crate::picture::rumour::{FORMULA_SERIES, FanoutSeries, sizes_with_answer};
use crate::report;

mod on_links;

const EXAMPLES: &str = "\
Example:
  rumormill fanout -n 25 --rounds 5 --target 0.99";

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Number of nodes, including the source of the rumour.
    #[arg(short, long, value_name = "N", value_parser = probability_format::parse_nodes, allow_hyphen_values = true)]
    nodes: u64,
    /// Number of rounds. Push-once ignores this number, and ends when no node has anything left to send.
    #[arg(short, long, value_name = "R", value_parser = probability_format::parse_u32, allow_hyphen_values = true)]
    rounds: u32,
    /// Probability with which the rumour must reach a node, or all nodes; up to 1.
    #[arg(short, long, value_name = "CHANCE", value_parser = probability_format::parse_target, allow_hyphen_values = true)]
    target: f64,
    /// Probability that a message is lost.
    #[arg(long, value_name = "CHANCE", default_value = "0", value_parser = probability_format::parse_chance, allow_hyphen_values = true)]
    loss: Chance,
    /// Let nodes contact only their neighbours: ring, grid, {"random-regular": 8} or any other topology of
    /// scenario files. The fanout is then found by random simulations.
    #[arg(long, value_name = "SHAPE", value_parser = super::topology::parse, default_value = "total")]
    topology: Topology,
    /// Write a chart to FILE that shows the fanout for clusters of different sizes.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    svg: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
}

/// Cluster sizes in the chart, in addition to `--nodes`.
const CHART_CLUSTER_SIZES: [u64; 10] = [10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000];

pub(super) fn fanout(args: &Args, out: &mut dyn Write) -> CliResult {
    if args.topology != Topology::Total {
        return on_links::fanout(args, out);
    }

    let interrupt = Interrupt::install()?;
    let report = FanoutReport::compute(args, &interrupt)?;
    print(out, &if args.json { probability_format::format_json(&report) } else { report.format_tables() })?;
    if let Some(path) = &args.svg {
        write_chart(args, path, &interrupt)?;
    }
    if report.push_once.was_interrupted {
        return Err(interrupt.to_failure(": some results are missing"));
    }
    Ok(0)
}

/// Writes the chart of the fanout against the cluster size.
fn write_chart(args: &Args, path: &Path, interrupt: &Interrupt) -> Result<(), Failure> {
    let mut sizes = [&CHART_CLUSTER_SIZES[..], &[args.nodes]].concat();
    sizes.sort_unstable();
    sizes.dedup();

    let mut reports = Vec::new();
    for nodes in sizes {
        reports.push(FanoutReport::compute(&Args { nodes, ..args.clone() }, interrupt)?);
    }

    let series = |name, fanout_of: fn(&FanoutReport) -> Option<u64>| FanoutSeries {
        name,
        fanouts: reports.iter().map(|report| (report.nodes, fanout_of(report))).collect(),
    };

    let all_series = [
        series(FORMULA_SERIES, |report| report.formula.min_fanout),
        series("each round, a given node", |report| report.push.min_fanout_per_node),
        series("each round, all nodes", |report| report.push.min_fanout_atomic),
        series("only once, all nodes", |report| report.push_once.min_fanout_atomic),
    ];

    let round_count = format_count(args.rounds.into(), "round");
    let requested = reports.iter().find(|report| report.nodes == args.nodes);
    let answer = requested.and_then(|requested| requested.push.min_fanout_atomic);
    let Args { nodes, target, .. } = args;
    let goal = format!("all {nodes} nodes within {round_count} with a probability of {target}");
    let title = match answer {
        Some(k) => format!("To reach {goal}, a node must send a rumour to {k} peers in each round."),
        None => format!("No fanout reaches {goal}."),
    };
    let chart = sizes_with_answer(&title, &all_series, answer.map(|fanout| (args.nodes, fanout)));
    write_picture_file(path, "--svg", &chart.file(760, &title))
}

/// The smallest fanouts by the textbook formula, for push, and for push-once.
#[derive(Debug, Serialize)]
struct FanoutReport {
    format: u32,
    version: &'static str,
    nodes: u64,
    rounds: u32,
    target: f64,
    loss: Chance,
    formula: FormulaFanout,
    push: ExactFanouts,
    push_once: ExactFanouts,
}

#[derive(Debug, Default, Serialize)]
struct FormulaFanout {
    min_fanout: Option<u64>,
    miss_prob: Option<f64>,
    miss_prob_below: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
}

/// The smallest fanouts of a protocol for two goals: the rumour reaches a given node, and it reaches all
/// nodes.
#[derive(Debug, Default, Serialize)]
struct ExactFanouts {
    min_fanout_per_node: Option<u64>,
    per_node_miss: Option<f64>,
    per_node_miss_below: Option<f64>,
    expected_messages: Option<f64>,
    min_fanout_atomic: Option<u64>,
    p_not_all: Option<f64>,
    p_not_all_below: Option<f64>,
    expected_messages_atomic: Option<f64>,
    method: Option<&'static str>,
    error_bound: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// Whether a signal arrived before both results were computed.
    #[serde(skip)]
    was_interrupted: bool,
}

impl FanoutReport {
    fn compute(args: &Args, interrupt: &Interrupt) -> Result<FanoutReport, Failure> {
        let target = probability_format::target_chance(args.target);
        let compute_exact = |mode, rounds| {
            let setting = Setting { nodes: args.nodes, fanout: 0, rounds, loss: args.loss, mode };
            ExactFanouts::compute(setting, target, interrupt)
        };

        Ok(FanoutReport {
            format: report::FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            nodes: args.nodes,
            rounds: args.rounds,
            target: args.target,
            loss: args.loss,
            formula: FormulaFanout::from_result(formula::min_fanout(args.nodes, args.rounds, target)),
            push: compute_exact(Mode::Push, Some(args.rounds))?,
            push_once: compute_exact(Mode::PushOnce(Sender::Drawn), None)?,
        })
    }

    /// Returns two tables, with an explanation of their columns and rows.
    fn format_tables(&self) -> String {
        let FanoutReport { nodes, rounds, target, loss, .. } = *self;
        let cluster = format_count(nodes, "node");
        let rounds_and_loss = format_rounds_and_loss(rounds, loss);
        let title = format!("To how many peers K must a node send a rumour? {cluster}, {rounds_and_loss}");
        let row = |name: &str, [fanout, miss, below, messages]: [String; 4]| {
            format!("{name:<9}  {fanout:>5}  {miss:>13}  {below:>10}  {messages:>8}\n")
        };
        let header_row = |miss: &str| row("", ["K", miss, "with K - 1", "messages"].map(str::to_owned));
        let exact_row = |name, fanout, [miss, miss_below, messages]: [Option<f64>; 3]| {
            // K - 1 misses the target, so its miss probability is above 0.
            // Do not print it as 0, even if it was rounded to 0.
            let miss_below = format_rounded(miss_below.map(|miss| miss.max(f64::MIN_POSITIVE)));
            row(name, [count_or_dash(fanout), format_rounded(miss), miss_below, format_messages(messages)])
        };

        let mut text =
            format!("{}\n\nTo reach a given node with a probability of {target}:\n", wrapped(&title, 0));
        text += &header_row("not reached");
        let FormulaFanout { min_fanout, miss_prob, miss_prob_below, reason } = &self.formula;
        let [fanout, miss, miss_below] =
            [count_or_dash(*min_fanout), format_rounded(*miss_prob), format_rounded(*miss_prob_below)];
        text += &row("formula", [fanout, miss, miss_below, format_messages(None)]);

        let models = [("push", &self.push), ("push-once", &self.push_once)];
        for (name, model) in models {
            let figures = [model.per_node_miss, model.per_node_miss_below, model.expected_messages];
            text += &exact_row(name, model.min_fanout_per_node, figures);
        }

        text += &format!("\nTo reach all nodes with a probability of {target}:\n{}", header_row("not all"));
        for (name, model) in models {
            let figures = [model.p_not_all, model.p_not_all_below, model.expected_messages_atomic];
            text += &exact_row(name, model.min_fanout_atomic, figures);
        }

        text += LEGEND;
        let model_reasons = models.map(|(name, model)| (name, &model.reason));
        for (name, reason) in [("formula", reason)].into_iter().chain(model_reasons) {
            if let Some(reason) = reason {
                text += &format!("{}\n", wrapped(&format!("{name}: {reason}."), 2));
            }
        }

        for (name, model) in models {
            if let (Some(method @ "approximate"), Some(bound)) = (model.method, model.error_bound) {
                text += &format!("{name}: {}.\n", probability_format::format_method(method, bound));
            }
        }
        text
    }
}

fn format_rounds_and_loss(rounds: u32, loss: Chance) -> String {
    let rounds = format_count(rounds.into(), "round");
    if loss == Chance::NEVER { rounds } else { format!("{rounds}, {} of all messages lost", loss.as_f64()) }
}

fn format_messages(mean_count: Option<f64>) -> String {
    mean_count.map_or_else(|| "-".to_owned(), |count| format!("{count:.0}"))
}

/// Explanation of the rows and columns.
const LEGEND: &str = "
not reached: probability that the given node does not get the rumour
not all:   probability that at least one node does not get the rumour
with K - 1: the same probability if a node sends to only K - 1 peers
messages:  mean number of messages
formula:   the textbook formula (1 - K/(N-1))^R. It assumes that no message is
           lost, and that only the first node sends the rumour
push:      a node that has the rumour sends it to K peers in every round
push-once: a node that has the rumour sends it to K peers once, in as many
           rounds as that takes
";

impl FormulaFanout {
    fn from_result(result: Result<formula::MinFanout, NoAnswer>) -> FormulaFanout {
        match result {
            Ok(formula::MinFanout { fanout, miss, miss_below }) => FormulaFanout {
                min_fanout: Some(fanout),
                miss_prob: Some(miss),
                miss_prob_below: miss_below,
                reason: None,
            },
            Err(reason) => FormulaFanout { reason: Some(reason.to_string()), ..FormulaFanout::default() },
        }
    }
}

impl ExactFanouts {
    fn compute(setting: Setting, target: Chance, interrupt: &Interrupt) -> Result<ExactFanouts, Failure> {
        let mut fanouts = ExactFanouts::default();
        for criterion in [Criterion::PerNode, Criterion::Atomic] {
            match interrupt.run_interruptible(move || min_fanout(&setting, target, criterion))? {
                Some(Ok(result)) => fanouts.record(criterion, &result),
                Some(Err(reason)) => fanouts.reason = Some(reason.to_string()),
                None => {
                    let reason = Some("interrupted before all results were computed".to_owned());
                    return Ok(ExactFanouts { reason, was_interrupted: true, ..fanouts });
                }
            }
        }
        Ok(fanouts)
    }

    /// Records the result for one criterion.
    /// `method` and `error_bound` describe the less exact of the recorded results.
    fn record(&mut self, criterion: Criterion, result: &MinFanout) {
        let fanout = Some(result.fanout);
        let answer = &result.at;
        let messages = Some(result.at.expected_messages);
        let failure_below = result.below.as_ref().map(|answer| criterion.failure(answer));

        match criterion {
            Criterion::PerNode => {
                (self.min_fanout_per_node, self.expected_messages) = (fanout, messages);
                (self.per_node_miss, self.per_node_miss_below) = (Some(answer.per_node_miss), failure_below);
            }
            Criterion::Atomic => {
                (self.min_fanout_atomic, self.expected_messages_atomic) = (fanout, messages);
                (self.p_not_all, self.p_not_all_below) = (Some(answer.p_not_all), failure_below);
            }
        }

        let (method, bound) = method_and_bound(answer);
        if self.error_bound.is_none_or(|previous| previous < bound) {
            (self.method, self.error_bound) = (Some(method), Some(bound));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interrupt_reports_unfinished_results_as_missing() {
        let args = Args {
            nodes: 25,
            rounds: 5,
            target: 0.99,
            loss: Chance::NEVER,
            topology: Topology::Total,
            svg: None,
            json: false,
        };

        let report = FanoutReport::compute(&args, &Interrupt::already_set()).unwrap();
        assert!(report.formula.min_fanout.is_some() && report.push.min_fanout_per_node.is_none());
        assert!(report.format_tables().contains("\npush: interrupted before all results were computed.\n"));
    }
}
