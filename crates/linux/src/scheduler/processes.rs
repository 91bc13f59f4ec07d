//! The life of a node's threads and processes: their start, an exec, and their end.

use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;

use nix::libc::{self, SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Node;
use super::attempts::{begin_call, count_poll};
use super::caller::Caller;
use super::futex_calls::wake_changed_futexes;
use super::jobs::report_job_change;
use super::locks::{release_robust_mutexes, release_robust_mutexes_of_process};
use super::queues::{Action, ThreadId, WaitKind, fail};
use crate::ptrace::memory::Memory;
use crate::ptrace::tracee::{TraceStop, Tracee};
use crate::system::proc::list_threads;
use crate::system::shortage;
use crate::table::{Syscall, ThreadCall};
use crate::{Caveat, ChildExit};

/// The signals with which a process ends itself. Others are sent to it on purpose.
const CRASH_SIGNALS: [i32; 7] = [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP];

/// How the processes of a node have ended.
#[derive(Debug, Default)]
pub(crate) struct Exits {
    /// Number of child processes started so far.
    pub(crate) child_count: u64,
    /// The children that have ended by themselves since the last step.
    pub(crate) children: Vec<ChildExit>,
    pub(crate) first_child_status: Option<ExitStatus>,
    /// Exit status of the node's first process.
    pub(crate) root_status: Option<ExitStatus>,
}

pub(crate) fn handle_thread_call(caller: &mut Caller<'_>, request: ThreadCall) -> Action {
    let Caller { id, tracee, pid, call, .. } = *caller;
    let node = &mut *caller.node;
    match request {
        ThreadCall::ProcessId => return Action::Return(node.ids.to_virtual(pid).into()),
        ThreadCall::ThreadId => return Action::Return(node.ids.to_virtual(tracee.0).into()),
        ThreadCall::SetRobustList(address) => node.scheduler.thread(id).robust_list = address,
        ThreadCall::GetAffinity { task, .. } | ThreadCall::SetAffinity { task, .. }
            if task != 0 && !node.ids.exists(node.ids.to_real(task)) =>
        {
            return fail(libc::ESRCH);
        }
        ThreadCall::GetAffinity { length, .. } if length == 0 || !length.is_multiple_of(8) => {
            return fail(libc::EINVAL);
        }
        // Every thread may use all processors of the node, and stays on the real one that the run has chosen.
        ThreadCall::GetAffinity { address, .. } => {
            return caller.answer(address, &caller.process().machine.processor_mask().to_le_bytes());
        }
        ThreadCall::SetAffinity { length, address, .. } => {
            let count = caller.process().machine.processor_count as usize;
            let Ok(mask) = caller.memory().read(address, count.div_ceil(8).min(length as usize)) else {
                return fail(libc::EFAULT);
            };
            let is_chosen =
                |index: usize| mask.get(index / 8).is_some_and(|byte| byte >> (index % 8) & 1 == 1);
            return if (0..count).any(is_chosen) { Action::Return(0) } else { fail(libc::EINVAL) };
        }
        ThreadCall::Yield => {
            tracee.set_result(0);
            return count_poll(node, id);
        }
        // Defer the main thread's exit: waitpid(2) would not report it until all other threads have exited.
        ThreadCall::Exit
            if tracee.0 == pid && node.scheduler.find_threads(|thread| thread.pid == pid).len() > 1 =>
        {
            release_robust_mutexes(node, id);
            wake_changed_futexes(node);
            return node.scheduler.wait(id, WaitKind::Process(pid), None);
        }
        ThreadCall::Exit => {
            release_robust_mutexes(node, id);
            begin_call(node, id, call);
        }
        ThreadCall::ExitGroup => release_robust_mutexes_of_process(node, pid),
        ThreadCall::WaitForChild(style) => {
            return report_job_change(node, id, &call, style).unwrap_or_else(|| caller.leave_to_kernel());
        }
    }
    Action::Continue
}

/// Handles a process whose thread has executed a program.
/// All other threads have ended, and this one has the id of the main thread.
pub(crate) fn on_exec(node: &mut Node, id: ThreadId) {
    let is_launcher = node.is_root_launcher;
    let process = node.process(id);
    let pid = process.pid;

    let mut result = process.on_exec();
    // The first exec begins the node's first program, and children inherit the count.
    if process.exec_count == 1 || (is_launcher && process.exec_count == 2) {
        result = result.and_then(|()| process.reset_signals_after_exec());
    }
    if process.is_go {
        node.notes.add_caveat(Caveat::InheritedVariables);
    }
    if let Err(error) = result {
        node.notes.give_up(&error);
    }

    remove_threads(node, pid);
    node.scheduler.add(Tracee(pid), pid);
    if pid == node.root_pid {
        // These were the helpers of a launcher.
        node.exits.children.clear();
    }
}

/// Handles a thread that has ended.
pub(crate) fn on_exit(node: &mut Node, id: ThreadId, status: ExitStatus) -> Action {
    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pid = thread.pid;
    if tracee.0 == pid {
        remove_process(node, pid, status);
        // A child may have asked for SIGKILL at the end of its parent (PR_SET_PDEATHSIG).
        reap_killed_processes(node);
    } else if thread.pending.is_some_and(|pending| pending.call.number == libc::SYS_exit) {
        node.scheduler.remove(id);
        node.ids.forget(tracee.0);
        wake_changed_futexes(node);

        // If only the main thread remains and its exit was deferred, let it exit now.
        if let [last_thread] = node.scheduler.find_threads(|thread| thread.pid == pid)[..]
            && node.scheduler.thread(last_thread).wait == Some((WaitKind::Process(pid), None))
        {
            node.scheduler.wake(last_thread, Action::Continue);
        }
    } else {
        // Its whole process exits or executes another program.
        // The kernel reports either event for the main thread.
        thread.tracee = Tracee(pid);
        return Action::Stopped(node.watchdog.wait(Tracee(pid)));
    }
    Action::Switch
}

/// Waits for the end of each process that has got SIGKILL, so that its parent learns of it at the same point
/// in every run.
pub(super) fn reap_killed_processes(node: &mut Node) {
    // SIGKILL ends the ptrace stops of a process at once, and requests then fail.
    while let Some(pid) = node.processes.keys().copied().find(|pid| Tracee(*pid).registers().is_none()) {
        let status = reap_process(node, pid);
        remove_process(node, pid, status);
    }
}

/// Kills and reaps one process, while no thread runs.
pub(crate) fn kill_one(node: &mut Node, pid: i32) {
    release_robust_mutexes_of_process(node, pid);
    _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
    reap_killed_processes(node);
}

/// Kills and reaps all processes.
pub(crate) fn kill_all(node: &mut Node) {
    node.scheduler.end_all_watches();
    for pid in std::mem::take(&mut node.processes).into_keys() {
        _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
        let status = reap_process(node, pid);
        if pid == node.root_pid {
            node.exits.root_status = Some(status);
        }
    }
}

/// Waits for the end of a process that has got SIGKILL.
fn reap_process(node: &mut Node, pid: i32) -> ExitStatus {
    let mut reap = |thread| loop {
        if let TraceStop::Exited(status) = node.watchdog.wait(Tracee(thread)) {
            break status;
        }
    };

    // The main thread can be reaped only after all others.
    for thread in list_threads(pid).into_iter().filter(|thread| *thread != pid) {
        _ = reap(thread);
    }
    reap(pid)
}

/// Registers a new thread or process, and returns its virtual id.
/// The kernel traces it, and stops it before its first instruction.
pub(crate) fn add_child(node: &mut Node, parent: ThreadId, child: Tracee) -> i32 {
    child.wait();
    let thread = &node.scheduler.threads[&parent];
    let parent_pid = thread.pid;
    let memory = &node.processes[&thread.pid].memory;
    let call = thread.tracee.registers().map(|registers| Syscall::from_registers(&registers));
    let arguments = call.and_then(|call| read_clone_arguments(&call, memory)).unwrap_or_default();
    let pid = if arguments.is_thread { parent_pid } else { child.0 };
    let child_id = node.ids.add(child.0, pid);
    node.scheduler.add(child, pid);

    if !arguments.is_thread {
        node.exits.child_count += 1;
        node.jobs.on_start(pid);
        match node.processes[&parent_pid].for_child(pid, node.exits.child_count) {
            Ok(mut process) => {
                process.shares_memory = arguments.shares_memory;
                node.processes.insert(pid, process);
            }
            Err(error) => node.notes.give_up(&error),
        }
    }

    // The kernel has stored the real id where the call asked for it.
    for (pid, address) in [(parent_pid, arguments.parent_id_address), (pid, arguments.child_id_address)] {
        if let Some((process, address)) = node.processes.get(&pid).zip(address) {
            _ = process.memory.write(address, &child_id.to_le_bytes());
        }
    }
    child_id
}

/// Lets the call with which a thread has started a child end, and replaces its result.
pub(crate) fn return_child(node: &mut Node, id: ThreadId, child_id: i32) -> Action {
    let tracee = node.scheduler.thread(id).tracee;
    tracee.resume_until_call(0);
    match tracee.wait() {
        TraceStop::Syscall => tracee.set_result(child_id.into()),
        stop => return Action::Stopped(stop),
    }
    Action::Continue
}

/// Forgets a process that has ended.
fn remove_process(node: &mut Node, pid: i32, status: ExitStatus) {
    let status = node.jobs.exit_signal(pid).map_or(status, ExitStatus::from_raw);
    shortage::examine_exit(status);
    remove_threads(node, pid);
    if node.processes.get(&pid).is_some_and(|process| process.process_index == 1) {
        node.exits.first_child_status = Some(status);
    }

    let name = node.processes.shift_remove(&pid).map_or_default(|process| process.name);
    node.ids.end_process(pid);
    node.jobs.on_exit(pid);
    wake_changed_futexes(node);

    // The parent gets SIGCHLD.
    node.signals.may_be_pending = true;
    if pid == node.root_pid {
        node.exits.root_status = Some(status);
    } else if status.signal().is_none_or(|signal| CRASH_SIGNALS.contains(&signal)) {
        let exit = ChildExit { name, status };
        if exit.make_room_in(&mut node.exits.children, |exit| exit) {
            node.exits.children.push(exit);
        }
    }
}

/// Forgets the threads of a process after its exec or exit, and wakes the parent that waits for this in
/// vfork(2).
fn remove_threads(node: &mut Node, pid: i32) {
    node.ids.forget_other_threads(pid);
    for id in node.scheduler.find_threads(|thread| thread.pid == pid) {
        node.scheduler.remove(id);
    }
    for id in node.scheduler.find_threads(|thread| thread.wait == Some((WaitKind::Process(pid), None))) {
        node.scheduler.wake(id, Action::ReturnChild(node.ids.to_virtual(pid)));
    }
}

/// What a call that starts a thread or process asks for. The default is that of fork(2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct CloneArguments {
    is_thread: bool,
    shares_memory: bool,
    parent_id_address: Option<u64>,
    child_id_address: Option<u64>,
}

/// For clone(2), clone3(2) and vfork(2), returns the flags and the addresses at which the parent and the
/// child may get the child's id.
fn read_clone_arguments(call: &Syscall, memory: &Memory) -> Option<CloneArguments> {
    let [flags, parent_id_address, child_id_address] = match (call.number, call.arguments) {
        (libc::SYS_clone, [flags, _, parent, child, ..]) => [flags, parent, child],
        (libc::SYS_vfork, _) => [libc::CLONE_VM as u64, 0, 0],
        (libc::SYS_clone3, [address, ..]) => {
            let [flags, _, child, parent] = memory.read_words(address, 4).ok()?[..] else { return None };
            [flags, parent, child]
        }
        _ => return None,
    };

    let if_set = |flag: i32, address| (flags & flag as u64 != 0).then_some(address);
    Some(CloneArguments {
        is_thread: flags & libc::CLONE_THREAD as u64 != 0,
        shares_memory: flags & libc::CLONE_VM as u64 != 0,
        parent_id_address: if_set(libc::CLONE_PARENT_SETTID, parent_id_address),
        child_id_address: if_set(libc::CLONE_CHILD_SETTID, child_id_address),
    })
}
