//! Exact answers: sums over all possible outcomes.
//!
//! All terms are products of non-negative numbers, so small probabilities keep their precision. The order of the sums is fixed, so the
//! result is the same on every machine. The work is counted, and settings that take too much of it are rejected.

mod ages;
mod chain;
pub(in crate::epidemic) mod course;
pub(in crate::epidemic) mod kernel;
pub(in crate::epidemic) mod mass;
mod once;
mod silence;
mod work;

pub use work::Work;

use self::course::{SpreadState, Trajectory};
use super::{Answer, Mode, NoAnswer, Sender, Setting};

/// Maximum number of nodes.
const MAX_EXACT_NODES: u64 = 4_000_000;

/// Maximum work, in multiply-adds, for the states after each round if the state at the end is already known without them.
const MAX_WORK_FOR_ROUNDS: u64 = 300_000_000;

/// Computes the exact answer, within [`Work::DEFAULT`].
///
/// Push and push-pull cost up to about `nodes^2 * fanout` per round, pull `nodes^1.5`. Push-once and limited cost `nodes^1.5 * fanout` in
/// total without a limit of rounds, and up to `nodes^3 * fanout` per round with one. The maximum is 4,000,000 nodes.
///
/// # Errors
/// [`NoAnswer::Endless`] for push, pull or push-pull without a number of rounds. [`NoAnswer::TooLarge`] if it takes too much work.
pub fn answer(setting: &Setting) -> Result<Answer, NoAnswer> {
    answer_within(setting, Work::DEFAULT)
}

/// Computes the exact answer like [`answer`], with a limit on the work.
///
/// # Errors
/// The same errors as for [`answer`].
pub fn answer_within(setting: &Setting, mut work: Work) -> Result<Answer, NoAnswer> {
    answer_with_budget(setting, AnswerDetail::All, &mut work)
}

/// Which parts of an answer to compute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AnswerDetail {
    /// All parts.
    All,
    /// Everything except [`Answer::rounds_to_all`]. The states after each round are also omitted if the final state can be computed
    /// without them.
    End,
}

/// Computes the exact answer and subtracts its cost from `work`.
pub(super) fn answer_with_budget(
    setting: &Setting,
    detail: AnswerDetail,
    work: &mut Work,
) -> Result<Answer, NoAnswer> {
    let rounds = match (setting.mode, setting.rounds) {
        (Mode::Push | Mode::Pull | Mode::PushPull, None) => return Err(NoAnswer::Endless),
        (_, rounds) => rounds,
    };
    if setting.nodes <= 1 {
        return Ok(course::answer_without_others(setting.nodes));
    }
    if setting.nodes > MAX_EXACT_NODES {
        return Err(NoAnswer::TooLarge);
    }
    let setting = &simplify(setting);
    let trajectory = match (setting.mode, rounds) {
        (Mode::Push | Mode::Pull | Mode::PushPull, _) => {
            chain::run(setting, rounds.unwrap_or(0), detail, work)?
        }
        (Mode::PushOnce(_) | Mode::Limited { .. }, None) => run_to_quiescence(setting, detail, work)?,
        (Mode::PushOnce(_), rounds) => once::run(setting, rounds, work)?,
        (Mode::Limited { .. }, rounds) => ages::run(setting, rounds, work)?,
    };
    Ok(trajectory.into_answer(setting))
}

/// Returns an equivalent setting with a simpler mode, if there is one.
///
/// If all copies are sent in one round, the limited mode is push-once. If no node can run out of copies, it is push.
fn simplify(setting: &Setting) -> Setting {
    let contacts = setting.contacts();
    let Mode::Limited { copies } = setting.mode else { return *setting };
    let copies = u64::from(copies);
    match setting.rounds {
        _ if copies <= contacts => {
            Setting { fanout: copies, mode: Mode::PushOnce(Sender::Drawn), ..*setting }
        }
        Some(rounds) if u64::from(rounds).saturating_mul(contacts) <= copies => {
            Setting { mode: Mode::Push, ..*setting }
        }
        _ => *setting,
    }
}

/// Computes the final state by letting one node after the other send all its messages. Also computes the states after each round if they
/// are wanted and do not take too much work.
fn run_to_quiescence(
    setting: &Setting,
    detail: AnswerDetail,
    work: &mut Work,
) -> Result<Trajectory, NoAnswer> {
    let (end, relative_error) = silence::final_distribution(setting, work)?;
    let run = work.with_limit(MAX_WORK_FOR_ROUNDS, |budget| match (detail, setting.mode) {
        (AnswerDetail::End, _) => Err(NoAnswer::TooLarge),
        (AnswerDetail::All, Mode::Limited { .. }) => ages::run(setting, None, budget),
        (AnswerDetail::All, Mode::Push | Mode::PushOnce(_) | Mode::Pull | Mode::PushPull) => {
            once::run(setting, None, budget)
        }
    });
    let states = run.map_or(Vec::new(), |run| run.states);
    let informed_later = (setting.nodes - 1) as f64 - end.mean();
    let messages = copies(setting, None, true) + copies(setting, None, false) * informed_later;
    Ok(Trajectory { states, end, messages, answers: 0.0, relative_error, rounds_to_all: None })
}

/// Returns the mean number of messages in modes with a limited number of messages per node.
fn expected_messages(setting: &Setting, rounds: Option<u32>, states: &[SpreadState]) -> f64 {
    let rounds_left =
        |informed_after: usize| rounds.map(|rounds| u64::from(rounds).saturating_sub(informed_after as u64));
    let steps = states.windows(2).zip(1..);
    let forwarded =
        steps.map(|(pair, t)| (pair[0].missed - pair[1].missed) * copies(setting, rounds_left(t), false));
    copies(setting, rounds_left(0), true) + forwarded.sum::<f64>()
}

/// Returns the number of messages that a node sends in the rounds that are left after it was informed.
fn copies(setting: &Setting, rounds_left: Option<u64>, is_source: bool) -> f64 {
    let contacts = setting.contacts();
    let sent = match setting.mode {
        Mode::PushOnce(Sender::LeftOut) if !is_source => contacts.min(setting.nodes - 2),
        Mode::Limited { copies } if contacts > 0 => {
            u64::from(copies).min(contacts.saturating_mul(rounds_left.unwrap_or(u64::MAX)))
        }
        Mode::Limited { .. } => 0,
        Mode::PushOnce(_) | Mode::Push | Mode::Pull | Mode::PushPull => contacts,
    };
    if rounds_left == Some(0) { 0.0 } else { sent as f64 }
}
