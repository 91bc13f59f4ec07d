//! Sends and delivers the signals of a node. No signal reaches a process outside the node.

use std::io;

use nix::libc::{self, EPERM, ESRCH, SIGCONT, SIGKILL, SIGSTOP, SIGSYS, SIGTRAP, SIGTSTP, SIGTTIN, SIGTTOU};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Ptracer;
use crate::calls::Syscall;
use crate::machine::ids::{INIT, LAUNCHER, group_of};
use crate::ptrace::signals::{Recipient, SignalAction, SignalInfo, Signals, signal_bit};
use crate::ptrace::tracee::{Injection, TraceStop, Tracee};
use crate::scheduler::queues::{Action, ThreadId};
use crate::system::proc::read_fdinfo;

/// The signal that enters the handler of a real-time signal. The kernel never sends it.
const CARRIER: i32 = libc::SIGSTKFLT;

/// Offset of `uc_sigmask` in `ucontext_t`: the mask that a thread gets back when its handler returns.
const SAVED_MASK_OFFSET: u64 = 296;

impl Ptracer {
    /// Handles a call that sends a signal.
    pub(super) fn send_signal(&mut self, id: ThreadId, call: Syscall) -> Action {
        let thread = self.scheduler.thread(id);
        let (tracee, pid) = (thread.tracee, thread.pid);
        let signal_index = call.signal_index();
        let (target, signal) = (call.arguments[0] as i32, call.arguments[signal_index] as i32);
        match (call.number, target) {
            (libc::SYS_kill, LAUNCHER | INIT) if signal == 0 => return Action::Return(0),
            (libc::SYS_kill, LAUNCHER | INIT) => return Action::Return((-EPERM).into()),
            _ => {}
        }
        let mut real_call = self.with_real_ids(id, &call);
        let recipients = self.find_recipients(pid, &real_call);
        match signal {
            // The kernel only checks the call, because it could not tell this signal from that of the watchdog.
            SIGSTOP => real_call.arguments[signal_index] = 0,
            SIGKILL => recipients.iter().for_each(|pid| self.release_robust_mutexes_of_process(*pid)),
            _ => {}
        }
        // The kernel prefers the main thread as the recipient, but not while that thread is stopped.
        if tracee.0 != pid
            && let Some((signal, redirected_call)) = real_call.redirect_to_main_thread(pid)
            && !Signals::read(pid).is_blocked(signal)
        {
            if call.number == libc::SYS_kill {
                self.environment(id).redirected_signals |= signal_bit(signal);
            }
            real_call = redirected_call;
        }
        let action = if call.number == libc::SYS_kill && target == -1 {
            let mut result = (-ESRCH).into();
            for recipient in &recipients {
                let sent = tracee.inject(&real_call.with_argument(0, *recipient as u64));
                result = sent.unwrap_or_else(|error| (-error.raw_os_error().unwrap_or(ESRCH)).into());
            }
            Action::Return(result)
        } else {
            self.attempt_replacement(id, call, real_call)
        };
        self.may_have_signals |= signal != 0;
        match signal {
            SIGKILL => self.reap_killed_processes(),
            SIGSTOP => recipients.into_iter().for_each(|pid| self.stop_process(pid, SIGSTOP)),
            SIGCONT => recipients.into_iter().for_each(|pid| self.continue_process(pid)),
            _ => {}
        }
        action
    }

    /// Returns the processes that get the signal of a call with real ids, the oldest first.
    fn find_recipients(&self, sender: i32, call: &Syscall) -> Vec<i32> {
        let target = call.arguments[0] as i32;
        let is_recipient = |pid: &i32| match (call.number, target) {
            (libc::SYS_kill, -1) => *pid != sender,
            (libc::SYS_kill, 0) => group_of(*pid) == group_of(sender),
            (libc::SYS_kill, ..0) => group_of(*pid) == Some(target.saturating_neg()),
            (libc::SYS_pidfd_send_signal, fd) => read_fdinfo(sender, fd, "Pid:", 10) == *pid as u64,
            (libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo, _) => {
                *pid == target && self.ids.process_of(call.arguments[1] as i32) == Some(target)
            }
            _ => self.ids.process_of(target) == Some(*pid),
        };
        self.processes.keys().copied().filter(is_recipient).collect()
    }

    /// Handles a thread that is stopped before it receives a signal.
    pub(super) fn receive_signal(&mut self, id: ThreadId, signal: i32) -> Action {
        let thread = self.scheduler.thread(id);
        let (tracee, pid) = (thread.tracee, thread.pid);
        if signal == SIGCONT && std::mem::take(&mut self.awaits_own_sigcont) {
            return Action::Continue;
        }
        let signals = Signals::read(tracee.0);
        if signals.is_caught(signal) {
            self.abort_call(id);
            // An error means that the thread was killed, which the next wait reports.
            return self.enter_handler(id, signal, signals).unwrap_or(Action::Continue);
        }
        match signal {
            _ if signals.is_ignored(signal) => return Action::Continue,
            SIGTSTP | SIGTTIN | SIGTTOU => {
                self.stop_process(pid, signal);
                return Action::Continue;
            }
            _ => self.release_robust_mutexes_of_process(pid),
        }
        if signal <= SIGSYS {
            return Action::Deliver(signal);
        }
        self.jobs.set_exit_signal(pid, signal);
        _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
        self.reap_killed_processes();
        Action::Switch
    }

    /// Delivers a signal that has a handler, and translates the `siginfo_t` on the handler's stack.
    fn enter_handler(&mut self, id: ThreadId, signal: i32, signals: Signals) -> io::Result<Action> {
        let tracee = self.scheduler.thread(id).tracee;
        let mut info = tracee.signal_info()?;
        let environment = self.environment(id);
        if info.code() == libc::SI_TKILL && environment.redirected_signals & signal_bit(signal) != 0 {
            environment.redirected_signals &= !signal_bit(signal);
            info.set_code(libc::SI_USER);
        }
        if signal <= SIGSYS && info.sender().is_none() {
            return Ok(Action::Deliver(signal));
        }
        let stop = match signal {
            ..=SIGSYS => tracee.step_into_handler(signal),
            _ => self.enter_real_time_handler(id, info, signals)?,
        };
        let (TraceStop::Signal(SIGTRAP), Some(registers)) = (stop, tracee.registers()) else {
            return Ok(self.handle_stop(id, stop));
        };
        self.to_virtual_info(info).write(&self.environment(id).memory, registers.rsi)?;
        Ok(Action::Continue)
    }

    /// Brings a thread to the first instruction of the handler of a real-time signal.
    ///
    /// `nix` cannot name these signals in a ptrace request. So the handler is installed for [`CARRIER`], too, and the kernel builds the
    /// frame for that signal, with all rules on stacks and restarts. Then the number and the masks are corrected.
    fn enter_real_time_handler(
        &mut self,
        id: ThreadId,
        info: SignalInfo,
        signals: Signals,
    ) -> io::Result<TraceStop> {
        let thread = self.scheduler.thread(id);
        let (tracee, pid, signal) = (thread.tracee, thread.pid, info.signal());
        let environment = self.environment(id);
        let (memory, instruction) = (&environment.memory, environment.find_syscall_instruction()?);
        let mut injection = Injection::begin(tracee, instruction)?;
        // This is not `signals.blocked` if the signal interrupts a call that has replaced the mask, such as sigsuspend(2).
        let mask_after_handler = injection.block_signals(memory)?;
        let action = injection.swap_action(memory, signal, None)?;
        if action.has_flag(libc::SA_RESETHAND) {
            injection.swap_action(
                memory,
                signal,
                Some(SignalAction { handler: libc::SIG_DFL as u64, ..action }),
            )?;
        }
        let carrier_action =
            injection.swap_action(memory, CARRIER, Some(SignalAction { mask: u64::MAX, ..action }))?;
        let carrier_info = SignalInfo::of_timer(CARRIER, libc::SI_QUEUE, 0, 0).to_bytes();
        let queue = |info| Syscall::queue_signal(pid, Recipient::Thread(tracee.0), CARRIER, info);
        injection.call_with_data(memory, &carrier_info, queue)?;
        injection.set_mask(memory, !signal_bit(CARRIER))?;
        let stop = match injection.run_until_signal() {
            TraceStop::Signal(CARRIER) => tracee.step_into_handler(CARRIER),
            stop => stop,
        };
        let (TraceStop::Signal(SIGTRAP), Some(mut registers)) = (stop, tracee.registers()) else {
            return Ok(stop);
        };
        registers.rdi = signal as u64;
        tracee.set_registers(registers);
        memory.write_words(registers.rdx + SAVED_MASK_OFFSET, &[mask_after_handler])?;
        let own_bit = if action.has_flag(libc::SA_NODEFER) { 0 } else { signal_bit(signal) };
        let mut injection = Injection::begin(tracee, instruction)?;
        injection.swap_action(memory, CARRIER, Some(carrier_action))?;
        injection.set_mask(memory, signals.blocked() | action.mask | own_bit)?;
        injection.finish()?;
        Ok(stop)
    }

    /// Returns a `siginfo_t` from the kernel as the program is to see it.
    pub(super) fn to_virtual_info(&self, mut info: SignalInfo) -> SignalInfo {
        if let Some(sender) = info.sender() {
            info.hide_child_details(self.jobs.exit_signal(sender));
            info.set_sender(self.ids.to_virtual(sender));
        }
        info
    }

    /// Waits for the end of each process that has got SIGKILL, so that its parent learns of it at the same point in every run.
    pub(super) fn reap_killed_processes(&mut self) {
        // SIGKILL ends the ptrace stops of a process at once, and requests then fail.
        while let Some(pid) = self.processes.keys().copied().find(|pid| Tracee(*pid).registers().is_none()) {
            let status = self.reap_process(pid);
            self.remove_process(pid, status);
        }
    }
}
