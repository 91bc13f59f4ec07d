//! Deadlines of a traced process. The timers of the process expire in virtual time, and the waits of its threads end in virtual time, one
//! at a time.

use std::time::Duration;

use super::TracedProcess;
use super::alarms::{Expiry, KernelTimer};
use super::calls::Syscall;
use crate::process::virtual_time::stepped_process::{ProcessFailure, TimerUpdates};

/// Time within which the kernel expires a timer that is due at once.
const KERNEL_TIMER_DELAY: Duration = Duration::from_millis(1);

/// A deadline that has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DueDeadline {
    Alarm(KernelTimer),
    /// The wait of a thread.
    Thread(i32),
}

impl TracedProcess {
    /// Returns the earliest deadline that has passed, if any.
    pub(super) fn next_due(&self) -> Option<DueDeadline> {
        let now = self.now();
        let monitor = self.tracer.go_monitor(&self.environment);
        let blocked = self.waits.next_due(now, monitor, &self.tracer);
        let thread = self.tracer.first_deadline().into_iter().chain(blocked).min();
        let alarm = self.environment.alarms.first_deadline();
        let alarm = alarm.filter(|(deadline, _)| thread.is_none_or(|(other, _)| *deadline <= other));
        match (alarm, thread) {
            (Some((deadline, timer)), _) if deadline <= now => Some(DueDeadline::Alarm(timer)),
            (None, Some((deadline, (_, thread)))) if deadline <= now => Some(DueDeadline::Thread(thread)),
            _ => None,
        }
    }

    pub(super) fn handle_deadline(&mut self, due: DueDeadline) -> Result<(), ProcessFailure> {
        match due {
            DueDeadline::Alarm(timer) => self.expire(timer),
            DueDeadline::Thread(thread) => self.end_wait(thread),
        }
    }

    /// Expires a timer, and waits until the process has handled it.
    fn expire(&mut self, timer: KernelTimer) -> Result<(), ProcessFailure> {
        let pid = self.tracer.pid();
        let environment = &mut self.environment;
        // Errors of the injected system calls are ignored: they mean that the thread has ended or the file is closed.
        let injected = match environment.alarms.expire(timer) {
            Expiry::Nothing => return Ok(()),
            Expiry::Signal { signal, recipient, info } => {
                let call = |info| Syscall::queue_signal(pid, recipient, signal, info);
                let injected = self.tracer.inject(&info, call, environment);
                self.tracer.record_signal(recipient);
                injected
            }
            Expiry::File(fd) => {
                let ticks = (environment.timerfd_ticks(fd) + 1).to_le_bytes();
                let call = |ticks| Syscall::expire_timerfd(fd, ticks);
                self.tracer.inject(&ticks, call, environment).or_else(|_| {
                    // Kernels without CONFIG_CHECKPOINT_RESTORE refuse the call that makes the timer expire. Let the timer expire in real
                    // time instead.
                    let one_nanosecond = [0, 0, 0, 1].map(u64::to_le_bytes).concat();
                    let injected = self.tracer.inject(
                        &one_nanosecond,
                        |time| Syscall::set_timerfd(fd, time),
                        environment,
                    )?;
                    std::thread::sleep(KERNEL_TIMER_DELAY);
                    Ok(injected)
                })
            }
        };
        if let Ok(Some(thread)) = injected {
            self.waits.mark_stopped(thread);
        }
        self.wait_until_blocked()
    }

    /// Ends the wait of a thread at its deadline, and lets the process continue.
    fn end_wait(&mut self, id: i32) -> Result<(), ProcessFailure> {
        if self.tracer.time_out(id) {
            self.tracer.resume_next();
            return self.wait_until_blocked();
        }
        self.threads.mark_active(id);
        let wait = self.waits.remove(id);
        if let (Some(stopped), Some(wait)) = (self.tracer.stop_if_blocked(id, &mut self.environment), wait) {
            stopped.repeat_with_zero_timeout(&wait.thread.call, &self.environment.memory);
        }
        self.wait_until_blocked()
    }

    /// Returns the earliest deadline of a wait or a timer, in virtual time.
    pub(super) fn first_deadline(&self) -> Option<u64> {
        let parked = self.tracer.first_deadline().map(|(deadline, _)| deadline);
        let alarm = self.environment.alarms.first_deadline().map(|(deadline, _)| deadline);
        self.waits.first_deadline().into_iter().chain(parked).chain(alarm).min()
    }

    /// Returns the request to set the node's timer to the earliest deadline, or to cancel the timer if there is no deadline.
    pub(super) fn timer_updates(&self) -> TimerUpdates {
        match self.first_deadline() {
            Some(deadline) => {
                let remaining = deadline.saturating_sub(self.input_time).max(1);
                TimerUpdates { timers: vec![(0, remaining as f64 / 1e6)], ..TimerUpdates::default() }
            }
            None => TimerUpdates { cancel: vec![0], ..TimerUpdates::default() },
        }
    }
}
