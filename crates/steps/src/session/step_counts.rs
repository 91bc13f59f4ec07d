//! Counts what the steps of a test have achieved, and says whether that is enough for a pass.

use std::collections::BTreeMap;

use rumormill_node::base::text::format_count;
use rumormill_search::judging::claims::Attempts;

use crate::judge::workload::{Event, Reading, TimedCall};

/// A step must succeed in one of this many runs that try it. Runs count instead of steps, because a single
/// outage may fail hundreds of those.
const RUNS_PER_SUCCESS: u64 = 10;
/// Minimum number of runs from which that rule applies, so that bad luck fails no test.
const MIN_RUNS: u64 = 50;

/// The counts of one run, or of many. The steps after the faults are not included.
#[derive(Default)]
pub struct StepCounts {
    /// By the names of the role and the step.
    steps: BTreeMap<(&'static str, &'static str), Outcomes>,
    pub write_count: u64,
    pub read_count: u64,
    /// The reads that have found a value.
    pub hit_count: u64,
    /// The calls on registers, by the name of their method.
    pub(crate) register_calls: BTreeMap<&'static str, Attempts>,
    /// The requests of clients to nodes, by their type.
    pub(crate) requests: BTreeMap<&'static str, Attempts>,
    /// How often a `main` has failed, and was started again.
    pub restart_count: u64,
    /// The largest number of steps that have overlapped on one host.
    max_open_count: usize,
}

#[derive(Default)]
pub struct Outcomes {
    pub successes: u64,
    pub unknowns: u64,
    runs: u64,
    runs_with_success: u64,
}

/// A step that has succeeded in too few of the runs that have tried it.
pub struct RareStep {
    pub role: &'static str,
    pub step: &'static str,
    pub runs: u64,
    pub runs_with_success: u64,
}

impl StepCounts {
    pub fn counts_of(&mut self, role: &'static str, step: &'static str) -> &mut Outcomes {
        self.steps.entry((role, step)).or_default()
    }

    /// Counts the call on a register that an event stands for.
    pub(crate) fn count_calls(&mut self, event: &Event) {
        if let Event::Writes { .. } | Event::Begins(_) = event {
            self.write_count += 1;
        }
        if let Event::Completes(TimedCall { finds: Some(reading), .. }) = event {
            self.read_count += 1;
            self.hit_count += u64::from(*reading != Reading::Nothing);
        }
    }

    pub fn note_open_steps(&mut self, count: usize) {
        self.max_open_count = self.max_open_count.max(count);
    }

    pub fn add_run(&mut self, run: &StepCounts) {
        self.write_count += run.write_count;
        self.read_count += run.read_count;
        self.hit_count += run.hit_count;
        self.restart_count += run.restart_count;
        self.note_open_steps(run.max_open_count);

        for (method, attempts) in &run.register_calls {
            self.register_calls.entry(method).or_default().add(*attempts);
        }
        for (name, attempts) in &run.requests {
            self.requests.entry(name).or_default().add(*attempts);
        }
        for (&(role, step), counts) in &run.steps {
            let total = self.counts_of(role, step);
            total.successes += counts.successes;
            total.unknowns += counts.unknowns;
            total.runs += 1;
            total.runs_with_success += u64::from(counts.successes > 0);
        }
    }

    /// Returns a step that has succeeded too rarely for these runs to prove anything.
    pub fn find_rare_step(&self) -> Option<RareStep> {
        for (&(role, step), &Outcomes { runs, runs_with_success, .. }) in &self.steps {
            if runs >= MIN_RUNS && runs_with_success * RUNS_PER_SUCCESS < runs {
                return Some(RareStep { role, step, runs, runs_with_success });
            }
        }
        None
    }

    /// Returns whether steps have recorded calls on registers, but no read has seen any write.
    pub fn has_unchecked_registers(&self) -> bool {
        self.write_count + self.read_count > 0 && self.hit_count == 0
    }

    /// Forgets the runs so far, except for their calls on registers and their open steps.
    pub fn forget_steps(&mut self) {
        self.restart_count = 0;
        self.steps.clear();
    }

    /// Returns a text such as "; `get` of `app`: 950 ok, 41 unknown".
    pub fn describe(&self) -> String {
        let mut text = String::new();
        for ((role, step), counts) in &self.steps {
            text += &format!("; `{step}` of `{role}`: {} ok, {} unknown", counts.successes, counts.unknowns);
        }
        if self.max_open_count > 0 {
            text +=
                &format!("; a host had at most {}", format_count(self.max_open_count as u64, "open step"));
        }
        if self.restart_count > 0 {
            let times = format_count(self.restart_count, "time");
            text += &format!("; `main` failed {times}, as `.restart()` or a disk error allows");
        }
        text
    }
}
