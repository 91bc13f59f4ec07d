//! Passes each trapped call to the one owner that its row names, with its decoded arguments and the state
//! that this owner needs.

use nix::libc::EPERM;

use super::{Tracer, descriptors};
use crate::Gap;
use crate::files::host_name;
use crate::machine::queries::{self, Answer};
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, ThreadId, fail};
use crate::scheduler::{closed_files, deadlines, futex_calls, processes, signals, timerfds};
use crate::table::{Owner, Syscall};

impl Tracer {
    /// Emulates a call, suspends its thread, or passes it to the kernel. Returns the thread's next action.
    pub(super) fn dispatch(&mut self, id: ThreadId, call: Syscall) -> Action {
        let Tracer { node, files, sockets, .. } = self;
        if closed_files::close_moved_files(node, id) {
            return Action::Continue;
        }

        let caller = &mut Caller::new(node, id, call);
        let row = call.row();
        let arguments = call.arguments;
        if let Some(action) = files.prepare_call(caller) {
            return action;
        }

        let gap = match row.owner {
            Owner::Refused(_) if call.find_row().is_none() => {
                Some(Gap::Numbered("system call", call.number as u32))
            }
            Owner::Refused(_) => Some(Gap::Refused(row.name)),
            _ => row.gap.map(Gap::Named),
        };

        if let Some(gap) = gap {
            caller.notes().add_gap(gap);
        }

        match row.owner {
            Owner::Kernel => caller.leave_to_kernel(),
            Owner::Refused(errno) => fail(errno),
            Owner::Machine(decode) => match queries::answer(caller.process_mut(), decode(arguments)) {
                Answer::Returns(result) => Action::Return(result),
                Answer::ReturnsOrSleeps(result) => {
                    let action = caller.return_or_sleep(result);
                    self.count_clock_read(&call);
                    action
                }
                Answer::Refused(gap) => {
                    caller.notes().add_gap(gap);
                    fail(EPERM)
                }
                Answer::LeftToKernel => Action::Continue,
            },
            Owner::Timers(decode) => match decode(arguments) {
                Some(request) => Action::Return(caller.process_mut().emulate_timer_call(&request)),
                None => Action::Continue,
            },
            Owner::Timerfds(decode) => timerfds::handle_timerfd_call(caller, decode(arguments)),
            Owner::Sleeps(decode) => deadlines::sleep(caller, decode(arguments)),
            Owner::Futexes(decode) => futex_calls::handle_futex_call(caller, decode(arguments)),
            Owner::Threads(decode) => processes::handle_thread_call(caller, decode(arguments)),
            Owner::Signals(decode) => signals::handle_signal_call(caller, decode(arguments)),
            Owner::Closing(decode) => decode(arguments).map_or(Action::Continue, |fds| {
                files.note_closing(caller.pid, &fds);
                closed_files::close_files(caller, &fds)
            }),
            Owner::Paths(decode) => files.handle_path_call(caller, sockets.as_ref(), decode(arguments)),
            Owner::Files(decode) => files.handle_file_call(caller, sockets.as_ref(), decode(arguments)),
            Owner::Objects(decode) => files.handle_object_call(caller, decode(arguments)),
            Owner::Names(decode) => host_name::handle_name_call(caller, &files.host, decode(arguments)),
            Owner::Users(decode) => files.change_user(caller, decode(arguments)),
            Owner::Transfers(decode) => descriptors::transfer(caller, files, sockets, decode(arguments)),
            Owner::Copies(decode) => descriptors::copy(caller, files, sockets, decode(arguments)),
            Owner::Sockets(decode) => {
                descriptors::handle_socket_call(caller, files, sockets, decode(arguments))
            }
        }
    }
}
