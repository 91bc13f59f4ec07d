//! Exact answers: sums over all possible outcomes.
//!
//! All terms are products of non-negative numbers, so small probabilities keep their precision. The order of
//! the sums is fixed, so the result is the same on every machine. A computation fails if it exceeds its
//! budget of multiply-adds.

mod ages;
mod chain;
pub(crate) mod kernel;
pub(crate) mod mass;
mod once;
mod quiescence;
pub(crate) mod trajectory;
mod work;

pub use work::Work;

use self::trajectory::{SpreadState, Trajectory};
use super::{Answer, Mode, NoAnswer, Sender, Setting};

/// Maximum cluster size for exact answers.
const MAX_EXACT_NODES: u64 = 4_000_000;

/// Maximum multiply-adds for the optional per-round states, when the final state is already known.
const MAX_WORK_FOR_ROUNDS: u64 = 300_000_000;

/// Computes the exact answer, within [`Work::DEFAULT`].
///
/// Supports up to 4,000,000 nodes. The approximate cost in multiply-adds is:
/// - push and push-pull: up to `nodes^2 * fanout` per round; pull: `nodes^1.5` per round;
/// - push-once and limited: `nodes^1.5 * fanout` in total if `rounds` is `None`, otherwise up to
///   `nodes^3 * fanout` per round.
///
/// # Errors
/// [`NoAnswer::Endless`] for push, pull or push-pull without a number of rounds.
/// [`NoAnswer::TooLarge`] if it takes too much work.
pub fn answer(setting: &Setting) -> Result<Answer, NoAnswer> {
    answer_within(setting, Work::DEFAULT)
}

/// Computes the exact answer like [`answer`], within a budget of multiply-adds.
///
/// # Errors
/// The same errors as for [`answer`].
pub fn answer_within(setting: &Setting, mut budget: Work) -> Result<Answer, NoAnswer> {
    answer_with_budget(setting, AnswerDetail::All, &mut budget)
}

/// Which parts of an answer to compute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AnswerDetail {
    /// All parts.
    All,
    /// Only the final state, without [`Answer::rounds_to_all`].
    /// Per-round states are included only if they cost no extra work.
    End,
}

/// Runs the exact algorithm for the setting's mode. Subtracts the multiply-adds from `budget`.
pub(super) fn answer_with_budget(
    setting: &Setting,
    detail: AnswerDetail,
    budget: &mut Work,
) -> Result<Answer, NoAnswer> {
    let rounds = setting.rounds;
    if rounds.is_none() && matches!(setting.mode, Mode::Push | Mode::Pull | Mode::PushPull) {
        return Err(NoAnswer::Endless);
    }
    if setting.nodes <= 1 {
        return Ok(trajectory::trivial_answer(setting.nodes));
    }
    if setting.nodes > MAX_EXACT_NODES {
        return Err(NoAnswer::TooLarge);
    }

    let setting = &simplify(setting);
    let trajectory = match (setting.mode, rounds) {
        (Mode::Push | Mode::Pull | Mode::PushPull, _) => {
            chain::run(setting, rounds.unwrap_or(0), detail, budget)?
        }
        (Mode::PushOnce(_) | Mode::Limited { .. }, None) => run_to_quiescence(setting, detail, budget)?,
        (Mode::PushOnce(_), rounds) => once::run(setting, rounds, budget)?,
        (Mode::Limited { .. }, rounds) => ages::run(setting, rounds, budget)?,
    };

    Ok(trajectory.into_answer(setting))
}

/// Returns an equivalent setting with a simpler mode, if there is one.
///
/// `Limited` equals `PushOnce` if a node reaches its message limit in one round, and `Push` if the limit
/// never stops a node.
fn simplify(setting: &Setting) -> Setting {
    let contacts = setting.contacts();
    let Mode::Limited { copies } = setting.mode else { return *setting };
    let copies = u64::from(copies);
    if copies <= contacts {
        return Setting { fanout: copies, mode: Mode::PushOnce(Sender::Drawn), ..*setting };
    }

    let never_stops =
        setting.rounds.is_some_and(|rounds| u64::from(rounds).saturating_mul(contacts) <= copies);
    if never_stops { Setting { mode: Mode::Push, ..*setting } } else { *setting }
}

/// Computes the state in which no node sends any more.
/// Adds the per-round states if `detail` requests them and the budget suffices.
fn run_to_quiescence(
    setting: &Setting,
    detail: AnswerDetail,
    budget: &mut Work,
) -> Result<Trajectory, NoAnswer> {
    let (final_mass, relative_error) = quiescence::final_distribution(setting, budget)?;

    // The per-round states are optional: on any error they are left out.
    let states = match detail {
        AnswerDetail::End => Vec::new(),
        AnswerDetail::All => {
            let per_round = budget.with_limit(MAX_WORK_FOR_ROUNDS, |budget| match setting.mode {
                Mode::Limited { .. } => ages::run(setting, None, budget),
                Mode::Push | Mode::PushOnce(_) | Mode::Pull | Mode::PushPull => {
                    once::run(setting, None, budget)
                }
            });
            per_round.map_or_default(|trajectory| trajectory.states)
        }
    };

    // `final_mass` is the distribution of the number of uninformed nodes.
    // Every informed node except the source has forwarded the rumour.
    let mean_forwarders = (setting.nodes - 1) as f64 - final_mass.mean();
    let messages = messages_per_node(setting, None, SenderRole::Source)
        + messages_per_node(setting, None, SenderRole::Forwarder) * mean_forwarders;
    Ok(Trajectory { states, final_mass, messages, responses: 0.0, relative_error, rounds_to_all: None })
}

/// Returns the mean total number of messages for push-once and limited, from the number of nodes informed in
/// each round.
fn expected_messages(setting: &Setting, rounds: Option<u32>, states: &[SpreadState]) -> f64 {
    let mut forwarded = 0.0;
    for round in 1..states.len() {
        let newly_informed = states[round - 1].uninformed - states[round].uninformed;
        let rounds_left = rounds.map(|rounds| u64::from(rounds).saturating_sub(round as u64));
        forwarded += newly_informed * messages_per_node(setting, rounds_left, SenderRole::Forwarder);
    }
    messages_per_node(setting, rounds.map(u64::from), SenderRole::Source) + forwarded
}

#[derive(Clone, Copy)]
enum SenderRole {
    Source,
    Forwarder,
}

/// Returns how many messages a newly informed node sends in the remaining rounds.
/// `None` means unlimited rounds.
fn messages_per_node(setting: &Setting, rounds_left: Option<u64>, role: SenderRole) -> f64 {
    let contacts = setting.contacts();
    let is_forwarder = matches!(role, SenderRole::Forwarder);
    let message_count = match setting.mode {
        // The candidates exclude the node itself and the node that informed it.
        Mode::PushOnce(Sender::LeftOut) if is_forwarder => contacts.min(setting.nodes - 2),
        Mode::Limited { copies } if contacts > 0 => {
            u64::from(copies).min(contacts.saturating_mul(rounds_left.unwrap_or(u64::MAX)))
        }
        Mode::Limited { .. } => 0,
        Mode::PushOnce(_) | Mode::Push | Mode::Pull | Mode::PushPull => contacts,
    };

    // A node that is informed in the last round sends nothing.
    if rounds_left == Some(0) { 0.0 } else { message_count as f64 }
}
