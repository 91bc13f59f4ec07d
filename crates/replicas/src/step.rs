//! The steps of a run, as they are planned and saved, and the rows that record what they did.
//!
//! Every list of steps is a valid run: a delivery first brings what the order demands, and a step that is
//! impossible is skipped. So the shrinker may remove or change any step.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::edits::EditKind;

/// Maximum number of replicas in a run. Random runs have up to four, and a new one at their end.
pub(super) const MAX_REPLICAS: usize = 5;

/// The smallest id that a reload or a restart gets.
pub(super) const FIRST_NEW_ID: u8 = MAX_REPLICAS as u8 + 1;

/// A replica of a run, counted from 1. The number is also its first id, and some libraries reject the id 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u8")]
pub(super) struct ReplicaNumber(u8);

impl ReplicaNumber {
    pub(super) fn from_index(index: usize) -> ReplicaNumber {
        ReplicaNumber(index as u8 + 1)
    }

    pub(super) fn all() -> impl Iterator<Item = ReplicaNumber> {
        (0..MAX_REPLICAS).map(ReplicaNumber::from_index)
    }

    pub(super) fn index(self) -> usize {
        usize::from(self.0) - 1
    }

    pub(super) fn first_id(self) -> u8 {
        self.0
    }
}

impl TryFrom<u8> for ReplicaNumber {
    type Error = String;

    fn try_from(number: u8) -> Result<ReplicaNumber, String> {
        let replica = ReplicaNumber::all().find(|replica| replica.0 == number);
        replica.ok_or_else(|| format!("replicas have the numbers 1 to {MAX_REPLICAS}"))
    }
}

impl fmt::Display for ReplicaNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "r{}", self.0)
    }
}

/// The name of an edit or a version in steps. Unlike its position, it stays when other steps are removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Label(pub(super) u32);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ReplicaStep {
    pub(super) at: ReplicaNumber,
    pub(super) does: Action,
}

/// What a replica does. A `method` is an index into the syncs or the reloads of the test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Action {
    Edit {
        label: Label,
        value: Arc<Json>,
    },
    Receive(Label),
    /// Makes the rounds of a sync until it ends. If the two replicas have begun one, it continues that.
    Sync(Peer),
    /// Makes one round of a sync.
    Round(Peer),
    Reload {
        method: usize,
        id: u8,
    },
    Read,
    /// Begins the run as one of its members. Every replica that a list of steps names is a member.
    Join,
    /// Moves its clock forward, so that it is ahead of the true time by so much.
    Skew {
        millis: u64,
    },
    /// Loses its state.
    Restart {
        id: u8,
    },
    /// Has made an update by itself. As a step it does nothing, because the step before it has this effect.
    Emit(Label),
    /// Notes its present version under a name.
    Mark(Label),
    /// Shows the view of a version that it has noted.
    Recall(Label),
}

/// The other side of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Peer {
    pub(super) with: ReplicaNumber,
    pub(super) method: usize,
}

impl ReplicaStep {
    pub(super) fn peer(&self) -> Option<Peer> {
        match self.does {
            Action::Sync(peer) | Action::Round(peer) => Some(peer),
            Action::Edit { .. }
            | Action::Receive(_)
            | Action::Reload { .. }
            | Action::Read
            | Action::Join
            | Action::Skew { .. }
            | Action::Restart { .. }
            | Action::Emit(_)
            | Action::Mark(_)
            | Action::Recall(_) => None,
        }
    }

    /// Returns the replicas that take part in it.
    pub(super) fn list_replicas(&self) -> impl Iterator<Item = ReplicaNumber> {
        [Some(self.at), self.peer().map(|peer| peer.with)].into_iter().flatten()
    }

    pub(super) fn is_read(&self) -> bool {
        matches!(self.does, Action::Read)
    }

    pub(super) fn is_edit(&self) -> bool {
        matches!(self.does, Action::Edit { .. })
    }
}

/// Returns the replicas that take part in any of the steps.
pub(super) fn list_replicas(steps: &[ReplicaStep]) -> BTreeSet<ReplicaNumber> {
    steps.iter().flat_map(ReplicaStep::list_replicas).collect()
}

/// A step that was made, or at least begun.
#[derive(Clone, Debug)]
pub(super) struct StepRow {
    pub(super) step: ReplicaStep,
    pub(super) detail: Detail,
}

/// What only the run knows about a step.
#[derive(Clone, Debug)]
pub(super) enum Detail {
    None,
    /// The edit as it was applied, after any adjustment.
    Edit {
        kind: EditKind,
        value: Arc<Json>,
    },
    /// The edit of a ready-made type, for which the step has only the plan.
    Fitted {
        kind: EditKind,
        edit: Arc<dyn fmt::Debug + Send + Sync>,
    },
    /// The replica already had the update.
    Duplicate,
    /// The update has arrived before this edit of its past.
    Before(Label),
    /// The rounds of the sync that this step has made, counted from 1.
    Rounds {
        first: u32,
        last: u32,
        has_ended: bool,
    },
    /// The text of the view, which only runs for a report keep.
    View(String),
}

/// How the replicas get the edits that they still lack at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Ending {
    Updates,
    /// By the sync with this index.
    Sync(usize),
}
