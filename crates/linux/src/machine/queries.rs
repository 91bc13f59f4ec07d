//! Answers a process's questions about the time, random bytes and resources.

use nix::libc;

use super::clocks::NANOS_PER_TICK;
use super::process::Process;
use super::{random, resources};
use crate::Gap;
use crate::ptrace::memory::NANOS_PER_SECOND;
use crate::table::{ClockKind, MAX_CLOCK_ID, Query};

/// Size of `struct rusage` in words.
pub(crate) const USAGE_WORDS: usize = 18;

/// How a query ends.
pub(crate) enum Answer {
    /// With this result, or a negated errno.
    Returns(i64),
    /// Likewise, for a call that a thread may repeat until the clock has moved.
    /// A thread that has spun for too long then sleeps.
    ReturnsOrSleeps(i64),
    /// With EPERM, because the call would change the real machine.
    Refused(Gap),
    LeftToKernel,
}

/// Answers a query.
/// One that reads a clock first charges the read, so that a loop that waits for the clock ends.
pub(crate) fn answer(process: &mut Process, query: Query) -> Answer {
    let Process { memory, clock, .. } = process;
    let to_result = |written: std::io::Result<()>, result: u64| {
        written.map_or((-libc::EFAULT).into(), |()| result.cast_signed())
    };

    let result = match query {
        Query::Random { address, length } => {
            let bytes = random::draw(process, address, length);
            to_result(process.memory.write(address, &bytes), bytes.len() as u64)
        }
        Query::Time { clock_id, .. } if clock_id > MAX_CLOCK_ID => return Answer::LeftToKernel,
        Query::Time { clock_id, address, unit_nanos } => {
            clock.charge_for_emulated_read(memory);
            let nanos = clock.read(ClockKind::from_id(clock_id as u64));
            if address == 0 { 0 } else { to_result(memory.write_nanos(address, nanos, unit_nanos), 0) }
        }
        Query::Seconds(address) => {
            clock.charge_for_emulated_read(memory);
            let seconds = clock.read(ClockKind::Wall) / NANOS_PER_SECOND;
            to_result(if address == 0 { Ok(()) } else { memory.write_words(address, &[seconds]) }, seconds)
        }
        Query::CpuTime(address) => {
            clock.charge_for_emulated_read(memory);
            let cpu_time = [clock.read(ClockKind::Cpu) / NANOS_PER_TICK, 0, 0, 0];
            let written = if address == 0 { Ok(()) } else { memory.write_words(address, &cpu_time) };
            to_result(written, clock.read(ClockKind::Monotonic) / NANOS_PER_TICK)
        }
        Query::Usage { who: who @ libc::RUSAGE_CHILDREN..=libc::RUSAGE_THREAD, address } => {
            clock.charge_for_emulated_read(memory);
            let cpu_time = if who == libc::RUSAGE_CHILDREN { 0 } else { clock.read(ClockKind::Cpu) };
            // Memory, page faults and context switches are reported as 0, because their real values differ
            // from run to run.
            let mut usage = [0; USAGE_WORDS];
            usage[0] = cpu_time / NANOS_PER_SECOND;
            usage[1] = cpu_time % NANOS_PER_SECOND / 1_000;
            to_result(memory.write_words(address, &usage), 0)
        }
        Query::SystemInfo(address) => {
            let info = resources::system_info(clock.read(ClockKind::Monotonic));
            return Answer::Returns(to_result(memory.write_words(address, &info), 0));
        }
        // A `struct timex` begins with the modes. ADJ_OFFSET_SS_READ only reads.
        Query::AdjustClock(address) => match memory.read_u32(address) {
            Some(0 | libc::ADJ_OFFSET_SS_READ) => {
                clock.charge_for_emulated_read(memory);
                let state = resources::clock_state(clock.read(ClockKind::Wall));
                return Answer::Returns(to_result(memory.write_words(address, &state), 0));
            }
            Some(_) => return Answer::Refused(Gap::Refused("adjtimex")),
            None => return Answer::LeftToKernel,
        },
        Query::Processor(addresses) => {
            let mut given = addresses.into_iter().filter(|address| *address != 0);
            return Answer::Returns(to_result(
                given.try_for_each(|address| memory.write(address, &[0; 4])),
                0,
            ));
        }
        // The kernel would write the real processor to the thread's memory, and restart its code at real
        // preemptions.
        Query::RestartableSequences => return Answer::Returns((-libc::ENOSYS).into()),
        // Without the capability SYS_PTRACE, the tracer could no longer see the files of the process.
        Query::SetDumpable(0) => return Answer::Returns(0),
        Query::Usage { .. } | Query::SetDumpable(_) => return Answer::LeftToKernel,
    };
    Answer::ReturnsOrSleeps(result)
}
