//! What a strategy is: one idea of how to find bugs, which turns a seed into a load, faults and scripts.
//!
//! Each has a file in [`strategies`](crate::campaign::strategies), and says itself whether it applies. The
//! [plan](crate::campaign::plan) only deals out the seeds.

use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use super::{Basis, PlannedRun};
use crate::failure::Failure;
use crate::results::hunt_result::NotTried;

/// A strategy that applies to a hunt.
pub(in crate::campaign) trait Strategy: Send + Sync {
    /// Returns its weight when seeds are dealt. Faults at steps of servers have 10.
    fn share(&self) -> u32;

    /// Returns the parts of it that choices of the user rule out.
    fn list_untried(&self) -> Vec<NotTried> {
        Vec::new()
    }

    /// Returns the run of a seed. It must depend on nothing else.
    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun;
}

/// A strategy for one hunt, or the reason why it has none.
pub(in crate::campaign) type Offer = Result<Box<dyn Strategy>, Refusal>;

/// The reason why a strategy does not apply.
#[derive(Debug)]
pub(in crate::campaign) enum Refusal {
    /// A choice of the user rules it out. A pass mentions that, because it claims less.
    Choice(&'static str),
    /// The system has nothing that it could test.
    System(&'static str),
    /// Its scenario is invalid, which ends the hunt.
    Error(Failure),
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Refusal {
        Refusal::Error(failure)
    }
}

/// Returns the refusal unless a condition holds.
pub(in crate::campaign) fn require(condition: bool, refusal: Refusal) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(refusal) }
}
