//! Finds Python programs that rely on the user's PYTHONUNBUFFERED in place of flushing stdout. All others run without that variable.

use super::node_clock::ClockReading;
use super::stepped_process::StepInput;
use super::traced::{Disks, TracedProcess};
use super::{ProgramPool, StartError};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::process::guard::Launch;
use crate::process::variables::{has_unused_unbuffered_python, set_unbuffered_python};

const INIT: &[u8] = br#"{"id":0,"src":"c0","dest":"n0","body":{"type":"init","node_id":"n0","node_ids":["n0","n1","n2"],"msg_id":1}}
"#;

/// Number of steps that a program gets for its answer. In each, [`STEP`] passes and its syncs end.
const MAX_STEPS: u32 = 50;
const STEP: Span = Span::from_millis(100);

impl ProgramPool {
    /// Returns whether the program answers `init` only with the user's PYTHONUNBUFFERED. If so, all later processes get the variable, and
    /// the caller must replace this pool, whose templates lack it.
    pub(crate) fn adopt_unbuffered_python(&self, launch: Launch) -> bool {
        if !self.runs_python || !has_unused_unbuffered_python() || self.answers_init(launch) {
            return false;
        }
        set_unbuffered_python(true);
        let is_needed = self.answers_init(launch);
        set_unbuffered_python(is_needed);
        is_needed
    }

    /// Starts a process outside of any run, and returns whether it prints a line for `init`.
    fn answers_init(&self, launch: Launch) -> bool {
        let disks = self.disk.as_ref().map(Disks::new);
        let Ok(mut process) = self.start_alone(launch, disks.as_ref()) else { return false };
        let (mut now, mut input) = (Time::ZERO, StepInput::Line(INIT));
        for _ in 0..MAX_STEPS {
            disks.iter().for_each(|disks| disks.end_syncs_of(NodeId(0)));
            match process.step(ClockReading::correct(now), input) {
                Ok(output) if output.lines.is_empty() => (now, input) = (now + STEP, StepInput::Time),
                result => return result.is_ok(),
            }
        }
        false
    }

    fn start_alone(&self, launch: Launch, disks: Option<&Disks>) -> Result<TracedProcess, StartError> {
        match disks {
            Some(disks) => super::start_probe_on_disk(&self.program, launch, disks, self.probe_date),
            None => super::start_probe(&self.program, launch, self.probe_date),
        }
    }
}
