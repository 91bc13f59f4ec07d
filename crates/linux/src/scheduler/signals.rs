//! Sends and delivers the signals of a node. No signal reaches a process outside the node.

use std::io;

use nix::libc::{self, EPERM, ESRCH, SIGCONT, SIGKILL, SIGSTOP, SIGSYS, SIGTRAP, SIGTSTP, SIGTTIN, SIGTTOU};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Node;
use super::attempts::abort_call;
use super::caller::Caller;
use super::jobs::{continue_process, stop_process};
use super::locks::release_robust_mutexes_of_process;
use super::processes::reap_killed_processes;
use super::queues::{Action, Thread, ThreadId, WaitKind};
use super::real_ids::{attempt_replacement, with_real_ids};
use crate::machine::ids::{INIT, LAUNCHER, group_of};
use crate::ptrace::signals::{Recipient, SignalAction, SignalInfo, Signals, queue_signal, signal_bit};
use crate::ptrace::tracee::{Injection, TraceStop, is_at_entry};
use crate::system::proc::read_fdinfo;
use crate::table::{Addressing, SignalCall, Syscall};

/// The signal that enters the handler of a real-time signal. The kernel never sends it.
const CARRIER: i32 = libc::SIGSTKFLT;

/// Offset of `uc_sigmask` in `ucontext_t`: the mask that a thread gets back when its handler returns.
const SAVED_MASK_OFFSET: u64 = 296;

/// What the tracer knows about the signals of a node.
#[derive(Debug, Default)]
pub(super) struct SignalState {
    /// Whether a signal may be pending for a waiting thread.
    pub(super) may_be_pending: bool,
    /// Whether the SIGCONT that ends the first stop of the node's process has arrived.
    /// The program must not see it.
    has_own_sigcont_arrived: bool,
    /// A signalfd is ready only for the process that has the signal. If another process polls an epoll
    /// instance that contains a ready signalfd, the event is even lost. So polls have no forecast, and each
    /// signal ends all watches.
    pub(super) has_signalfd: bool,
    /// A file may cause a signal at any time. So each blocked thread is checked for signals after every
    /// event. If the node has a signalfd, too, no thread is watched.
    pub(super) has_file_signals: bool,
}

pub(crate) fn handle_signal_call(caller: &mut Caller<'_>, request: SignalCall) -> Action {
    let Node { signals, scheduler, .. } = caller.node;
    match request {
        SignalCall::Send(addressing) => return send_signal(caller.node, caller.id, caller.call, addressing),
        SignalCall::Suspend => signals.may_be_pending |= !caller.is_retry,
        SignalCall::OpenSignalfd => {
            signals.has_signalfd = true;
            scheduler.end_all_watches();
        }
        SignalCall::RequestFromFile => {
            signals.has_file_signals = true;
            scheduler.end_all_watches();
        }
    }
    caller.leave_to_kernel()
}

/// Turns a call that signals the process `pid` into a call that signals only its main thread.
fn redirect_to_main_thread(call: &Syscall, pid: i32) -> Option<Syscall> {
    const MAX_SIGNAL: u64 = 64;
    let [target, signal, info, ..] = call.arguments;
    let number = match call.number {
        libc::SYS_kill => libc::SYS_tgkill,
        libc::SYS_rt_sigqueueinfo => libc::SYS_rt_tgsigqueueinfo,
        _ => return None,
    };
    let is_valid = target as i32 == pid && (1..=MAX_SIGNAL).contains(&signal);
    is_valid.then(|| Syscall::new(number, &[target, target, signal, info]))
}

fn send_signal(node: &mut Node, id: ThreadId, call: Syscall, addressing: Addressing) -> Action {
    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pid = thread.pid;
    let signal_index = if addressing == Addressing::Thread { 2 } else { 1 };
    let target = call.arguments[0] as i32;
    let signal = call.arguments[signal_index] as i32;

    match (addressing, target) {
        (Addressing::Signed, LAUNCHER | INIT) if signal == 0 => return Action::Return(0),
        (Addressing::Signed, LAUNCHER | INIT) => return Action::Return((-EPERM).into()),
        _ => {}
    }

    // Here -1 is no group, but all other processes. Each of them gets a call of its own below.
    let is_for_all = addressing == Addressing::Signed && target == -1;
    let mut real_call = if is_for_all { call } else { with_real_ids(node, id, &call) };
    let recipients = find_recipients(node, pid, &real_call, addressing);
    for pid in &recipients {
        node.processes[pid].sent_signals.insert(signal);
    }

    match signal {
        // The kernel only checks the call, because it could not tell this signal from that of the watchdog.
        SIGSTOP => real_call.arguments[signal_index] = 0,
        SIGKILL => {
            for pid in &recipients {
                release_robust_mutexes_of_process(node, *pid);
            }
        }
        _ => {}
    }

    // The kernel prefers the main thread as the recipient, but not while that thread is stopped.
    if tracee.0 != pid
        && let Some(redirected_call) = redirect_to_main_thread(&real_call, pid)
        && !Signals::read(pid).is_blocked(signal)
    {
        if addressing == Addressing::Signed {
            node.process(id).redirected_signals |= signal_bit(signal);
        }
        real_call = redirected_call;
    }

    let action = if is_for_all {
        let mut result = (-ESRCH).into();
        for recipient in &recipients {
            let sent = tracee.inject(&real_call.with_argument(0, *recipient as u64));
            result = sent.unwrap_or_else(|error| (-error.raw_os_error().unwrap_or(ESRCH)).into());
        }
        Action::Return(result)
    } else {
        attempt_replacement(node, id, call, real_call)
    };

    node.signals.may_be_pending |= signal != 0;
    match signal {
        // If the sender has died, too, the handling of its end reaps the others.
        SIGKILL if !matches!(action, Action::Stopped(_)) => reap_killed_processes(node),
        SIGSTOP => {
            for pid in recipients {
                stop_process(node, pid, SIGSTOP);
            }
        }
        SIGCONT => {
            for pid in recipients {
                continue_process(node, pid);
            }
        }
        _ => {}
    }
    action
}

/// Returns the processes that get the signal of a call with real ids, the oldest first.
fn find_recipients(node: &Node, sender: i32, call: &Syscall, addressing: Addressing) -> Vec<i32> {
    let target = call.arguments[0] as i32;
    let is_recipient = |pid: &i32| match (addressing, target) {
        (Addressing::Signed, -1) => *pid != sender,
        (Addressing::Signed, 0) => group_of(*pid) == group_of(sender),
        (Addressing::Signed, ..0) => group_of(*pid) == Some(target.saturating_neg()),
        (Addressing::Pidfd, fd) => read_fdinfo(sender, fd, "Pid:", 10) == *pid as u64,
        (Addressing::Thread, _) => {
            *pid == target && node.ids.process_of(call.arguments[1] as i32) == Some(target)
        }
        _ => node.ids.process_of(target) == Some(*pid),
    };

    node.processes.keys().copied().filter(is_recipient).collect()
}

/// Handles a thread that is stopped before it receives a signal.
pub(crate) fn receive_signal(node: &mut Node, id: ThreadId, signal: i32) -> Action {
    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pid = thread.pid;
    if signal == SIGCONT && !std::mem::replace(&mut node.signals.has_own_sigcont_arrived, true) {
        return Action::Continue;
    }

    let signals = Signals::read(tracee.0);
    if signals.is_caught(signal) {
        abort_call(node, id);
        // An error means that the thread was killed, which the next wait reports.
        return enter_handler(node, id, signal, signals).unwrap_or(Action::Continue);
    }

    match signal {
        _ if signals.is_ignored(signal) => return Action::Continue,
        SIGTSTP | SIGTTIN | SIGTTOU => {
            stop_process(node, pid, signal);
            return Action::Continue;
        }
        _ => release_robust_mutexes_of_process(node, pid),
    }

    if signal <= SIGSYS {
        return Action::Deliver(signal);
    }

    node.jobs.set_exit_signal(pid, signal);
    _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
    reap_killed_processes(node);
    Action::Switch
}

/// Delivers a signal that has a handler, and translates the `siginfo_t` on the handler's stack.
fn enter_handler(node: &mut Node, id: ThreadId, signal: i32, signals: Signals) -> io::Result<Action> {
    let tracee = node.scheduler.thread(id).tracee;
    let mut info = tracee.signal_info()?;
    let process = node.process(id);
    if info.code() == libc::SI_TKILL && process.redirected_signals & signal_bit(signal) != 0 {
        process.redirected_signals &= !signal_bit(signal);
        info.set_code(libc::SI_USER);
    }

    if signal <= SIGSYS && info.sender().is_none() {
        return Ok(Action::Deliver(signal));
    }

    let stop = match signal {
        ..=SIGSYS => tracee.step(signal),
        _ => enter_real_time_handler(node, id, info, signals)?,
    };
    let (TraceStop::Signal(SIGTRAP), Some(registers)) = (stop, tracee.registers()) else {
        return Ok(Action::Stopped(stop));
    };

    to_virtual_info(node, info).write(&node.process(id).memory, registers.rsi)?;
    Ok(Action::Continue)
}

/// Brings a thread to the first instruction of the handler of a real-time signal.
///
/// `nix` cannot name these signals in a ptrace request. So the handler is installed for [`CARRIER`], too, and
/// the kernel builds the frame for that signal, with all rules on stacks and restarts. Then the number and
/// the masks are corrected.
fn enter_real_time_handler(
    node: &mut Node,
    id: ThreadId,
    info: SignalInfo,
    signals: Signals,
) -> io::Result<TraceStop> {
    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pid = thread.pid;
    let signal = info.signal();
    let process = node.process(id);
    let memory = &process.memory;
    let instruction = process.find_syscall_instruction()?;
    let mut injection = Injection::begin(tracee, instruction)?;

    // This is not `signals.blocked` if the signal interrupts a call that has replaced the mask, such as
    // sigsuspend(2).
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
    let queue = |info| queue_signal(pid, Recipient::Thread(tracee.0), CARRIER, info);
    injection.call_with_data(memory, &carrier_info, queue)?;
    injection.set_mask(memory, !signal_bit(CARRIER))?;

    let stop = match injection.run_until_signal() {
        TraceStop::Signal(CARRIER) => tracee.step(CARRIER),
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
pub(super) fn to_virtual_info(node: &Node, mut info: SignalInfo) -> SignalInfo {
    if let Some(sender) = info.sender() {
        info.hide_child_details(node.jobs.exit_signal(sender));
        info.set_sender(node.ids.to_virtual(sender));
    }
    info
}

/// Wakes the oldest waiting thread for which a signal is pending.
pub(crate) fn wake_signalled(node: &mut Node) {
    // A thread in sigtimedwait(2) has priority over threads that merely have the signal unblocked.
    if node.scheduler.wake_for_retry(|call| call.number == libc::SYS_rt_sigtimedwait) {
        return;
    }

    node.signals.may_be_pending = false;
    let is_interruptible = |thread: &Thread| {
        matches!(thread.wait, Some((WaitKind::Parked | WaitKind::Blocked | WaitKind::Spinning, _)))
    };

    for id in node.scheduler.find_threads(is_interruptible) {
        let tracee = node.scheduler.thread(id).tracee;
        let signals = Signals::read(tracee.0);
        node.signals.may_be_pending |= signals.has_pending();
        if signals.would_interrupt() {
            super::spins::note_signal(node, id);
            // A signal interrupts a call only after the call has begun.
            let has_begun = tracee.registers().is_none_or(|registers| !is_at_entry(&registers));
            return node.scheduler.wake(id, if has_begun { Action::Continue } else { Action::Attempt });
        }
    }
}
