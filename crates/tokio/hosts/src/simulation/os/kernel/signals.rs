//! The calls of kill(2). They tell a process which others exist, and deliver no signal.

use libc::{EINVAL, EPERM, ESRCH, pid_t};

use super::{Errno, Kernel};
use crate::simulation::os::identity::INIT_ID;
use crate::simulation::session::refusal::Refusal;

/// The highest number of a signal.
const MAX_SIGNAL: i32 = 64;

impl Kernel {
    /// Signals a process, or with a negative id its group. Each process is alone in its group.
    pub(crate) fn send_signal(&mut self, id: pid_t, signal: i32) -> Errno<()> {
        let target = self.identity.find_process(id.wrapping_abs()).ok_or(ESRCH)?;
        match signal {
            0 => Ok(()),
            1..=MAX_SIGNAL if target == INIT_ID => Err(EPERM),
            1..=MAX_SIGNAL => Err(self.refuse(Refusal::Signal)),
            _ => Err(EINVAL),
        }
    }
}
