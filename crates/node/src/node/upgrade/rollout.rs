//! Which version each node or host of one run has. This module knows neither what a version is made of, nor
//! when a restart happens.
//!
//! A restart changes the version unless it takes the rare path [`SAME_VERSION`]. So the search and the
//! shrinker need no fault of their own for an upgrade.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use crate::base::id::NodeId;
use crate::base::text::format_count;
use crate::base::time::Time;
use crate::node::adapters::SAME_VERSION;
use crate::node::{Context, Node};

/// The version that a node or a host runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    Old,
    New,
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Version::Old => "the old version",
            Version::New => "the new version",
        })
    }
}

/// Whether a restart may bring the old version back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rollbacks {
    #[default]
    #[serde(rename = "once")]
    Never,
    #[serde(rename = "with_rollbacks")]
    Allowed,
}

/// A function that returns the rollout in the settings of a run.
pub type FindRollout<C> = fn(&C) -> Option<&Rollout>;

/// Returns the rollout of the run that has these settings, if its nodes are in an upgrade.
pub fn find_rollout<N: Node>(config: &N::Config) -> Option<&Rollout> {
    N::FIND_ROLLOUT?(config)
}

/// The state of the upgrade in one run. A clone is empty, because each run clones its settings.
#[derive(Default)]
pub struct Rollout(Mutex<RolloutState>);

#[derive(Default)]
struct RolloutState {
    versions: BTreeMap<NodeId, Version>,
    change_count: u64,
    have_rollbacks_ended: bool,
    /// Whether the run has been judged with mixed versions, and now upgrades the remaining nodes.
    is_finishing: bool,
    /// Whether the cluster may have data that the old version cannot take.
    has_new_data: bool,
    tally: Option<Arc<UpgradeTally>>,
}

impl RolloutState {
    fn has_version(&self, version: Version) -> bool {
        self.versions.values().any(|other| *other == version)
    }

    /// While most nodes have the old version, the cluster could not go on without them.
    fn may_halt(&self, node: NodeId) -> bool {
        let old_count = self.versions.values().filter(|version| **version == Version::Old).count();
        self.versions.get(&node) == Some(&Version::Old) && 2 * old_count <= self.versions.len()
    }

    /// Gives a node a version, and counts what that is.
    fn set_version(&mut self, node: NodeId, version: Version) {
        let earlier = self.versions.insert(node, version).unwrap_or(Version::Old);
        self.change_count += u64::from(version != earlier);

        match (earlier, version) {
            (Version::Old, Version::New) if self.is_finishing => {}
            (Version::Old, Version::New) => self.count(|tally| &tally.upgrades),
            (Version::New, Version::Old) => self.count(|tally| &tally.rollbacks),
            (Version::Old, Version::Old) => self.count(|tally| &tally.old_restarts),
            (Version::New, Version::New) => {}
        }
        if version != earlier && !self.has_version(Version::Old) {
            self.count(|tally| &tally.finishes);
        }
    }

    fn count(&self, select: fn(&UpgradeTally) -> &AtomicU64) {
        if let Some(tally) = &self.tally {
            select(tally).fetch_add(1, Ordering::Relaxed);
        }
    }
}

impl Rollout {
    /// Lets this run add to the counts of its test.
    pub fn report_to(&self, tally: &Arc<UpgradeTally>) {
        self.lock().tally = Some(Arc::clone(tally));
    }

    /// Decides with which version the node of a handler starts.
    pub fn start<N: Node>(&self, ctx: &Context<'_, N>, rollbacks: Rollbacks) -> Version {
        let mut state = self.lock();
        let earlier = *state.versions.entry(ctx.me()).or_insert(Version::Old);
        if ctx.env.rng.incarnation == 0 {
            return earlier;
        }

        let may_roll_back = rollbacks == Rollbacks::Allowed && !state.have_rollbacks_ended;
        let version = match earlier {
            Version::Old if !keeps_version(ctx) => Version::New,
            Version::New if may_roll_back && !keeps_version(ctx) => Version::Old,
            Version::Old | Version::New => earlier,
        };
        state.set_version(ctx.me(), version);

        let purpose = if state.is_finishing && version != earlier { ", to finish the upgrade" } else { "" };
        ctx.note(format_args!("starts as {version}{purpose}"));
        version
    }

    /// Returns whether the version of a node could be the cause of a halt now.
    pub fn may_halt(&self, node: NodeId) -> bool {
        self.lock().may_halt(node)
    }

    /// Upgrades a node that has halted, if its version can be the cause, and returns whether it has done so.
    pub fn upgrade_halted(&self, node: NodeId) -> bool {
        let mut state = self.lock();
        let is_too_old = state.may_halt(node);
        if is_too_old {
            state.set_version(node, Version::New);
            state.have_rollbacks_ended = true;
        }
        is_too_old
    }

    /// Returns the version of a node, or `None` if it takes no part in the upgrade.
    pub fn find_version(&self, node: NodeId) -> Option<Version> {
        self.lock().versions.get(&node).copied()
    }

    pub fn has_old_version(&self) -> bool {
        self.lock().has_version(Version::Old)
    }

    /// Returns how often a node has changed its version so far.
    pub fn count_changes(&self) -> u64 {
        self.lock().change_count
    }

    pub fn end_rollbacks(&self) {
        self.lock().have_rollbacks_ended = true;
    }

    /// Announces the restarts that upgrade the remaining nodes.
    pub fn begin_finishing(&self) {
        let mut state = self.lock();
        state.is_finishing = true;
        state.have_rollbacks_ended = true;
    }

    /// Notes a request or a message that only the new version has.
    pub fn note_new_feature(&self) {
        let mut state = self.lock();
        state.has_new_data |= state.has_version(Version::New);
    }

    /// Returns whether a node may rightly lack some data until it is upgraded.
    pub fn excuses_missing_data(&self) -> bool {
        let state = self.lock();
        state.has_new_data && state.has_version(Version::Old)
    }

    /// Notes a payload whose variants or fields have other positions in the two versions.
    pub(super) fn note_moved_positions(&self, type_name: &'static str) {
        if let Some(tally) = &self.lock().tally {
            tally.moved_type.get_or_init(|| type_name);
        }
    }

    fn lock(&self) -> MutexGuard<'_, RolloutState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether a restart takes the rare path. The draw does not depend on the time, so it stays the same
/// while a run is shrunk.
fn keeps_version<N: Node>(ctx: &Context<'_, N>) -> bool {
    let Some(paths) = &ctx.outbox.rare_paths.0 else { return false };
    let rng = &ctx.env.rng;
    let key = rng.run.key_at(Time::ZERO).with(ctx.me().0.into()).with(rng.incarnation.into());
    paths.decide(SAME_VERSION, ctx.host_time(), &mut || key.stream().next_word())
}

impl Clone for Rollout {
    fn clone(&self) -> Rollout {
        Rollout::default()
    }
}

impl Hash for Rollout {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for Rollout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Rollout")
    }
}

/// What the upgrades in all runs of a test have done. None of it changes a run.
#[derive(Default)]
pub struct UpgradeTally {
    /// Without those that only finish an upgrade after the load.
    upgrades: AtomicU64,
    rollbacks: AtomicU64,
    old_restarts: AtomicU64,
    finishes: AtomicU64,
    moved_type: OnceLock<&'static str>,
}

impl UpgradeTally {
    /// Returns whether any run has had the new version during its load.
    pub fn has_upgrades(&self) -> bool {
        self.upgrades.load(Ordering::Relaxed) > 0
    }

    /// Returns whether any run has upgraded all nodes.
    pub fn has_finishes(&self) -> bool {
        self.finishes.load(Ordering::Relaxed) > 0
    }

    /// Returns a text such as "812 upgrades · 0 rollbacks · 300 restarts of the old version · 95 finished
    /// rollouts".
    pub fn describe(&self) -> String {
        let count = |count: &AtomicU64, noun| format_count(count.load(Ordering::Relaxed), noun);
        let parts = [
            count(&self.upgrades, "upgrade"),
            count(&self.rollbacks, "rollback"),
            count(&self.old_restarts, "restart") + " of the old version",
            count(&self.finishes, "finished rollout"),
        ];
        parts.join(" · ")
    }

    /// Returns the warning that JSON has hidden a change which breaks other encodings, if it has.
    pub fn warn_of_positions(&self) -> Option<String> {
        Some(format!(
            "the versions have exchanged JSON, but a variant or a field of `{}` has another position in the \
             new one. That breaks encodings such as bincode and postcard. To test your own, give `Upgrade` \
             an `Encoding`",
            self.moved_type.get()?
        ))
    }
}
