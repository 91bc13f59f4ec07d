//! Finds Python programs that rely on the user's PYTHONUNBUFFERED in place of flushing stdout.
//! All others run without that variable.

use std::sync::Arc;

use rumormill_linux::Disks;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};

use super::{Invocation, TracedProcess};
use crate::process::system::System;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::stepped_process::StepInput;

const INIT: &[u8] = br#"{"id":0,"src":"c0","dest":"n0","body":{"type":"init","node_id":"n0","node_ids":["n0","n1","n2"],"msg_id":1}}
"#;

/// Number of steps that a program gets for its answer. In each, [`STEP`] passes and its syncs end.
const MAX_STEPS: u32 = 50;
const STEP: Span = Span::from_millis(100);

/// Returns whether the program answers `init` only with the user's PYTHONUNBUFFERED.
pub(super) fn needs_unbuffered_python(system: &System) -> bool {
    let Some(variables) = system.variables.with_withheld_unbuffered_python() else { return false };
    !answers_init(system) && answers_init(&System { variables: Arc::new(variables), ..system.clone() })
}

/// Starts a process outside of any run, and returns whether it prints a line for `init`.
fn answers_init(system: &System) -> bool {
    let disks = system.disk.as_ref().map(Disks::new);
    let Ok(mut process) =
        TracedProcess::start_alone(&Invocation::of_node(system), system.probe_date, disks.as_ref())
    else {
        return false;
    };

    let mut now = Time::ZERO;
    let mut input = StepInput::Line(INIT);
    for _ in 0..MAX_STEPS {
        if let Some(disks) = &disks {
            disks.end_syncs_of(NodeId(0));
        }
        match process.step(ClockReading::correct(now), input) {
            Ok(output) if output.lines.is_empty() => (now, input) = (now + STEP, StepInput::Time),
            result => return result.is_ok(),
        }
    }
    false
}
