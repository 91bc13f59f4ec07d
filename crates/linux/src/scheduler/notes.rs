//! What a run must learn about the limits of virtual time that one node has met.

use std::io;

use crate::system::shortage;
use crate::{Caveat, Gap};

const NEEDS_CAPABILITY: &str = "it has changed its user or runs a file that cannot be read, and to trace such a process rumormill needs \
                                the capability SYS_PTRACE; in Docker add --cap-add SYS_PTRACE, or run rumormill as the program's user";

#[derive(Debug, Default)]
pub(crate) struct Notes {
    /// Reasons why runs may be nondeterministic or misleading.
    /// `take_caveats` has returned the first `reported_caveats` of them.
    caveats: Vec<Caveat>,
    reported_caveats: usize,
    /// What the program has used without effect, since the last step.
    pub(crate) gaps: Vec<Gap>,
    /// Why the tracer cannot control one of the processes. This ends the node.
    pub(crate) error: Option<io::Error>,
}

impl Notes {
    pub(crate) fn add_caveat(&mut self, caveat: Caveat) {
        if !self.has_caveat(caveat) {
            self.caveats.push(caveat);
        }
    }

    pub(crate) fn has_caveat(&self, caveat: Caveat) -> bool {
        self.caveats.contains(&caveat)
    }

    /// Returns the caveats that are new since the last call.
    pub(crate) fn take_caveats(&mut self) -> Vec<Caveat> {
        let first_new = std::mem::replace(&mut self.reported_caveats, self.caveats.len());
        self.caveats[first_new..].to_vec()
    }

    /// Records that the program has used something that is not simulated.
    /// If the run fails, its report names it.
    pub(crate) fn add_gap(&mut self, gap: Gap) {
        if !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
    }

    /// Ends the run without a verdict.
    pub(crate) fn give_up(&mut self, error: &io::Error) {
        let reason = match error.kind() {
            io::ErrorKind::PermissionDenied => NEEDS_CAPABILITY.to_owned(),
            _ => error.to_string(),
        };
        shortage::report(format!("a process of a node cannot run in virtual time: {reason}"));
        self.error = Some(io::Error::other(reason));
    }
}
