//! A run that breaks a rule, and the test of whether a known failure explains it.

use std::collections::BTreeSet;

use rumormill_harness::handler_status::SeenPanic;
use serde::{Deserialize, Serialize};

use super::edits::EditKind;
use super::step::{Action, Detail, Ending, Label, ReplicaStep, StepRow};

/// A view in a problem.
#[derive(Clone, Debug)]
pub(super) struct CitedView {
    /// The index of the row that has read it.
    pub(super) row: usize,
    pub(super) text: String,
}

/// The rule that the last row of a run has broken.
#[derive(Clone, Debug)]
pub(super) enum BrokenRule {
    /// These edits have given two views.
    SameEdits {
        edits: Vec<Label>,
        views: [CitedView; 2],
    },
    /// A replica has shown two views, although it took part in no step between them.
    SteadyView {
        views: [CitedView; 2],
    },
    /// The views before and after this edit contradict an intention.
    Intention {
        edit: Label,
        views: [CitedView; 2],
    },
    /// A rule of the test rejects this view.
    Meaning {
        objection: String,
        view: CitedView,
    },
    /// The first view is that of a replica, and the second that of its mirror with this index.
    Mirror {
        method: usize,
        views: [CitedView; 2],
    },
    /// A replica had the first view at a version, and now shows the second for it.
    OldVersion {
        method: usize,
        version: Label,
        views: [CitedView; 2],
    },
    /// Replicas have made this many updates by themselves.
    UpdatesEnd {
        update_count: usize,
    },
    /// A sync has made this many rounds in a row without ending.
    SyncEnds {
        round_count: u32,
    },
    NoPanic(SeenPanic),
}

/// A [`BrokenRule`] without its details, or the rule that only the watchdog checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RuleKind {
    SameEdits,
    SteadyView,
    Intention,
    Meaning,
    Mirror,
    OldVersion,
    UpdatesEnd,
    SyncEnds,
    NoPanic,
    CallsReturn,
}

impl RuleKind {
    /// Returns a few words that say what fails, for the name of a file.
    pub(super) fn to_title(self) -> &'static str {
        match self {
            RuleKind::SameEdits => "views differ",
            RuleKind::SteadyView => "view changes by itself",
            RuleKind::Intention => "intention broken",
            RuleKind::Meaning => "wrong view",
            RuleKind::Mirror => "mirror differs",
            RuleKind::OldVersion => "old version differs",
            RuleKind::UpdatesEnd => "updates do not end",
            RuleKind::SyncEnds => "sync does not end",
            RuleKind::NoPanic => "panic",
            RuleKind::CallsReturn => "call does not return",
        }
    }
}

impl BrokenRule {
    pub(super) fn kind(&self) -> RuleKind {
        match self {
            BrokenRule::SameEdits { .. } => RuleKind::SameEdits,
            BrokenRule::SteadyView { .. } => RuleKind::SteadyView,
            BrokenRule::Intention { .. } => RuleKind::Intention,
            BrokenRule::Meaning { .. } => RuleKind::Meaning,
            BrokenRule::Mirror { .. } => RuleKind::Mirror,
            BrokenRule::OldVersion { .. } => RuleKind::OldVersion,
            BrokenRule::UpdatesEnd { .. } => RuleKind::UpdatesEnd,
            BrokenRule::SyncEnds { .. } => RuleKind::SyncEnds,
            BrokenRule::NoPanic(_) => RuleKind::NoPanic,
        }
    }

    pub(super) fn views(&self) -> &[CitedView] {
        match self {
            BrokenRule::SameEdits { views, .. }
            | BrokenRule::SteadyView { views }
            | BrokenRule::Intention { views, .. }
            | BrokenRule::Mirror { views, .. }
            | BrokenRule::OldVersion { views, .. } => views,
            BrokenRule::Meaning { view, .. } => std::slice::from_ref(view),
            BrokenRule::UpdatesEnd { .. } | BrokenRule::SyncEnds { .. } | BrokenRule::NoPanic(_) => &[],
        }
    }

    /// Returns whether both are the same rule, or panics at the same place.
    pub(super) fn is_like(&self, other: &BrokenRule) -> bool {
        if let (BrokenRule::NoPanic(first), BrokenRule::NoPanic(second)) = (self, other) {
            return first.location == second.location;
        }
        self.kind() == other.kind()
    }
}

/// A kind of step that a run can do without. The numbers are indices of the test's syncs and reloads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum StepKind {
    #[serde(skip)]
    Edit(EditKind),
    Update,
    EarlyUpdate,
    Duplicate,
    Sync(usize),
    SingleRound,
    Reload(usize),
    Skew,
    Restart,
    OldVersion,
}

/// Returns the kinds of steps that a run has. One step may have several, such as an update that came early.
pub(super) fn list_step_kinds(rows: &[StepRow]) -> BTreeSet<StepKind> {
    let mut kinds = BTreeSet::new();
    for StepRow { step, detail } in rows {
        match step.does {
            Action::Receive(_) => kinds.extend([StepKind::Update]),
            Action::Sync(peer) => kinds.extend([StepKind::Sync(peer.method)]),
            Action::Round(peer) => kinds.extend([StepKind::Sync(peer.method), StepKind::SingleRound]),
            Action::Reload { method, .. } => kinds.extend([StepKind::Reload(method)]),
            Action::Skew { .. } => kinds.extend([StepKind::Skew]),
            Action::Restart { .. } => kinds.extend([StepKind::Restart]),
            Action::Recall(_) => kinds.extend([StepKind::OldVersion]),
            Action::Edit { .. } | Action::Read | Action::Join | Action::Emit(_) | Action::Mark(_) => {}
        }
        match detail {
            Detail::Edit { kind, .. } | Detail::Fitted { kind, .. } => kinds.extend([StepKind::Edit(*kind)]),
            Detail::Duplicate => kinds.extend([StepKind::Duplicate]),
            Detail::Before(_) => kinds.extend([StepKind::EarlyUpdate]),
            Detail::None | Detail::Rounds { .. } | Detail::View(_) => {}
        }
    }
    kinds
}

/// A run up to the step at which it has failed.
#[derive(Clone, Debug)]
pub(super) struct FailedSteps {
    pub(super) rows: Vec<StepRow>,
    pub(super) ending: Ending,
    pub(super) rule: BrokenRule,
    pub(super) step_kinds: BTreeSet<StepKind>,
}

impl FailedSteps {
    pub(super) fn new(rows: Vec<StepRow>, ending: Ending, rule: BrokenRule) -> FailedSteps {
        FailedSteps { step_kinds: list_step_kinds(&rows), rows, ending, rule }
    }

    pub(super) fn to_steps(&self) -> Vec<ReplicaStep> {
        self.rows.iter().map(|row| row.step.clone()).collect()
    }

    /// Returns whether the cause of this shrunk failure may also be that of another: that breaks the same
    /// rule, and has every kind of step that this one needs. For a panic, the same place is enough.
    pub(super) fn may_explain(&self, other: &FailedSteps) -> bool {
        self.rule.is_like(&other.rule)
            && (matches!(self.rule, BrokenRule::NoPanic(_)) || self.step_kinds.is_subset(&other.step_kinds))
    }
}
