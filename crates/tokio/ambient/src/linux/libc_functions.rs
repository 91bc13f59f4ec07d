//! The functions that replace those of the C library: the linker prefers a program's own definitions.
//! Outside of a scope they pass each call on.

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::sync::OnceLock;
use std::time::Duration;

use libc::{clockid_t, time_t, timespec, timeval};

/// The wall clock at the start of a run without a date, in seconds since 1970: 1 January 2026.
const WALL_START_SECONDS: u64 = 1_767_225_600;

/// The monotonic clock at the start of a run, in seconds. Libraries subtract timeouts from it.
const MONOTONIC_START_SECONDS: u64 = 1_000_000;

type ClockGettime = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;

/// The function of the C library, which is faster than the system call.
static REAL_CLOCK: OnceLock<Option<ClockGettime>> = OnceLock::new();

/// A function that may make a system call in place of Linux. It needs arguments that are valid for the call.
type Router = unsafe fn(c_long, [c_long; 6]) -> Option<c_long>;

static ROUTER: OnceLock<Router> = OnceLock::new();

/// Offers each later call of `syscall` to a function, apart from those for random numbers and futexes.
pub fn route_system_calls_with(router: Router) {
    _ = ROUTER.set(router);
}

/// A function that gets the arguments of a call of `futex`, which must be valid, and a closure that makes it.
type FutexWatcher = unsafe fn([c_long; 6], &dyn Fn() -> c_long) -> c_long;

static FUTEX_WATCHER: OnceLock<FutexWatcher> = OnceLock::new();

/// Lets a function make each later call of `syscall` for a futex, on any thread.
pub fn watch_futexes_with(watcher: FutexWatcher) {
    _ = FUTEX_WATCHER.set(watcher);
}

// SAFETY: the loader calls each function of this section before `main`, and this one needs nothing of std's
// runtime.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = find_real_clock;

/// Looks up the real function. `clock_gettime` must not do that, because the lookup may allocate, and an
/// allocator may read the clock.
extern "C" fn find_real_clock() {
    // SAFETY: the symbol has this type, and a null pointer becomes `None`.
    REAL_CLOCK.get_or_init(|| unsafe {
        std::mem::transmute::<*mut c_void, Option<ClockGettime>>(libc::dlsym(
            libc::RTLD_NEXT,
            c"clock_gettime".as_ptr(),
        ))
    });
}

/// Returns a random number from the kernel, whatever the scope.
pub(super) fn draw_real_word() -> u64 {
    let mut word = 0_u64;
    let arguments = [(&raw mut word).expose_provenance() as c_long, 8, 0, 0, 0, 0];
    // SAFETY: the buffer has the given length.
    let length = unsafe { call_kernel(libc::SYS_getrandom, arguments) };
    assert_eq!(length, 8, "the system has random numbers");
    word
}

// SAFETY: the signature is that of the C library, whose contract the callers keep.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    if let Some(virtual_time) = read_virtual_clock(clock).and_then(to_timespec) {
        // SAFETY: the caller passes a place for the result.
        unsafe { time.write(virtual_time) };
        return 0;
    }

    // SAFETY: the call is passed on as it is.
    unsafe { call_real_clock(clock, time) }
}

// The C library does not call our `clock_gettime` for this function and the next two.
// SAFETY: the signature is that of the C library, whose contract the callers keep.
#[unsafe(no_mangle)]
unsafe extern "C" fn time(place: *mut time_t) -> time_t {
    let seconds = read_clock(libc::CLOCK_REALTIME_COARSE).tv_sec;
    if !place.is_null() {
        // SAFETY: the caller passes null or a place for the result.
        unsafe { place.write(seconds) };
    }
    seconds
}

// SAFETY: the signature is that of the C library, whose contract the callers keep.
#[unsafe(no_mangle)]
unsafe extern "C" fn gettimeofday(place: *mut timeval, zone: *mut [c_int; 2]) -> c_int {
    let timespec { tv_sec, tv_nsec } = read_clock(libc::CLOCK_REALTIME);
    // SAFETY: the caller passes null or a place for each result.
    unsafe {
        if !place.is_null() {
            place.write(timeval { tv_sec, tv_usec: tv_nsec / 1_000 });
        }
        // The time zone is obsolete.
        if !zone.is_null() {
            zone.write([0; 2]);
        }
    }
    0
}

// SAFETY: the signature is that of the C library, whose contract the callers keep.
#[unsafe(no_mangle)]
unsafe extern "C" fn timespec_get(place: *mut timespec, base: c_int) -> c_int {
    const TIME_UTC: c_int = 1;

    if base != TIME_UTC {
        return 0;
    }
    // SAFETY: the caller passes a place for the result.
    unsafe { place.write(read_clock(libc::CLOCK_REALTIME)) };
    base
}

/// Reads a clock that every system has. It is virtual within a scope.
fn read_clock(clock: clockid_t) -> timespec {
    let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the variable is a place for the result.
    unsafe { clock_gettime(clock, &raw mut now) };
    now
}

/// Returns the machine's monotonic time, even within a scope. It must have no effect on a run.
pub fn read_real_clock() -> Duration {
    let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the variable is a place for the result.
    unsafe { call_real_clock(libc::CLOCK_MONOTONIC, &raw mut now) };
    to_duration(now).unwrap_or_default()
}

/// Reads a clock of the machine, whatever the scope.
///
/// # Safety
/// `time` must be a place for the result.
unsafe fn call_real_clock(clock: clockid_t, time: *mut timespec) -> c_int {
    let arguments = [clock.into(), time.expose_provenance() as c_long, 0, 0, 0, 0];
    // SAFETY: both functions write only to that place.
    unsafe {
        match REAL_CLOCK.get() {
            Some(Some(real)) => real(clock, time),
            Some(None) | None => call_kernel(libc::SYS_clock_gettime, arguments) as c_int,
        }
    }
}

/// Returns `None` outside of a scope, and for clocks of CPU time.
fn read_virtual_clock(clock: clockid_t) -> Option<Duration> {
    super::virtual_values()?;
    let further_time = super::clock_loops::count_reading();

    let values = super::virtual_values()?;
    let wall_start = values.start_date.map_or(WALL_START_SECONDS, |date| date.as_unix_seconds());
    let (start, time) = match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => (wall_start, values.wall_time),
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => (MONOTONIC_START_SECONDS, values.monotonic_time),
        _ => return None,
    };

    Some(Duration::from_secs(start) + Duration::from_nanos(time.as_nanos()) + further_time)
}

/// Returns `None` if the seconds do not fit.
fn to_timespec(time: Duration) -> Option<timespec> {
    Some(timespec { tv_sec: time.as_secs().try_into().ok()?, tv_nsec: time.subsec_nanos().into() })
}

/// Returns `None` if the time is negative or invalid.
fn to_duration(time: timespec) -> Option<Duration> {
    let nanos = u32::try_from(time.tv_nsec).ok().filter(|nanos| *nanos < 1_000_000_000)?;
    Some(Duration::new(time.tv_sec.try_into().ok()?, nanos))
}

// SAFETY: the signature is that of the C library, whose contract the callers keep.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> isize {
    if length > 0 && super::has_own_bytes() {
        // SAFETY: the caller passes a buffer of this length, which is initialised before it is borrowed.
        super::fill(unsafe {
            buffer.write_bytes(0, length);
            std::slice::from_raw_parts_mut(buffer, length)
        });
        return length as isize;
    }

    let arguments = [buffer.expose_provenance() as c_long, length as c_long, flags.into(), 0, 0, 0];
    // SAFETY: the call is passed on as it is.
    unsafe { call_kernel(libc::SYS_getrandom, arguments) as isize }
}

// Version 0.2 of the crate `getrandom` calls this function, and so does std to wait on a futex.
// SAFETY: on Linux, both processors pass variadic integers like fixed ones. The kernel ignores surplus ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    let arguments = [a, b, c, d, e, f];
    // SAFETY: the call is passed on as it is.
    unsafe {
        if number == libc::SYS_getrandom {
            getrandom(std::ptr::with_exposed_provenance_mut(a as usize), b as usize, c as c_uint) as c_long
        } else if number == libc::SYS_futex {
            let call = || call_futex(arguments);
            FUTEX_WATCHER.get().map_or_else(call, |watch| watch(arguments, &call))
        } else {
            let routed = ROUTER.get().and_then(|route| route(number, arguments));
            routed.unwrap_or_else(|| call_kernel(number, arguments))
        }
    }
}

/// Makes a call of `futex`, whose deadline may be on a virtual clock.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn call_futex([a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    // SAFETY: the call is passed on as it is, or with another deadline that outlives it.
    unsafe {
        let real_deadline = to_real_deadline(b as c_int, std::ptr::with_exposed_provenance(d as usize));
        let deadline =
            real_deadline.as_ref().map_or(d, |it| std::ptr::from_ref(it).expose_provenance() as c_long);
        call_kernel(libc::SYS_futex, [a, b, c, deadline, e, f])
    }
}

/// Converts the deadline of a handler's wait on a futex from the virtual clock to that of the kernel, so that
/// the wait takes as long as intended. Returns `None` outside of a scope, and for a call without a deadline.
///
/// # Safety
/// The arguments must be those of a call of `futex`.
unsafe fn to_real_deadline(operation: c_int, deadline: *const timespec) -> Option<timespec> {
    if operation & libc::FUTEX_CMD_MASK != libc::FUTEX_WAIT_BITSET {
        return None;
    }

    let is_on_wall_clock = operation & libc::FUTEX_CLOCK_REALTIME != 0;
    let clock = if is_on_wall_clock { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC };
    let virtual_now = read_virtual_clock(clock)?;
    // SAFETY: the deadline of this operation is null or valid.
    let virtual_deadline = to_duration(*unsafe { deadline.as_ref() }?)?;

    let mut real_now = timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the variable is a place for the result.
    unsafe { call_real_clock(clock, &raw mut real_now) };
    let length = virtual_deadline.saturating_sub(virtual_now);
    to_timespec(to_duration(real_now)?.checked_add(length)?)
}

/// Makes a system call. Returns -1 and sets `errno` if it fails.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn call_kernel(number: c_long, arguments: [c_long; 6]) -> c_long {
    /// The results that are negated error numbers.
    const ERRORS: std::ops::Range<c_long> = -4095..0;

    // SAFETY: the caller promises that.
    let result = unsafe { enter_kernel(number, arguments) };
    if !ERRORS.contains(&result) {
        return result;
    }

    // SAFETY: the C library returns the place of this thread's `errno`.
    unsafe { *libc::__errno_location() = -result as c_int };
    -1
}

/// Makes a system call, and returns what the kernel returns.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn enter_kernel(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    let result;
    // SAFETY: these are the registers that syscall(2) lists for each processor.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        std::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d, in("r8") e, in("r9") f,
            lateout("rcx") _, lateout("r11") _,
            options(nostack),
        );
        #[cfg(target_arch = "aarch64")]
        std::arch::asm!(
            "svc 0",
            in("x8") number,
            inlateout("x0") a => result,
            in("x1") b, in("x2") c, in("x3") d, in("x4") e, in("x5") f,
            options(nostack),
        );
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Otherwise each reading of the clock is a system call.
    #[test]
    fn a_program_that_simulates_nothing_has_the_clock_of_the_c_library() {
        assert!(matches!(REAL_CLOCK.get(), Some(Some(_))));
    }
}
