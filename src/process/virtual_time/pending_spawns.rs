//! Starts traced processes in parallel, ahead of their use, because some programs start slowly.

use std::collections::BTreeMap;
use std::task::Poll;

use super::processor::{PinnedCpu, startup_cpu};
use super::stepped_process::POLL_INTERVAL;
use super::traced::{PendingFork, TracedProcess};
use super::{Incarnation, ProgramPool, Unfit};

/// Processes that have been requested for a run and are not in use yet.
pub(super) struct PendingSpawns {
    pool: &'static ProgramPool,
    /// Whether processes may be forked from templates.
    may_fork: bool,
    forks: BTreeMap<Incarnation, PendingFork>,
    spawned: BTreeMap<Incarnation, Result<TracedProcess, Unfit>>,
}

impl PendingSpawns {
    pub(super) fn new(pool: &'static ProgramPool, may_fork: bool) -> PendingSpawns {
        PendingSpawns { pool, may_fork, forks: BTreeMap::new(), spawned: BTreeMap::new() }
    }

    /// Requests a process for this incarnation.
    pub(super) fn request(&mut self, incarnation: Incarnation, processor: Option<&PinnedCpu>) {
        match self.pool.fork_server().filter(|_| self.may_fork) {
            Some(server) => _ = self.forks.insert(incarnation, server.request(incarnation)),
            None => self.spawn(incarnation, None, processor),
        }
    }

    /// Prepares the forked process `fork` for this incarnation. Starts a new process if `fork` is `None`.
    fn spawn(
        &mut self,
        incarnation: Incarnation,
        fork: Option<TracedProcess>,
        processor: Option<&PinnedCpu>,
    ) {
        let process = fork.map_or_else(|| self.pool.spawn_traced(incarnation), Ok);
        if let Ok(process) = &process {
            process.pin_to(startup_cpu(incarnation.node, processor));
        }
        self.spawned.insert(incarnation, process);
    }

    /// Waits until the process for this incarnation reads its first line, and returns it.
    ///
    /// # Errors
    /// If the process cannot be started or traced.
    pub(super) fn take(
        &mut self,
        incarnation: Incarnation,
        processor: Option<&PinnedCpu>,
    ) -> Result<TracedProcess, Unfit> {
        if !self.spawned.contains_key(&incarnation) && !self.forks.contains_key(&incarnation) {
            self.request(incarnation, processor);
        }
        let mut process = loop {
            self.poll_forks(processor);
            if let Some(process) = self.spawned.remove(&incarnation) {
                break process?;
            }
            std::thread::sleep(POLL_INTERVAL);
        };
        process.wait_until_reading(&mut self.spawned.values_mut().flatten().collect::<Vec<_>>())?;
        Ok(process)
    }

    /// Resumes the forked processes that are ready. Starts a new process for each one that could not be forked.
    fn poll_forks(&mut self, processor: Option<&PinnedCpu>) {
        for (incarnation, pending) in std::mem::take(&mut self.forks) {
            match pending.poll() {
                Poll::Ready(fork) => self.spawn(incarnation, fork, processor),
                Poll::Pending => _ = self.forks.insert(incarnation, pending),
            }
        }
    }
}
