//! Holds back a thread that aborts, as Rust makes it do after a stack overflow, until it has been reported.
//!
//! The process dies as soon as the signal handler of SIGABRT returns, and safe code cannot run in one. But it
//! can have the handler write to a pipe, and that blocks for as long as the pipe is full.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_PENDING: AtomicBool = AtomicBool::new(false);

/// The signal of the crash that has caused the pending abort, or 0.
#[cfg(unix)]
static CRASH_SIGNAL: std::sync::atomic::AtomicI32 = std::sync::atomic::AtomicI32::new(0);

/// Records that the next abort stands for a crash with this signal.
#[cfg(unix)]
pub(super) fn note_crash(signal: i32) {
    CRASH_SIGNAL.store(signal, Ordering::SeqCst);
}

/// Returns the name of the signal for which the pending abort stands, if it is no real one.
#[cfg(unix)]
pub(super) fn name_crash() -> Option<&'static str> {
    signal_hook::low_level::signal_name(CRASH_SIGNAL.load(Ordering::SeqCst))
}

#[cfg(not(unix))]
pub(super) fn name_crash() -> Option<&'static str> {
    None
}

/// Returns whether a thread is being held back.
pub(super) fn is_pending() -> bool {
    IS_PENDING.load(Ordering::Relaxed)
}

/// Lets a pending abort end the process.
pub(super) fn release() {
    IS_PENDING.store(false, Ordering::Relaxed);
}

/// Installs a handler of SIGABRT that wakes the `watchdog`, and blocks the aborting thread until `release` is
/// called or `MAX_POLLS` have passed. If this returns an error, an abort ends the process at once.
#[cfg(unix)]
pub(super) fn hold_back(watchdog: std::thread::Thread) -> std::io::Result<()> {
    use std::io::{self, Read as _, Write as _};
    use std::os::fd::OwnedFd;
    use std::os::unix::net::UnixStream;

    use signal_hook::consts::SIGABRT;
    use signal_hook::low_level::pipe::register;

    /// Maximum number of polls for which an abort waits. The watchdog itself may have run out of memory.
    const MAX_POLLS: u32 = 200;

    // The signal handler writes to both pipes. The first announces the abort, and the second, which is
    // full, blocks the handler until a thread drains it.
    let (mut signals, signal_writer) = io::pipe()?;
    let (mut barrier, mut barrier_writer) = io::pipe()?;
    let open_barrier_later = move || {
        IS_PENDING.store(signals.read_exact(&mut [0]).is_ok(), Ordering::Relaxed);
        watchdog.unpark();
        for _ in 0..MAX_POLLS {
            if !is_pending() {
                break;
            }
            std::thread::sleep(super::watchdog::POLL_INTERVAL);
        }
        _ = io::copy(&mut barrier, &mut io::sink());
    };

    super::spawn_and_wait(1 << 16, Box::new(open_barrier_later))?;

    register(SIGABRT, signal_writer)?;
    // Registering makes the pipe non-blocking, so the loop ends when the pipe is full.
    register(SIGABRT, barrier_writer.try_clone()?)?;
    while barrier_writer.write(&[0; 4_096]).is_ok() {}

    // Make the full pipe blocking again, so that the signal handler waits. The standard library has this call
    // only for sockets, but it works for any file.
    UnixStream::from(OwnedFd::from(barrier_writer)).set_nonblocking(false)?;

    super::crashes::hold_back();
    Ok(())
}

#[cfg(not(unix))]
pub(super) fn hold_back(_watchdog: std::thread::Thread) -> std::io::Result<()> {
    Ok(())
}
