//! The functions that replace those of the C library: the linker prefers a program's own definitions.
//! Outside of a scope they pass each call on.

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::sync::OnceLock;

use libc::{clockid_t, timespec};

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The wall clock at the start of a run, in seconds since 1970: 1 January 2026.
const WALL_START_SECONDS: i64 = 1_767_225_600;

/// The monotonic clock at the start of a run, in seconds. Libraries subtract timeouts from it.
const MONOTONIC_START_SECONDS: i64 = 1_000_000;

type ClockGettime = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;

/// The function of the C library, which is faster than the system call.
static REAL_CLOCK: OnceLock<Option<ClockGettime>> = OnceLock::new();

/// Looks up the real function. `clock_gettime` must not do that, because the lookup may allocate, and an
/// allocator may read the clock.
pub(super) fn find_real_clock() {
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
    if let Some(virtual_time) = read_virtual_clock(clock) {
        // SAFETY: the caller passes a place for the result.
        unsafe { time.write(virtual_time) };
        return 0;
    }

    let arguments = [clock.into(), time.expose_provenance() as c_long, 0, 0, 0, 0];
    // SAFETY: the call is passed on as it is.
    unsafe {
        match REAL_CLOCK.get() {
            Some(Some(real)) => real(clock, time),
            Some(None) | None => call_kernel(libc::SYS_clock_gettime, arguments) as c_int,
        }
    }
}

/// Returns `None` outside of a scope, and for clocks of CPU time.
fn read_virtual_clock(clock: clockid_t) -> Option<timespec> {
    let values = super::virtual_values()?;
    let (start, time) = match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => (WALL_START_SECONDS, values.wall_time),
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => (MONOTONIC_START_SECONDS, values.monotonic_time),
        _ => return None,
    };

    let nanos = time.as_nanos();
    Some(timespec {
        tv_sec: start + (nanos / NANOS_PER_SECOND) as i64,
        tv_nsec: (nanos % NANOS_PER_SECOND) as i64,
    })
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

// Version 0.2 of the crate `getrandom` calls this function.
// SAFETY: on x86-64, variadic integers are passed like fixed ones, and the kernel ignores surplus arguments.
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
    // SAFETY: the call is passed on as it is.
    unsafe {
        if number == libc::SYS_getrandom {
            getrandom(std::ptr::with_exposed_provenance_mut(a as usize), b as usize, c as c_uint) as c_long
        } else {
            call_kernel(number, [a, b, c, d, e, f])
        }
    }
}

/// Makes a system call. Returns -1 and sets `errno` if it fails.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn call_kernel(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    /// The results that are negated error numbers.
    const ERRORS: std::ops::Range<c_long> = -4095..0;

    let result;
    // SAFETY: these are the registers of a system call on x86-64 Linux.
    unsafe {
        std::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d, in("r8") e, in("r9") f,
            lateout("rcx") _, lateout("r11") _,
            options(nostack),
        );
    }

    if !ERRORS.contains(&result) {
        return result;
    }

    // SAFETY: the C library returns the place of this thread's `errno`.
    unsafe { *libc::__errno_location() = -result as c_int };
    -1
}
