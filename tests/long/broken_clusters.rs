//! The whole table of sabotage for handlers and roles, and its laws.
//! `traced/broken_programs.rs` has it for programs, and the tests of `crates/tokio/` for async nodes.

use rumormill::node::Roles;
use rumormill::run::of;
use rumormill::workload::Workload;
use support::few_or_many;

use crate::sabotage::wrapper::{Sabotaged, Subject};
use crate::sabotage::{laws, table, test_each_workload};

fn check<N: Subject>() {
    let handlers = of::<Sabotaged<N>>();
    let roles = of::<Roles<Sabotaged<N>, Sabotaged<N, 1>>>();
    table::assert_cells(handlers, N::Workload::NAME, few_or_many(2, 10));
    table::assert_cells(roles, N::Workload::NAME, 1);
    laws::assert_silence_is_monotonic(handlers, N::Workload::NAME, few_or_many(30, 300));
    laws::assert_idle_faults_change_nothing(handlers, N::Workload::NAME, few_or_many(30, 300));
}

test_each_workload!(check);
