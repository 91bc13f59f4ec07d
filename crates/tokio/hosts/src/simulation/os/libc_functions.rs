//! The functions that replace those of the C library: the linker prefers a program's own definitions.
//! This module and its parts have all `unsafe` code of the package, and decide nothing about sockets
//! and files.
//!
//! A call goes to the real function, unless its thread works for a host or its descriptor is a simulated one.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use super::current::with_kernel;
use super::file_system::{FileResult, FileSystem};
use super::kernel::{Errno, Kernel, is_ours};
use super::threads::waits::await_syncs_of;
use crate::simulation::session::refusal::Refusal;

type Path = *const c_char;
/// A pointer that is only passed on.
type Opaque = *mut c_void;
/// A result that is null after an error.
type Nullable = *mut c_void;

const DONE: Errno<c_int> = Ok(0);

/// Converts the value of a simulated call to the result type of its function.
macro_rules! convert_result {
    ($body:expr, !) => {
        $body
    };
    ($body:expr, ()) => {
        $body
    };
    ($body:expr, Nullable) => {
        $body.inspect_err(|error| super::set_errno(*error)).unwrap_or(std::ptr::null_mut())
    };
    ($body:expr, $result:ty) => {
        $body.map(|value| value as isize).inspect_err(|error| super::set_errno(*error)).unwrap_or(-1)
            as $result
    };
}

/// Defines functions, each with the condition under which it is simulated, and its result in that case.
/// Several names in brackets share one definition. The module `real` then has those of the C library.
///
/// An argument after `;` is variadic, and is always read. On Linux, one that the caller has left out is only
/// a register with an arbitrary value, both on x86-64 and on 64-bit ARM.
macro_rules! functions {
    ($(fn $names:tt $arguments:tt -> $result:tt, if $is_simulated:expr => $body:expr;)*) => {
        $(replacement!($names $arguments -> $result, $is_simulated, $body);)*

        #[allow(non_snake_case, reason = "the names are those of C")]
        mod real {
            use super::super::RealFunction;
            use super::*;
            $(real_function!($names $arguments -> $result);)*
        }
    };
}

macro_rules! replacement {
    ([$($name:ident),+] $arguments:tt -> $result:tt, $is_simulated:expr, $body:expr) => {
        $(replacement!($name $arguments -> $result, $is_simulated, $body);)+
    };
    (
        $name:ident($($argument:ident: $type:ty),* $(; $last:ident: $last_type:ty)?) -> $result:tt,
        $is_simulated:expr, $body:expr
    ) => {
        // SAFETY: the signature is that of the C library.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),* $(, mut $last: ...)?) -> $result {
            // SAFETY: the caller keeps the contract of the manual page. The real function needs no more, and
            // a body uses each pointer only as that page allows.
            unsafe {
                $(let $last: $last_type = $last.next_arg();)?
                if $is_simulated {
                    convert_result!($body, $result)
                } else {
                    real::$name($($argument),* $(, $last)?)
                }
            }
        }
    };
}

macro_rules! real_function {
    ([$($name:ident),+] $arguments:tt -> $result:tt) => {
        $(real_function!($name $arguments -> $result);)+
    };
    ($name:ident($($argument:ident: $type:ty),* $(; $last:ident: $last_type:ty)?) -> $result:tt) => {
        pub(super) unsafe fn $name($($argument: $type),* $(, $last: $last_type)?) -> $result {
            type Signature = unsafe extern "C" fn($($type),* $(, $last: ...)?) -> $result;
            static REAL: RealFunction = RealFunction::new(concat!(stringify!($name), "\0"));

            extern "C" fn find() {
                REAL.find();
            }
            // SAFETY: the loader calls this before `main`, and it needs nothing of std's runtime.
            #[unsafe(link_section = ".init_array")]
            #[used]
            static BEFORE_MAIN: extern "C" fn() = find;

            // SAFETY: the symbol has this type, and the call is passed on as it is.
            unsafe {
                let function = std::mem::transmute::<*mut std::ffi::c_void, Signature>(REAL.require());
                function($($argument),* $(, $last)?)
            }
        }
    };
}

mod call_sites;
mod descriptors;
mod fair_locks;
mod files;
mod futexes;
mod interfaces;
mod listings;
mod memory;
pub(crate) mod monitor;
mod paths;
pub(crate) mod plain_thread;
mod processes;
mod rare_paths;
mod refused;
mod sockets;
mod status;
mod streams;
pub(crate) mod system_calls;
mod threads;
mod variables;
mod wake_ups;

/// A function of the C library. It is looked up before `main`, because a signal handler or the child of a
/// fork must not do that. Only an even earlier call looks it up by itself.
struct RealFunction {
    name: &'static CStr,
    /// Null if the C library lacks it.
    address: AtomicPtr<c_void>,
}

impl RealFunction {
    /// The address of a function that has not been looked up.
    const UNKNOWN: *mut c_void = std::ptr::dangling_mut();

    const fn new(name: &'static str) -> RealFunction {
        let Ok(name) = CStr::from_bytes_with_nul(name.as_bytes()) else { panic!("a name ends with NUL") };
        RealFunction { name, address: AtomicPtr::new(RealFunction::UNKNOWN) }
    }

    fn find(&self) -> Option<*mut c_void> {
        let mut address = self.address.load(Ordering::Relaxed);
        if address == RealFunction::UNKNOWN {
            address = self.look_up();
            self.address.store(address, Ordering::Relaxed);
        }
        (!address.is_null()).then_some(address)
    }

    fn require(&self) -> *mut c_void {
        self.find().unwrap_or_else(|| panic!("rumormill-hosts needs {:?} of glibc 2.28 or later", self.name))
    }

    /// An older `dlsym` returns the first version of a function, and a few of those behave differently. For
    /// example, the first `realpath` allocates no buffer.
    fn look_up(&self) -> *mut c_void {
        // glibc for ARM begins with version 2.17, so only `quick_exit` has two versions there.
        let versions = match self.name.to_bytes() {
            b"quick_exit" if cfg!(target_arch = "aarch64") => Some((c"GLIBC_2.17", c"GLIBC_2.24")),
            b"posix_spawn" | b"posix_spawnp" => Some((c"GLIBC_2.2.5", c"GLIBC_2.15")),
            b"realpath" => Some((c"GLIBC_2.2.5", c"GLIBC_2.3")),
            b"nftw" | b"nftw64" => Some((c"GLIBC_2.2.5", c"GLIBC_2.3.3")),
            b"quick_exit" => Some((c"GLIBC_2.10", c"GLIBC_2.24")),
            _ => None,
        };

        let name = self.name.as_ptr();
        // SAFETY: the name and the versions are strings of C.
        unsafe {
            let address = libc::dlsym(libc::RTLD_NEXT, name);
            match versions {
                Some((first, latest)) if address == libc::dlvsym(libc::RTLD_NEXT, name, first.as_ptr()) => {
                    libc::dlvsym(libc::RTLD_NEXT, name, latest.as_ptr())
                }
                Some(_) | None => address,
            }
        }
    }
}

fn set_errno(error: c_int) {
    // SAFETY: the C library returns the place of this thread's `errno`.
    unsafe { *libc::__errno_location() = error };
}

fn read_errno() -> c_int {
    // SAFETY: the C library returns the place of this thread's `errno`.
    unsafe { *libc::__errno_location() }
}

/// Returns the result of a real function that has just returned, which is -1 after an error.
fn to_errno<T: PartialEq + From<i8>>(result: T) -> Errno<T> {
    if result == T::from(-1) { Err(read_errno()) } else { Ok(result) }
}

/// Returns the result of a real function that has just returned, which is null after an error.
fn check_pointer(result: Nullable) -> Errno<Nullable> {
    if result.is_null() { Err(read_errno()) } else { Ok(result) }
}

/// Calls the kernel of the present host. Outside any host, a simulated descriptor is a bad one.
fn on_host<T>(call: impl FnOnce(&mut Kernel) -> Errno<T>) -> Errno<T> {
    with_kernel(call).unwrap_or(Err(libc::EBADF))
}

/// Calls the files of the present host. A call that succeeds leaves `errno` as it was, although it has
/// looked for real files.
fn on_files<T>(call: impl FnOnce(&mut FileSystem) -> FileResult<T>) -> Errno<T> {
    let errno = read_errno();
    let result = await_syncs_of(|| on_host(|kernel| kernel.call_files(call)));
    set_errno(errno);
    result
}

fn refuse(refusal: Refusal) -> Errno<i32> {
    on_host(|kernel| Err(kernel.refuse(refusal)))
}
