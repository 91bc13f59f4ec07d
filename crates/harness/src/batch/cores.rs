//! Shares the cores among the searches of all tests of a process.
//!
//! Each search may always run one case, and further ones only while a core is free. Otherwise N tests would
//! keep N clusters alive on each of N cores.

use std::collections::BTreeSet;
use std::sync::{Condvar, LazyLock, Mutex, PoisonError};

use crate::thread_pool::{core_count, lock};

/// The cores of this process.
pub(super) static CORES: LazyLock<Cores> = LazyLock::new(|| Cores::new(core_count()));

pub(super) struct Cores {
    count: usize,
    busy_count: Mutex<usize>,
    has_changed: Condvar,
}

/// The part of the cores that one search uses.
pub(super) struct Share<'a> {
    cores: &'a Cores,
    /// It is locked only while the `busy_count` is.
    cases: Mutex<Cases>,
}

#[derive(Default)]
struct Cases {
    running_count: usize,
    waiting_seeds: BTreeSet<u64>,
}

/// A guard during which a case runs.
pub(super) struct Turn<'a>(&'a Share<'a>);

impl Cores {
    fn new(count: usize) -> Cores {
        Cores { count, busy_count: Mutex::new(0), has_changed: Condvar::new() }
    }

    pub(super) fn share(&self) -> Share<'_> {
        Share { cores: self, cases: Mutex::default() }
    }
}

impl Share<'_> {
    /// Waits until the case of a seed may run. Lower seeds go first, because results are counted in order.
    pub(super) fn await_turn(&self, seed: u64) -> Turn<'_> {
        let mut busy_count = lock(&self.cores.busy_count);
        lock(&self.cases).waiting_seeds.insert(seed);
        while !self.may_run(seed, *busy_count) {
            busy_count = self.cores.has_changed.wait(busy_count).unwrap_or_else(PoisonError::into_inner);
        }

        let mut cases = lock(&self.cases);
        cases.waiting_seeds.remove(&seed);
        cases.running_count += 1;
        *busy_count += 1;
        self.cores.has_changed.notify_all();
        Turn(self)
    }

    /// Returns whether a waiting case may begin: it has the lowest waiting seed of its search, and either
    /// that search runs no case or a core is free.
    fn may_run(&self, seed: u64, busy_count: usize) -> bool {
        let cases = lock(&self.cases);
        cases.waiting_seeds.first() == Some(&seed)
            && (cases.running_count == 0 || busy_count < self.cores.count)
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let Share { cores, cases } = self.0;
        let mut busy_count = lock(&cores.busy_count);
        *busy_count -= 1;
        lock(cases).running_count -= 1;
        cores.has_changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_search_may_run_one_case_and_more_only_on_free_cores() {
        let cores = Cores::new(2);
        let [first, second] = [cores.share(), cores.share()];
        let _turn = first.await_turn(0);
        let further_turn = first.await_turn(1);
        let other_turn = second.await_turn(0);

        lock(&second.cases).waiting_seeds.insert(1);
        let may_run = || second.may_run(1, *lock(&cores.busy_count));
        drop(further_turn);
        assert!(!may_run());
        drop(other_turn);
        assert!(may_run());
    }
}
