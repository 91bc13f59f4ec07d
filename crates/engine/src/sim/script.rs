//! Scripts: faults that wait for [steps](super::step) instead of times.
//!
//! A script is data, which is drawn before its run. One [driver] plays it, for every kind of node. The faults
//! that result are plain ones, so a scenario that lists them has the same run without any script.
//!
//! The nemesis `reactive` and aimed faults choose their moments without scripts. They are released, so their
//! runs must stay the same.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fault::{Fault, FaultKind};
use super::step::log::can_be_anchored;
use crate::base::id::{Members, NodeId, by_name};
use crate::base::time::{Span, Time};

pub mod aftermath;
pub mod chains;
pub mod driver;
pub mod effect;
pub mod failovers;
pub mod look;
mod player;
#[cfg(test)]
mod tests;

use aftermath::Interruption;
use effect::{Effect, Target};

/// The least time from an event to a fault that responds to it.
pub const TICK: Span = Span::from_nanos(1);

/// The name of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor {
    /// The name of its task.
    pub task: String,
    /// The only repetition of that task that counts, from 1.
    pub repetition: Option<u32>,
    /// The kind of the step. Without one, `number` is its position among all steps.
    pub step: Option<String>,
    /// The number of the step, from 1.
    pub number: u32,
}

/// The step after which a fault of a saved failure began.
/// `run` ignores it, and `regress` aims the fault at it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AnchoredFault {
    /// The `at` of the fault. If no fault has this time any more, the anchor is ignored.
    pub fault: Time,
    /// The type of a request, or the name of a timer, a restart or an action.
    pub task: String,
    /// Which repetition of that task it is, from 1.
    pub repetition: u32,
    /// The kind of the step, such as "db receives from app".
    pub step: String,
    /// Which step of this kind it is in that repetition, from 1.
    pub number: u32,
    /// The node of the step.
    /// If it happens on another node of a system's role, the two swap places in the fault.
    #[serde(with = "by_name")]
    #[schemars(with = "String", regex(pattern = r"^n[0-9]+$"))]
    pub node: NodeId,
    /// The time from the step to the fault.
    pub delay: Span,
    /// The index of the request in the run, if the task is one.
    #[serde(skip)]
    pub request: Option<usize>,
    /// How many steps its role usually has after this one, in that request. In a candidate of the shrinker,
    /// this names the step in place of its number.
    #[serde(skip)]
    pub later_count: Option<usize>,
}

/// What a line of a script waits for.
#[derive(Clone, Debug, PartialEq)]
pub enum Cue {
    /// Nothing but the begin of the fault before it.
    Now,
    /// The end of all faults before it.
    End,
    /// A step with this name.
    At(Anchor),
    /// A step that the restart or the action of the line before it brings about. The line then has the effect
    /// and the length that go with that step.
    Observed(Interruption),
    /// A step with a mark.
    /// Of equal steps on one node only the first counts, so frequent ones do not hide others.
    Marked {
        /// The mark.
        mark: Mark,
        /// Which of those steps it is, from 1.
        number: u32,
    },
}

/// A class of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// Any step of a node.
    Any,
    /// One that is rare, such as a vote.
    Rare,
    /// A rare change of a file that belongs to no restart or action, as in a compaction.
    RareChange,
    /// The response to a write that no sync has covered.
    Unsynced,
}

/// One fault of a script.
#[derive(Clone, Debug)]
pub struct Line {
    /// What it waits for.
    pub cue: Cue,
    /// The time from then to the fault.
    pub delay: Span,
    /// What the fault does.
    pub effect: Effect,
    /// The node that it hits.
    pub target: Target,
    /// How long it lasts, as in a scenario.
    pub lasts: Option<Span>,
    /// A number by which the author of the script recognises the line when it has fired.
    pub label: Option<usize>,
}

/// Faults that follow each other. If a cue does not come, the rest of the round is left out.
/// A round without lines only keeps the rounds after it from playing before those in front of it.
#[derive(Clone, Debug)]
pub struct Round {
    /// What it waits for before its first cue, once the faults of the round before have ended.
    pub rest: Rest,
    /// Its faults.
    pub lines: Vec<Line>,
}

/// The time between two rounds.
#[derive(Clone, Copy, Debug)]
pub enum Rest {
    /// A fixed time.
    For(Span),
    /// Until a look has ended, or without any requests this time. A look also follows the last round.
    /// A system that does not recover gets no further faults, so the checks find it as it was.
    UntilRecovery(Span),
}

/// The faults of a run, or those of one idea in it: several scripts play side by side.
///
/// Rounds play in their order.
/// Only among consecutive ones that begin at an [`Anchor`], the one whose step comes first plays first.
#[derive(Clone, Debug)]
pub struct Script {
    /// The rounds.
    pub rounds: Vec<Round>,
    /// The time in which all faults begin and end.
    pub period: Range<Time>,
    /// How long a line waits for its step after the faults before it have ended.
    pub patience: Span,
    /// The nodes among which a [`Target`] finds leaders and followers.
    pub replicas: Vec<NodeId>,
}

impl Line {
    /// Returns a line without a delay and a label.
    pub fn new(cue: Cue, effect: Effect, target: Target, lasts: Span) -> Line {
        Line { cue, delay: Span::ZERO, effect, target, lasts: Some(lasts), label: None }
    }
}

impl Round {
    /// The round without lines.
    pub const BARRIER: Round = Round { rest: Rest::For(Span::ZERO), lines: Vec::new() };
}

impl AnchoredFault {
    /// Returns the name of its step.
    pub fn to_anchor(&self) -> Anchor {
        let step = Some(self.step.clone());
        Anchor { task: self.task.clone(), repetition: Some(self.repetition), step, number: self.number }
    }

    /// Returns whether this anchor still applies to a scenario with these faults and members.
    /// The anchor's node must be a member, and the first fault at its time must be one that can follow a
    /// step.
    pub fn is_valid_for(&self, faults: &[Fault], members: &Members) -> bool {
        let fault = faults.iter().find(|fault| fault.at == self.fault);
        fault.is_some_and(can_be_anchored) && members.contains(self.node)
    }

    /// Returns a script that fires `fault` once, when the step that `anchor` names occurs before `end`.
    /// `anchor` is either the saved step, or names another step of the same task by its position.
    pub fn to_script(&self, fault: &Fault, anchor: Anchor, end: Time) -> Script {
        // The saved delay fits only the saved step. After a step that is named by position, it would carry
        // the fault past the steps that follow.
        let delay = if anchor.step.is_some() { self.delay } else { Span::ZERO };
        let effect = Effect::Given { fault: FaultKind::clone(&fault.fault), stand_in: self.node };
        let line = Line {
            cue: Cue::At(anchor),
            delay,
            effect,
            target: Target::Actor,
            lasts: fault.lasts,
            label: None,
        };

        Script {
            rounds: vec![Round { rest: Rest::For(Span::ZERO), lines: vec![line] }],
            period: Time::ZERO..end,
            patience: end.since(Time::ZERO),
            replicas: Vec::new(),
        }
    }
}

/// Returns `span` multiplied by `factor`, but at least one `TICK`.
pub fn scale(span: Span, factor: f64) -> Span {
    Span::from_nanos((span.as_nanos() as f64 * factor) as u64).max(TICK)
}
