//! `spread`: computes how far a rumour spreads in each round, and compares the result with random simulations
//! (trials).

use std::fmt::Write as _;
use std::io::Write;
use std::path::PathBuf;

use clap::ValueEnum;
use rumormill_engine::base::percentage::format_percentage;
use rumormill_engine::base::text::plus_minus;
use rumormill_epidemic::estimate::Estimate;
use rumormill_epidemic::monte_carlo::{self, Trials, TrialsError};
use rumormill_epidemic::{Answer, Mode, Round, RoundsToAll, Sender, Setting, answer};
use rumormill_node::base::text::format_count;
use rumormill_node::base::topology::Topology;
use rumormill_node::ratio::Chance;
use rumormill_programs::output_files::Format;

use super::output_paths::{Output, check_conflicts};
use super::page::write_picture_file;
use super::probability_format::{self, format_json, format_percent, method_and_bound};
use super::progress::progress_output;
use super::{CliResult, Failure, print, print_note, topology};
use crate::interrupt::Interrupt;
use crate::picture::rumour::rounds;
use crate::report;
use crate::results::progress::ProgressBar;

mod json;

use json::{RoundJson, RoundsJson, SimulatedJson, SpreadJson};

const EXAMPLES: &str = "\
Example:
  rumormill spread -n 25 -k 2 --rounds 10 --trials 100000";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Number of nodes, including the source of the rumour.
    #[arg(short, long, value_name = "N", value_parser = probability_format::parse_nodes, allow_hyphen_values = true)]
    nodes: u64,
    /// Number of different peers that a node contacts in a round, K.
    #[arg(short = 'k', long, value_name = "K", value_parser = super::load::parse_u64, allow_hyphen_values = true)]
    fanout: u64,
    /// Number of rounds.
    /// Optional in the modes push-once and limited, in which nodes stop sending by themselves.
    #[arg(short, long, value_name = "R", value_parser = probability_format::parse_u32, allow_hyphen_values = true)]
    rounds: Option<u32>,
    /// Which nodes send, and when.
    #[arg(short, long, value_enum, default_value_t = ModeName::Push)]
    mode: ModeName,
    /// Probability that a message is lost: a push, a pull request, or the response to it.
    #[arg(long, value_name = "CHANCE", default_value = "0", value_parser = probability_format::parse_chance, allow_hyphen_values = true)]
    loss: Chance,
    /// With push-once: a node never sends the rumour back to the peer from which it first got the rumour.
    #[arg(long)]
    not_back_to_sender: bool,
    /// With limited: memberlist's RetransmitMult (default: 4).
    /// A node sends this many copies for each decimal digit of N.
    #[arg(long, value_name = "N", value_parser = probability_format::parse_u32, allow_hyphen_values = true)]
    retransmit_mult: Option<u32>,
    /// Let nodes contact only their neighbours: ring, grid, {"random-regular": 8} or any other topology of
    /// scenario files. There is no exact result then, so 10,000 random simulations are run, or as many as
    /// --trials says.
    #[arg(long, value_name = "SHAPE", value_parser = super::topology::parse, default_value = "total")]
    topology: Topology,
    /// Also run this many random simulations.
    #[arg(long, value_name = "T", value_parser = super::load::parse_u64, allow_hyphen_values = true, help_heading = "Trials")]
    trials: Option<u64>,
    /// Seed of the trials.
    #[arg(long, value_name = "N", default_value_t = 0, requires = "trials", value_parser = super::load::parse_u64, allow_hyphen_values = true, help_heading = "Trials")]
    seed: u64,
    /// Number of threads that run the trials (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", requires = "trials", value_parser = super::load::parse_jobs, help_heading = "Trials")]
    jobs: Option<usize>,
    /// Write a chart to FILE that shows the share of informed nodes in each round.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    svg: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
}

/// Default of `--trials` with a topology, for which there is no exact result.
const DEFAULT_TRIALS: u64 = 10_000;

/// Default of `--retransmit-mult`, as in memberlist.
const DEFAULT_RETRANSMIT_MULT: u32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ModeName {
    /// Every informed node pushes to K peers in every round.
    Push,
    /// Every informed node pushes to K peers once, in the round after it was informed.
    PushOnce,
    /// Every node pulls from K peers in every round.
    Pull,
    /// In every round informed nodes push to K peers, and the others pull from K peers.
    PushPull,
    /// Informed nodes push to K peers in every round until they have sent a fixed number of copies, as in
    /// memberlist.
    Limited,
}

impl Args {
    fn to_setting(&self) -> Result<Setting, Failure> {
        if self.not_back_to_sender && self.mode != ModeName::PushOnce {
            return Err(Failure::usage("--not-back-to-sender: this works only with --mode push-once"));
        }
        if self.retransmit_mult.is_some() && self.mode != ModeName::Limited {
            return Err(Failure::usage("--retransmit-mult: this works only with --mode limited"));
        }

        let mode = match self.mode {
            ModeName::Push => Mode::Push,
            ModeName::PushOnce if self.not_back_to_sender => Mode::PushOnce(Sender::LeftOut),
            ModeName::PushOnce => Mode::PushOnce(Sender::Drawn),
            ModeName::Pull => Mode::Pull,
            ModeName::PushPull => Mode::PushPull,
            ModeName::Limited => {
                Mode::limited(self.retransmit_mult.unwrap_or(DEFAULT_RETRANSMIT_MULT), self.nodes)
            }
        };

        let stops_by_itself = matches!(mode, Mode::PushOnce(_) | Mode::Limited { .. });
        if self.rounds.is_none() && !stops_by_itself {
            let text =
                "--rounds: missing; in this mode nodes never stop sending, so give the number of rounds";
            return Err(Failure::usage(text));
        }

        Ok(Setting { nodes: self.nodes, fanout: self.fanout, rounds: self.rounds, loss: self.loss, mode })
    }
}

pub(super) fn spread(args: &Args, out: &mut dyn Write) -> CliResult {
    check_conflicts(&[], &[Output::new("--svg", Format::Drawing, args.svg.as_deref())])?;
    let setting = args.to_setting()?;
    let interrupt = Interrupt::install()?;
    let exact = if args.topology == Topology::Total {
        let exact = interrupt.run_interruptible(move || answer(&setting))?;
        let exact = exact.ok_or_else(|| interrupt.to_failure(", before there was a result"))?;
        exact.map_err(|reason| reason.to_string())
    } else {
        topology::check(args.topology, args.nodes)?;
        Err("none: exact results exist only if all nodes can contact each other".to_owned())
    };

    let trial_count = args.trials.or((args.topology != Topology::Total).then_some(DEFAULT_TRIALS));
    let trials = trial_count.map(|count| run_trials(args, &setting, count, &interrupt));
    let trials = trials.transpose()?.flatten();
    let spread = SpreadReport { args, setting, exact, trials };
    print(out, &if args.json { format_json(&spread.to_json()) } else { spread.format_report() })?;

    if let (Some(path), Ok(answer)) = (&args.svg, &spread.exact) {
        let title = spread.format_heading().trim().to_owned();
        let loss = if args.loss == Chance::NEVER { ", no loss" } else { "" };
        let subtitle = format!(
            "{title}{loss}. One node starts the rumour, and peers are drawn at random from all nodes."
        );
        let chart = rounds(&subtitle, &answer.rounds, spread.trials.as_ref());
        write_picture_file(path, "--svg", &chart.file(760, &title))?;
    } else if args.svg.is_some() {
        print_note("--svg is not written: the chart needs an exact result");
    }

    let completed = spread.trials.as_ref().map_or(0, |trials| trials.trials);
    match trial_count {
        Some(requested) if completed < requested => {
            Err(Failure::interrupted(format!("interrupted: {completed} of {requested} trials were run")))
        }
        Some(_) | None => Ok(0),
    }
}

/// Runs the trials. If the user interrupts them, returns those that have finished, or `None` if none has.
fn run_trials(
    args: &Args,
    setting: &Setting,
    count: u64,
    interrupt: &Interrupt,
) -> Result<Option<Trials>, Failure> {
    let jobs = args.jobs.unwrap_or_else(rumormill_harness::thread_pool::core_count);
    let mut bar = ProgressBar::new(progress_output(), "trials", count, 0);
    let progress = |done| bar.show(done, None);
    let stop = interrupt.flag();
    match monte_carlo::trials_on_links(args.topology, setting, count, args.seed, jobs, stop, progress) {
        Ok(trials) => Ok(Some(trials)),
        Err(TrialsError::Stopped) => Ok(None),
        Err(error) => Err(Failure::usage(format!("--trials: {error}"))),
    }
}

/// The settings of `spread`, with the exact and the simulated results.
struct SpreadReport<'a> {
    args: &'a Args,
    setting: Setting,
    /// The exact answer, or why there is none.
    exact: Result<Answer, String>,
    trials: Option<Trials>,
}

impl SpreadReport<'_> {
    fn to_json(&self) -> SpreadJson {
        let SpreadReport { args, setting, exact, .. } = self;
        let answer = exact.as_ref().ok();
        let exact_figure = |figure: fn(&Answer) -> f64| answer.map(figure);
        let round_json = |(round, state): (usize, &Round)| RoundJson {
            round: round as u32,
            share_informed: state.share_informed,
            per_node_miss: state.per_node_miss,
            p_not_all: state.p_not_all,
        };

        let per_round = answer.map(|exact| exact.rounds.iter().enumerate().map(round_json).collect());
        let rounds_if_reached = answer.and_then(|exact| exact.rounds_to_all_if_reached.as_ref());
        let copies = match setting.mode {
            Mode::Limited { copies } => Some(copies),
            Mode::Push | Mode::PushOnce(_) | Mode::Pull | Mode::PushPull => None,
        };

        SpreadJson {
            format: report::FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            nodes: setting.nodes,
            fanout: setting.fanout,
            rounds: setting.rounds,
            mode: self.mode_name(),
            not_back_to_sender: args.not_back_to_sender,
            copies,
            loss: setting.loss,
            per_round: per_round.unwrap_or_default(),
            per_node_miss: exact_figure(|exact| exact.per_node_miss),
            p_not_all: exact_figure(|exact| exact.p_not_all),
            mean_informed: exact_figure(|exact| exact.mean_informed),
            var_informed: exact_figure(|exact| exact.var_informed),
            expected_messages: exact_figure(|exact| exact.expected_messages),
            expected_answers: exact_figure(|exact| exact.expected_answers),
            rounds_to_all: answer.and_then(|exact| exact.rounds_to_all.as_ref()).map(RoundsJson::from),
            rounds_to_all_if_reached: rounds_if_reached.map(RoundsJson::from),
            method: answer.map(|exact| method_and_bound(exact).0),
            error_bound: answer.map(|exact| method_and_bound(exact).1),
            reason: exact.as_ref().err().map(ToString::to_string),
            simulated: self.trials.as_ref().map(|trials| self.compare_trials(trials)),
        }
    }

    /// Returns the results of the trials, with their z-scores against the exact values.
    fn compare_trials(&self, trials: &Trials) -> SimulatedJson {
        let answer = self.exact.as_ref().ok();
        let z_score = |estimate: Estimate, exact: Option<f64>| exact.and_then(|exact| estimate.z(exact));
        let rounds = trials.rounds_to_all.as_ref();
        let exact_rounds = answer.and_then(|exact| exact.rounds_to_all_if_reached.as_ref());
        SimulatedJson {
            trials: trials.trials,
            seed: self.args.seed,
            delivery_rate: trials.delivery_rate.mean,
            delivery_rate_error: trials.delivery_rate.standard_error,
            delivery_rate_z: z_score(trials.delivery_rate, answer.map(|exact| 1.0 - exact.per_node_miss)),
            atomic_rate: trials.atomic_rate.mean,
            atomic_rate_error: trials.atomic_rate.standard_error,
            atomic_rate_z: z_score(trials.atomic_rate, answer.map(|exact| 1.0 - exact.p_not_all)),
            trials_reached_all: trials.trials_reached_all,
            avg_rounds_to_all: rounds.map(|rounds| rounds.mean.mean),
            avg_rounds_to_all_error: rounds.and_then(|rounds| rounds.mean.standard_error),
            avg_rounds_to_all_z: rounds.and_then(|rounds| z_score(rounds.mean, Some(exact_rounds?.mean))),
            p50: rounds.map(|rounds| rounds.p50),
            p90: rounds.map(|rounds| rounds.p90),
            p99: rounds.map(|rounds| rounds.p99),
            max: rounds.map(|rounds| rounds.max),
            messages: trials.messages.mean,
            messages_error: trials.messages.standard_error,
            messages_z: z_score(trials.messages, answer.map(|exact| exact.expected_messages)),
        }
    }

    fn mode_name(&self) -> String {
        self.args.mode.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
    }

    fn format_report(&self) -> String {
        let mut text = self.format_heading();
        match &self.exact {
            Ok(answer) => {
                text += &self.format_bar_chart(answer);
                text += &format_figures(answer);
            }
            Err(reason) => _ = writeln!(text, "{:<18} {reason}", "exact"),
        }

        if let Some(trials) = &self.trials {
            text += &self.format_trials(trials);
        }
        text
    }

    fn format_heading(&self) -> String {
        let Setting { nodes, fanout, rounds, loss, mode } = self.setting;
        let mut text = format!("{} among {}, fanout {fanout}", self.mode_name(), format_count(nodes, "node"));
        match mode {
            Mode::Limited { copies } => _ = write!(text, ", at most {copies} copies a node"),
            Mode::PushOnce(Sender::LeftOut) => text += ", never back to the sender",
            Mode::Push | Mode::PushOnce(Sender::Drawn) | Mode::Pull | Mode::PushPull => {}
        }

        match rounds {
            Some(rounds) => _ = write!(text, ", {}", format_count(rounds.into(), "round")),
            None => text += ", until no node has anything left to send",
        }

        if self.args.topology != Topology::Total {
            text += &format!(", neighbours only ({})", topology::format_name(self.args.topology));
        }
        if loss != Chance::NEVER {
            _ = write!(text, ", loss {}", format_percentage(loss.as_f64()));
        }
        text + "\n\n"
    }

    /// Returns a bar chart with one line per round, up to the last round with a visible change.
    fn format_bar_chart(&self, answer: &Answer) -> String {
        const MAX_PLOT_LINES: usize = 40;
        /// Smallest change of a probability that counts as visible.
        const MIN_CHANGE: f64 = 1e-6;
        const BAR_WIDTH: f64 = 40.0;

        let Some(last) = answer.rounds.last() else { return String::new() };
        let is_settled = |state: &Round| {
            last.share_informed - state.share_informed < MIN_CHANGE
                && state.p_not_all - last.p_not_all < MIN_CHANGE
        };
        let settled_round = answer.rounds.iter().position(is_settled);
        let line_count = settled_round.map_or(answer.rounds.len(), |round| round + 1).min(MAX_PLOT_LINES);

        let mut text = format!("{:>5} {:>9} {:>10}\n", "round", "informed", "not all");
        for (round, state) in answer.rounds.iter().enumerate().take(line_count) {
            let bar = "█".repeat((state.share_informed * BAR_WIDTH).round() as usize);
            let share = format_percent(state.share_informed);
            let not_all = probability_format::format_probability(state.p_not_all, answer);
            _ = writeln!(text, "{round:>5} {share:>9} {not_all:>10}  {bar}");
        }

        let omitted = answer.rounds.len() - line_count;
        if omitted > 0 {
            _ = writeln!(text, "  ... {}; --json has them", format_count(omitted as u64, "more round"));
        }
        text + "\n"
    }

    fn format_trials(&self, trials: &Trials) -> String {
        let stats = self.compare_trials(trials);
        let mut text = format!("\n{} trials, seed {}\n\n", stats.trials, stats.seed);
        let mut row = |label: &str, figure: String, error: Option<f64>, z: Option<f64>| {
            let error = error.map_or_else(String::new, plus_minus);
            let z = z.map_or_else(String::new, |z| format!(", off by {z:+.1} standard errors"));
            _ = writeln!(text, "{label:<18} {figure}{error}{z}");
        };

        let delivery_rate = format!("{:.6}", stats.delivery_rate);
        row("delivery rate", delivery_rate, stats.delivery_rate_error, stats.delivery_rate_z);
        row("atomic rate", format!("{:.6}", stats.atomic_rate), stats.atomic_rate_error, stats.atomic_rate_z);
        match (stats.avg_rounds_to_all, &trials.rounds_to_all) {
            (Some(mean), Some(rounds)) => {
                let mean = format!("{mean:.4}");
                row("rounds to all", mean, stats.avg_rounds_to_all_error, stats.avg_rounds_to_all_z);
                let monte_carlo::RoundsToAll { p50, p90, p99, max, .. } = rounds;
                let quantiles = format!("50 % {p50}, 90 % {p90}, 99 % {p99}, max {max}");
                row("", format!("{quantiles}; {} trials reached all", stats.trials_reached_all), None, None);
            }
            _ => row("rounds to all", "no trial reached all nodes".to_owned(), None, None),
        }

        row("messages", format!("{:.2}", stats.messages), stats.messages_error, stats.messages_z);
        text
    }
}

/// Formats the exact results, one labelled row for each figure.
fn format_figures(answer: &Answer) -> String {
    const MIN_VISIBLE_DIFFERENCE: f64 = 5e-4;
    let mut text = String::new();
    let mut row = |label: &str, value: String| _ = writeln!(text, "{label:<18} {value}");
    row("a node is missed", probability_format::format_probability(answer.per_node_miss, answer));
    row("not all reached", probability_format::format_probability(answer.p_not_all, answer));

    let deviation = libm::sqrt(answer.var_informed);
    row("informed", format!("mean {:.4}, standard deviation {deviation:.4}", answer.mean_informed));
    let mut messages = format!("{:.1}", answer.expected_messages);
    if answer.expected_answers > 0.0 {
        _ = write!(messages, ", and {:.1} responses", answer.expected_answers);
    }

    row("messages", messages);
    let mut rounds_row = |stats: &RoundsToAll, label: &str, condition: &str| {
        let RoundsToAll { mean, p50, p90, p99, .. } = stats;
        row(label, format!("mean {mean:.3}; 50 % {p50}, 90 % {p90}, 99 % {p99}{condition}"));
    };

    let if_reached = answer.rounds_to_all_if_reached.as_ref();
    match (answer.rounds_to_all.as_ref(), if_reached) {
        (Some(unconditional), if_reached) => {
            rounds_row(unconditional, "rounds to all", "");
            // Trials measure only runs that reach all nodes within the round limit.
            // Show that mean too, if it differs.
            let differs =
                |rounds: &&RoundsToAll| (rounds.mean - unconditional.mean).abs() >= MIN_VISIBLE_DIFFERENCE;
            if let Some(in_time) = if_reached.filter(differs) {
                rounds_row(in_time, "", " (if reached in time)");
            }
        }
        (None, Some(if_reached)) => rounds_row(if_reached, "rounds to all", " (if all are reached)"),
        (None, None) => {}
    }

    let (method, bound) = method_and_bound(answer);
    row("method", probability_format::format_method(method, bound));
    text
}
