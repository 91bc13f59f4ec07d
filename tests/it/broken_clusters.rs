//! The table of sabotage and its laws for two workloads. `tests/long/broken_clusters.rs` has all of them.

use rumormill::run::of;
use rumormill::workload::Workload;
use rumormill_protocols::caspaxos::CasPaxos;
use rumormill_protocols::g_set::GSet;

use crate::sabotage::wrapper::{Sabotaged, Subject};
use crate::sabotage::{laws, table, test_each_workload};

fn check<N: Subject>() {
    table::assert_cells(of::<Sabotaged<N>>(), N::Workload::NAME, 1);
    laws::assert_silence_is_monotonic(of::<Sabotaged<N>>(), N::Workload::NAME, 4);
    laws::assert_idle_faults_change_nothing(of::<Sabotaged<N>>(), N::Workload::NAME, 8);
}

test_each_workload!(check: lin_kv = CasPaxos, g_set = GSet);
