//! `fanout`: computes the fanout that a cluster needs, with the textbook formula and exactly.

use std::io::Write;
use std::path::{Path, PathBuf};

use rumormill_engine::base::percentage::format_percentage;
use rumormill_engine::base::text::wrapped;
use rumormill_epidemic::min_fanout::{Criterion, MinFanout, min_fanout};
use rumormill_epidemic::{Mode, NoAnswer, Sender, Setting, formula};
use rumormill_node::base::text::format_count;
use rumormill_node::base::topology::Topology;
use rumormill_node::ratio::Chance;
use rumormill_programs::output_files::Format;
use serde::Serialize;

use super::output_paths::{Output, check_conflicts};
use super::page::write_picture_file;
use super::probability_format::{self, count_or_dash, describe_loss, format_rounded, method_and_bound};
use super::{CliResult, Failure, print};
use crate::interrupt::Interrupt;
use crate::picture::rumour::{FORMULA_SERIES, FanoutSeries, sizes_with_answer};
use crate::report;

mod on_links;

const EXAMPLES: &str = "\
Examples:
  rumormill fanout -n 200 --loss 5% --target 99.9%
  rumormill fanout -n 25 --rounds 5 --target 0.99";

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Number of nodes, including the source of the rumour.
    #[arg(short, long, value_name = "N", value_parser = probability_format::parse_nodes, allow_hyphen_values = true)]
    nodes: u64,
    /// Number of rounds in which informed nodes send. Without it, each node forwards the rumour only once.
    #[arg(short, long, value_name = "R", value_parser = probability_format::parse_u32, allow_hyphen_values = true)]
    rounds: Option<u32>,
    /// Probability with which the rumour must reach a node, or all nodes, such as 0.999 or 99.9%.
    #[arg(short, long, value_name = "CHANCE", value_parser = probability_format::parse_target, allow_hyphen_values = true)]
    target: f64,
    /// Probability that a message is lost, such as 0.05 or 5%.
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

impl Args {
    /// Returns what the fanout must achieve, such as "all 25 nodes within 5 rounds".
    fn describe_goal(&self) -> String {
        let nodes =
            if self.nodes == 1 { "the only node".to_owned() } else { format!("all {} nodes", self.nodes) };
        match self.rounds {
            Some(rounds) => format!("{nodes} within {}", format_count(rounds.into(), "round")),
            None => nodes,
        }
    }

    /// Returns a clause that says when nodes send, and how many messages are lost.
    fn describe_assumptions(&self) -> String {
        let sending = match self.rounds {
            Some(_) => "each informed node sends in every round",
            None => "each node forwards the rumour once",
        };
        format!("{sending} and {}", describe_loss(self.loss))
    }
}

/// Why the formula and push have no result without `--rounds`.
const NEEDS_ROUNDS: &str = "this needs --rounds";

/// Cluster sizes in the chart, in addition to `--nodes`.
const CHART_CLUSTER_SIZES: [u64; 10] = [10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000];

pub(super) fn fanout(args: &Args, out: &mut dyn Write) -> CliResult {
    check_conflicts(&[], &[Output::new("--svg", Format::Drawing, args.svg.as_deref())])?;
    if args.topology != Topology::Total {
        return on_links::fanout(args, out);
    }

    let interrupt = Interrupt::install()?;
    let report = FanoutReport::compute(args, &interrupt)?;
    print(out, &if args.json { probability_format::format_json(&report) } else { report.to_text(args) })?;
    if let Some(path) = &args.svg {
        write_chart(args, &report.format_answer(args), path, &interrupt)?;
    }
    if report.push_once.was_interrupted {
        return Err(interrupt.to_failure(": some results are missing"));
    }
    Ok(0)
}

/// Writes the chart of the fanout against the cluster size.
fn write_chart(args: &Args, title: &str, path: &Path, interrupt: &Interrupt) -> Result<(), Failure> {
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

    let mut assumptions =
        "One node starts the rumour, and peers are drawn at random from all nodes.".to_owned();
    let mut all_series = Vec::new();
    if args.rounds.is_some() {
        assumptions += " Sending only once has no limit on rounds. The formula ignores loss, and lets only the first node send.";
        all_series.extend([
            series(FORMULA_SERIES, |report| report.formula.min_fanout),
            series("each round, a given node", |report| report.push.min_fanout_per_node),
            series("each round, all nodes", |report| report.push.min_fanout_atomic),
        ]);
    } else {
        all_series.push(series("only once, a given node", |report| report.push_once.min_fanout_per_node));
    }
    all_series.push(series("only once, all nodes", |report| report.push_once.min_fanout_atomic));

    let requested = reports.iter().find(|report| report.nodes == args.nodes);
    let answer = requested.and_then(|requested| requested.main_model().min_fanout_atomic);
    let chart =
        sizes_with_answer(title, &assumptions, &all_series, answer.map(|fanout| (args.nodes, fanout)));
    write_picture_file(path, "--svg", &chart.file(760, title))
}

/// The smallest fanouts by the textbook formula, for push, and for push-once.
#[derive(Debug, Serialize)]
struct FanoutReport {
    format: u32,
    version: &'static str,
    nodes: u64,
    rounds: Option<u32>,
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
    /// Whether it is certain that no fanout reaches all nodes.
    #[serde(skip)]
    is_unreachable: bool,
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

        let mut formula = FormulaFanout { reason: Some(NEEDS_ROUNDS.to_owned()), ..FormulaFanout::default() };
        let mut push = ExactFanouts { reason: Some(NEEDS_ROUNDS.to_owned()), ..ExactFanouts::default() };
        if let Some(rounds) = args.rounds {
            formula = FormulaFanout::from_result(formula::min_fanout(args.nodes, rounds, target));
            push = compute_exact(Mode::Push, Some(rounds))?;
        }

        Ok(FanoutReport {
            format: report::FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            nodes: args.nodes,
            rounds: args.rounds,
            target: args.target,
            loss: args.loss,
            formula,
            push,
            push_once: compute_exact(Mode::PushOnce(Sender::Drawn), None)?,
        })
    }

    /// Returns the model that the question is about: push if it has a number of rounds, otherwise push-once.
    fn main_model(&self) -> &ExactFanouts {
        if self.rounds.is_some() { &self.push } else { &self.push_once }
    }

    /// Returns the answer in one sentence.
    fn format_answer(&self, args: &Args) -> String {
        let model = self.main_model();
        let subject = match model.min_fanout_atomic {
            Some(fanout) => &format!("A fanout of {fanout}"),
            None if model.is_unreachable => "No fanout",
            None => "It is unknown which fanout",
        };

        let target = format_percentage(self.target);
        format!(
            "{subject} reaches {} with a probability of at least {target}, if {}.",
            args.describe_goal(),
            args.describe_assumptions()
        )
    }

    /// Returns the answer, and two tables with an explanation of their columns and rows.
    fn to_text(&self, args: &Args) -> String {
        let target = format_percentage(self.target);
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

        let mut text = format!(
            "{}\n\nTo reach a given node with a probability of {target}:\n",
            wrap_answer(&self.format_answer(args))
        );
        text += &header_row("not reached");

        let mut models = Vec::new();
        let mut reasons = Vec::new();
        if self.rounds.is_some() {
            let FormulaFanout { min_fanout, miss_prob, miss_prob_below, reason } = &self.formula;
            let [miss, miss_below] = [*miss_prob, *miss_prob_below].map(format_rounded);
            text += &row("formula", [count_or_dash(*min_fanout), miss, miss_below, format_messages(None)]);
            reasons.push(("formula", reason));
            models.push(("push", &self.push));
        }
        models.push(("push-once", &self.push_once));

        for &(name, model) in &models {
            let figures = [model.per_node_miss, model.per_node_miss_below, model.expected_messages];
            text += &exact_row(name, model.min_fanout_per_node, figures);
        }

        text += &format!("\nTo reach all nodes with a probability of {target}:\n{}", header_row("not all"));
        for &(name, model) in &models {
            let figures = [model.p_not_all, model.p_not_all_below, model.expected_messages_atomic];
            text += &exact_row(name, model.min_fanout_atomic, figures);
        }

        text += LEGEND;
        text += if self.rounds.is_some() { ROUNDS_LEGEND } else { ROUNDS_HINT };
        reasons.extend(models.iter().map(|&(name, model)| (name, &model.reason)));
        for (name, reason) in reasons {
            if let Some(reason) = reason {
                text += &format!("{}\n", wrapped(&format!("{name}: {reason}."), 2));
            }
        }

        for &(name, model) in &models {
            if let (Some(method @ "approximate"), Some(bound)) = (model.method, model.error_bound) {
                text += &format!("{name}: {}.\n", probability_format::format_method(method, bound));
            }
        }
        text
    }
}

/// Wraps a sentence, and keeps each percent sign on the line of its number.
fn wrap_answer(sentence: &str) -> String {
    wrapped(&sentence.replace(" %", "\u{a0}%"), 0).replace("\u{a0}%", " %")
}

fn format_messages(mean_count: Option<f64>) -> String {
    mean_count.map_or_else(|| "-".to_owned(), |count| format!("{count:.0}"))
}

/// Explanation of the rows and columns.
const LEGEND: &str = "
K:         the fanout: the number of random peers to which a node sends
not reached: probability that the given node does not get the rumour
not all:   probability that at least one node does not get the rumour
with K - 1: the same probability if a node sends to only K - 1 peers
messages:  mean number of messages
push-once: a node that has the rumour sends it to K peers once, in as many
           rounds as that takes
";

/// Explanation of the rows that need `--rounds`.
const ROUNDS_LEGEND: &str = "\
push:      a node that has the rumour sends it to K peers in every round
formula:   the textbook formula (1 - K/(N-1))^R. It assumes that no message is
           lost, and that only the first node sends the rumour
";

const ROUNDS_HINT: &str = "\nFor nodes that send the rumour again in every round, add --rounds R.\n";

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
                Some(Err(reason)) => {
                    fanouts.is_unreachable |=
                        matches!(reason, NoAnswer::NoRounds | NoAnswer::AllLost | NoAnswer::AllNotEnough);
                    fanouts.reason = Some(reason.to_string());
                }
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
                self.min_fanout_per_node = fanout;
                self.expected_messages = messages;
                self.per_node_miss = Some(answer.per_node_miss);
                self.per_node_miss_below = failure_below;
            }
            Criterion::Atomic => {
                self.min_fanout_atomic = fanout;
                self.expected_messages_atomic = messages;
                self.p_not_all = Some(answer.p_not_all);
                self.p_not_all_below = failure_below;
            }
        }

        let (method, bound) = method_and_bound(answer);
        if self.error_bound.is_none_or(|previous| previous < bound) {
            self.method = Some(method);
            self.error_bound = Some(bound);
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
            rounds: Some(5),
            target: 0.99,
            loss: Chance::NEVER,
            topology: Topology::Total,
            svg: None,
            json: false,
        };

        let report = FanoutReport::compute(&args, &Interrupt::already_set()).unwrap();
        assert!(report.formula.min_fanout.is_some() && report.push.min_fanout_per_node.is_none());
        assert!(report.to_text(&args).contains("\npush: interrupted before all results were computed.\n"));
    }
}
