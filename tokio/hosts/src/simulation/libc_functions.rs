//! The functions that replace those of the C library: the linker prefers a program's own definitions.
//! This module and its parts have all `unsafe` code of the package, and decide nothing about sockets.
//!
//! A call goes to the real function, unless its thread works for a host or its descriptor is a simulated one.

use std::ffi::{CStr, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use super::current::with_kernel;
use super::kernel::{Errno, Kernel, is_ours};
use super::refusal::Refusal;

/// Converts the value of a simulated call to the result type of its function.
macro_rules! convert_result {
    ($body:expr, !) => {
        $body
    };
    ($body:expr, $result:ty) => {
        super::to_c_result($body.map(|value| value as isize)) as $result
    };
}

/// Defines functions, each with the condition under which it is simulated, and its result in that case.
/// The module `real` then has those of the C library.
///
/// An argument after `;` is variadic. On x86-64 such an integer is passed like a fixed one, and one that the
/// caller has left out is only a register with an arbitrary value.
macro_rules! functions {
    ($(
        fn $name:ident($($argument:ident: $type:ty),* $(; $last:ident: $last_type:ty)?) -> $result:tt,
            if $is_simulated:expr => $body:expr;
    )*) => {
        $(
            // SAFETY: the signature is that of the C library.
            #[unsafe(no_mangle)]
            unsafe extern "C" fn $name($($argument: $type),* $(, $last: $last_type)?) -> $result {
                // SAFETY: the caller keeps the contract of the manual page. The real function needs no more,
                // and a body uses each pointer only as that page allows.
                unsafe {
                    if $is_simulated {
                        convert_result!($body, $result)
                    } else {
                        real::$name($($argument),* $(, $last)?)
                    }
                }
            }
        )*

        #[allow(non_snake_case, reason = "the names are those of C")]
        mod real {
            use super::super::RealFunction;
            use super::*;
            $(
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
                        let function = std::mem::transmute::<*mut std::ffi::c_void, Signature>(REAL.find());
                        function($($argument),* $(, $last)?)
                    }
                }
            )*
        }
    };
}

mod memory;
pub(super) mod plain_thread;
mod refused;
mod sockets;

/// A function of the C library. It is looked up before `main`, because a signal handler or the child of a
/// fork must not do that. Only an even earlier call looks it up by itself.
struct RealFunction {
    name: &'static CStr,
    address: AtomicPtr<c_void>,
}

impl RealFunction {
    const fn new(name: &'static str) -> RealFunction {
        let Ok(name) = CStr::from_bytes_with_nul(name.as_bytes()) else { panic!("a name ends with NUL") };
        RealFunction { name, address: AtomicPtr::new(std::ptr::null_mut()) }
    }

    fn find(&self) -> *mut c_void {
        let mut address = self.address.load(Ordering::Relaxed);
        if address.is_null() {
            address = self.look_up();
            assert!(!address.is_null(), "rumormill-hosts needs {:?} of glibc 2.28 or later", self.name);
            self.address.store(address, Ordering::Relaxed);
        }
        address
    }

    /// An older `dlsym` may return the first version of a function. That matters only for `posix_spawn` and
    /// `posix_spawnp`, whose first versions pass a file of unknown format to the shell.
    fn look_up(&self) -> *mut c_void {
        let name = self.name.as_ptr();
        // SAFETY: the name and the versions are strings of C.
        unsafe {
            let address = libc::dlsym(libc::RTLD_NEXT, name);
            let is_outdated = self.name.to_bytes().starts_with(b"posix_spawn")
                && address == libc::dlvsym(libc::RTLD_NEXT, name, c"GLIBC_2.2.5".as_ptr());
            if is_outdated { libc::dlvsym(libc::RTLD_NEXT, name, c"GLIBC_2.15".as_ptr()) } else { address }
        }
    }
}

/// Returns the value, or sets `errno` and returns -1.
fn to_c_result(result: Errno<isize>) -> isize {
    result.unwrap_or_else(|error| {
        // SAFETY: the C library returns the place of this thread's `errno`.
        unsafe { *libc::__errno_location() = error };
        -1
    })
}

/// Calls the kernel of the present host. Outside any host, a simulated descriptor is a bad one.
fn on_host<T>(call: impl FnOnce(&mut Kernel) -> Errno<T>) -> Errno<T> {
    with_kernel(call).unwrap_or(Err(libc::EBADF))
}

fn refuse(refusal: Refusal) -> Errno<i32> {
    on_host(|kernel| Err(kernel.refuse(refusal)))
}
