//! Handles SIGINT, SIGTERM and SIGHUP, so that long commands can print and store their partial results.
//!
//! A command that makes many runs checks a flag between two runs. A single long run cannot check the flag.
//! So it gets a thread of its own, while the calling thread waits for the end of the run or for a signal.

use std::any::Any;
use std::io::{self, Write};
use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use rumormill_harness::thread_pool::STACK_BYTES;
use rumormill_node::base::id::labels::with_shown_labels;
use rumormill_programs::cancellation;
use rumormill_programs::clock::now;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

use crate::failure::{Exit, Failure};

/// A cancellation flag, set by a signal.
#[derive(Clone, Debug)]
pub(crate) struct Interrupt {
    stop: Arc<AtomicBool>,
    /// When the command started to handle signals.
    started_at: Instant,
}

/// Time between two checks of the flag while the worker thread sends no text.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Time after the first signal in which further signals are ignored.
const SIGNAL_DEBOUNCE: Duration = Duration::from_millis(500);
/// Further time after which a command that runs external programs exits, whatever they do.
#[cfg(unix)]
const EXIT_DELAY: Duration = Duration::from_secs(8);
/// Time after a signal at which a command reports what it has. CI systems kill a job after about twice that.
const ABANDON_DELAY: Duration = Duration::from_secs(4);
/// How long to wait for more output from the worker thread after a signal.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(100);
/// Number of bytes that the worker buffers before it sends them, because each send costs as much as writing a
/// hundred lines.
const CHUNK_BYTES: usize = 1 << 18;

/// Ignores SIGXFSZ, so that reaching the file size limit is a write error, like a full disk, and does not
/// kill the process.
pub(crate) fn ignore_file_size_signal() {
    #[cfg(unix)]
    // If the registration fails, the signal keeps its default action.
    let _ = flag::register(signal_hook::consts::SIGXFSZ, Arc::new(AtomicBool::new(false)));
}

/// Returns the signals that interrupt a command.
/// SIGHUP is one of them only if /proc shows that it is not ignored, as it is under nohup(1).
fn list_signals() -> Vec<i32> {
    const SIGHUP: i32 = 1;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored =
        status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    if ignored.is_some_and(|mask| mask & (1 << (SIGHUP - 1)) == 0) {
        vec![SIGHUP, SIGINT, SIGTERM]
    } else {
        vec![SIGINT, SIGTERM]
    }
}

/// Returns a flag that becomes true [`SIGNAL_DEBOUNCE`] after the first signal.
/// `install` makes signals end the process once it is true.
#[cfg(unix)]
fn forced_exit_flag() -> io::Result<Arc<AtomicBool>> {
    use std::io::Read as _;
    use std::os::unix::net::UnixStream;
    let (mut signals, sender) = UnixStream::pair()?;
    for signal in list_signals() {
        signal_hook::low_level::pipe::register(signal, sender.try_clone()?)?;
    }

    let is_armed = Arc::new(AtomicBool::new(false));
    let thread_flag = Arc::clone(&is_armed);
    let arm_after_signal = move || {
        if signals.read_exact(&mut [0]).is_ok() {
            std::thread::sleep(SIGNAL_DEBOUNCE);
            thread_flag.store(true, Ordering::Relaxed);

            // Runs that begin after the signal are not cancelled, because a report may need them.
            // But they may never end.
            std::thread::sleep(EXIT_DELAY);
            if cancellation::has_run_programs() {
                _ = writeln!(
                    io::stderr(),
                    "interrupted: the programs did not end in time, so the report is incomplete"
                );
                signal_hook::low_level::exit(Exit::Interrupted as i32);
            }
        }
    };

    if std::thread::Builder::new().stack_size(1 << 16).spawn(arm_after_signal).is_err() {
        // Without the thread there is no delay: any second signal ends the process.
        is_armed.store(true, Ordering::Relaxed);
    }
    Ok(is_armed)
}

/// Returns a flag that is always set, so that any second signal ends the process.
#[cfg(not(unix))]
fn forced_exit_flag() -> io::Result<Arc<AtomicBool>> {
    Ok(Arc::new(AtomicBool::new(true)))
}

impl Interrupt {
    /// Creates an unset flag without installing signal handlers.
    pub(crate) fn new() -> Interrupt {
        Interrupt { stop: Arc::new(AtomicBool::new(false)), started_at: now() }
    }

    /// Creates a flag that is already set, as after a signal.
    #[cfg(test)]
    pub(crate) fn already_set() -> Interrupt {
        let interrupt = Interrupt::new();
        interrupt.stop.store(true, Ordering::Relaxed);
        interrupt
    }

    /// Installs the handlers: the first signal sets the flag, and a further SIGINT or SIGTERM exits the
    /// process.
    ///
    /// Signals within [`SIGNAL_DEBOUNCE`] count as one, because timeout(1) and job schedulers signal both a
    /// process and its group.
    pub(crate) fn install() -> Result<Interrupt, Failure> {
        let interrupt = Interrupt { stop: Arc::clone(&cancellation::IS_REQUESTED), started_at: now() };
        let to_failure = |error| Failure::io("signals cannot be caught", &error);

        // The flag is registered before the other handlers, so that every signal that is caught sets the
        // flag.
        for signal in list_signals() {
            flag::register(signal, Arc::clone(&interrupt.stop)).map_err(to_failure)?;
        }

        let is_armed = forced_exit_flag().map_err(to_failure)?;
        for signal in [SIGINT, SIGTERM] {
            let code = Exit::Interrupted as i32;
            flag::register_conditional_shutdown(signal, code, Arc::clone(&is_armed)).map_err(to_failure)?;
        }
        Ok(interrupt)
    }

    /// Installs handlers for SIGINT, SIGTERM and SIGHUP that only set the flag and never exit, so that the
    /// command can stop its nodes.
    #[cfg(unix)]
    pub(crate) fn without_forced_exit() -> Result<Interrupt, Failure> {
        let interrupt = Interrupt::new();
        for signal in [SIGINT, SIGTERM, signal_hook::consts::SIGHUP] {
            flag::register(signal, Arc::clone(&interrupt.stop))
                .map_err(|error| Failure::io("signals cannot be caught", &error))?;
        }
        Ok(interrupt)
    }

    pub(crate) fn flag(&self) -> &AtomicBool {
        &self.stop
    }

    /// Returns whether a signal has arrived.
    pub(crate) fn is_set(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Returns the error "interrupted after 1.5 s", followed directly by `suffix`.
    pub(crate) fn to_failure(&self, suffix: &str) -> Failure {
        let seconds = (now() - self.started_at).as_secs_f64();
        Failure::interrupted(format!("interrupted after {seconds:.1} s{suffix}"))
    }

    /// Runs `work` on this thread. If it still runs [`ABANDON_DELAY`] after a signal, another thread calls
    /// `abandon`, which should end the process.
    pub(crate) fn run_or_abandon<T>(&self, work: impl FnOnce() -> T, abandon: impl FnOnce() + Send) -> T {
        let (is_working, end) = sync_channel::<()>(0);
        let watch = move || {
            let is_running_after = |time| end.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
            while !self.is_set() && is_running_after(POLL_INTERVAL) {}
            if is_running_after(ABANDON_DELAY) {
                abandon();
            }
        };

        std::thread::scope(|scope| {
            // Without the thread, only the forced exit ends work that is stuck.
            _ = std::thread::Builder::new().spawn_scoped(scope, watch);
            let _is_working = is_working;
            work()
        })
    }

    /// Runs `work` on a worker thread and waits for it.
    /// If a signal arrives first, returns `None` and detaches the thread.
    pub(crate) fn run_interruptible<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<Option<T>, Failure> {
        Ok(self.run_with_output(&mut io::sink(), move |_| work())?.result)
    }

    /// Runs `work` like [`run_interruptible`](Interrupt::run_interruptible), and meanwhile copies each whole
    /// line that it writes to `out`.
    pub(crate) fn run_with_output<T: Send + 'static>(
        &self,
        out: &mut dyn Write,
        work: impl FnOnce(LineSender) -> T + Send + 'static,
    ) -> Result<WorkerOutput<T>, Failure> {
        let WorkerOutput { result, write_result } =
            self.run_boxed(out, Box::new(|lines| Box::new(work(lines))))?;
        let result =
            result.map(|result| *result.downcast().expect("the result has the type that `work` returns"));
        Ok(WorkerOutput { result, write_result })
    }

    /// Runs work of any type, so that the thread and its channel are compiled once.
    fn run_boxed(
        &self,
        out: &mut dyn Write,
        work: Box<dyn FnOnce(LineSender) -> Box<dyn Any + Send> + Send>,
    ) -> Result<WorkerOutput<Box<dyn Any + Send>>, Failure> {
        let (sender, chunks) = sync_channel::<Vec<u8>>(4);
        // This clone keeps the channel open even if `work` drops its writer early.
        // So `Disconnected` means that `work` has returned.
        let keep_alive = sender.clone();
        let lines = LineSender { chunk: Vec::new(), sender, interrupt: self.clone() };
        let thread =
            std::thread::Builder::new().stack_size(STACK_BYTES).spawn(with_shown_labels(move || {
                let result = work(lines);
                drop(keep_alive);
                result
            }));

        let advice = "raise the limit on processes, as with `ulimit -u`";
        let to_failure = |error| Failure::internal(format!("a thread cannot be started: {error}; {advice}"));
        let thread = thread.map_err(to_failure)?;

        let mut write_result = Ok(());
        loop {
            let is_draining = self.is_set();
            let timeout = if is_draining { DRAIN_TIMEOUT } else { POLL_INTERVAL };
            match chunks.recv_timeout(timeout) {
                Ok(chunk) if write_result.is_ok() => write_result = out.write_all(&chunk),
                // After a write error the text is discarded, but the result of the work is still needed.
                Ok(_) => {}
                Err(RecvTimeoutError::Timeout) if !is_draining => {}
                Err(RecvTimeoutError::Timeout) => return Ok(WorkerOutput { result: None, write_result }),
                Err(RecvTimeoutError::Disconnected) => {
                    let result = thread.join().unwrap_or_else(|panic| resume_unwind(panic));
                    // After a signal the last lines may be missing, so the result is discarded.
                    return Ok(WorkerOutput { result: (!self.is_set()).then_some(result), write_result });
                }
            }
        }
    }
}

/// The outcome of [`Interrupt::run_with_output`].
#[derive(Debug)]
pub(crate) struct WorkerOutput<T> {
    /// The return value of the work; `None` if a signal came before its end.
    pub(crate) result: Option<T>,
    /// The first error when writing the lines.
    pub(crate) write_result: io::Result<()>,
}

/// A buffered writer that sends whole lines from the worker thread over a channel.
/// After a signal it discards new text.
#[derive(Debug)]
pub(crate) struct LineSender {
    chunk: Vec<u8>,
    sender: SyncSender<Vec<u8>>,
    interrupt: Interrupt,
}

impl Write for LineSender {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let is_interrupted = self.interrupt.is_set();
        if !is_interrupted {
            self.chunk.extend_from_slice(bytes);
        }
        if is_interrupted || self.chunk.len() >= CHUNK_BYTES {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    /// Sends all complete lines to the calling thread, and keeps the incomplete last line.
    fn flush(&mut self) -> io::Result<()> {
        let complete_len = self.chunk.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        if complete_len > 0 {
            let mut remainder = Vec::with_capacity(CHUNK_BYTES + CHUNK_BYTES / 16);
            remainder.extend_from_slice(&self.chunk[complete_len..]);
            let mut chunk = std::mem::replace(&mut self.chunk, remainder);
            chunk.truncate(complete_len);
            // This fails if the receiver stopped waiting after a signal.
            _ = self.sender.send(chunk);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uninterrupted_work_writes_all_lines() {
        let interrupt = Interrupt::new();
        let mut out = Vec::new();
        let output = interrupt.run_with_output(&mut out, |mut lines| {
            for number in 0..50_000 {
                writeln!(lines, "{number}").unwrap();
            }
            lines.flush().unwrap();
            7
        });

        let numbers =
            String::from_utf8(out).unwrap().lines().map(|line| line.parse().unwrap()).collect::<Vec<u32>>();
        assert!(numbers.into_iter().eq(0..50_000));
        assert_eq!(output.unwrap().result, Some(7));
    }

    #[test]
    fn interrupted_work_writes_only_complete_lines() {
        let interrupt = Interrupt::new();
        let mut out = Vec::new();
        let signal = interrupt.clone();
        let output: Result<WorkerOutput<()>, Failure> =
            interrupt.run_with_output(&mut out, move |mut lines| {
                for number in 0..2_000 {
                    write!(lines, "{number}").unwrap();
                    signal.stop.fetch_or(number == 1_000, Ordering::Relaxed);
                    lines.write_all(b"\n").unwrap();
                }
                // Simulates a run that never ends.
                loop {
                    std::thread::park();
                }
            });

        let text = String::from_utf8(out).unwrap();
        assert!(output.unwrap().result.is_none());
        assert!(text.ends_with("\n999\n") && text.lines().count() == 1_000, "{}", text.len());
    }

    #[test]
    fn a_write_error_does_not_lose_the_result() {
        let interrupt = Interrupt::new();
        let output = interrupt.run_with_output(&mut &mut [0_u8; 3][..], |mut lines| {
            for number in 0..50_000 {
                writeln!(lines, "{number}").unwrap();
            }
            "done"
        });
        let WorkerOutput { result, write_result } = output.unwrap();
        assert!(result == Some("done") && write_result.is_err());
    }
}
