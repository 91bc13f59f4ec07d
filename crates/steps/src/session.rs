//! What all runs of a test share. This module does not know which runs a test makes.

use std::collections::BTreeSet;
use std::panic::Location;
use std::sync::{Arc, Mutex};

use rumormill_node::node::upgrade::rollout::UpgradeTally;

use crate::judge::workload::Failure;
use crate::outline::Outline;
use crate::plan::RoleKind;
use crate::{Fault, Promise};

pub mod lack;
pub mod link;
pub mod remedy;
pub mod step_counts;

use step_counts::StepCounts;

/// A test that is running, as the judge sees it.
pub trait Session: Send + Sync {
    /// Returns its hosts and their steps.
    fn outline(&self) -> &Outline;

    /// Returns what its runs have observed so far.
    fn findings(&self) -> &Findings;

    /// Returns whether some node, or some host that is no client, may have this fault.
    fn allows_for_servers(&self, fault: Fault) -> bool {
        self.outline().roles.iter().any(|role| role.kind != RoleKind::Clients && role.faults.contains(&fault))
    }

    /// Returns whether some role has a call of `without_faults` with this fault.
    fn rules_out(&self, fault: Fault) -> bool {
        self.outline().roles.iter().any(|role| role.ruled_out_faults.contains(&fault))
    }

    /// Notes a step that has read a register, in a run whose registers are not linearizable.
    fn note_reader(&self, _step: &'static str, _place: &'static Location<'static>) {}
}

/// What the runs of a test have observed. None of it changes a run.
#[derive(Default)]
pub struct Findings {
    pub counts: Mutex<StepCounts>,
    /// The first failure of any run that more time cannot cure. The search drops one that does not repeat.
    pub first_failure: Mutex<Option<String>>,
    /// The error of a closure for which the judge has last failed a run.
    pub last_failure: Mutex<Option<Failure>>,
    pub deliveries: Mutex<Deliveries>,
    pub upgrades: Arc<UpgradeTally>,
}

/// A promise with the name of its channel.
pub type ChannelPromise = (&'static str, Promise);

/// What the judge of delivery has learned from the runs of a test.
#[derive(Default)]
pub struct Deliveries {
    /// The promise that the latest run has broken. After a failure, that is the run of the report.
    pub last_broken: Option<ChannelPromise>,
    /// The channels on which some run has had something to check.
    pub checked: BTreeSet<&'static str>,
}
