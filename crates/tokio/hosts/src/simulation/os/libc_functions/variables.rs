//! The functions for environment variables.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{CStr, c_char, c_int};
use std::ptr::null_mut;

use rumormill_harness::thread_pool::lock;

use super::{DONE, Nullable, on_host};
use crate::simulation::os::current::{is_in_host, with_kernel};
use crate::simulation::os::kernel::Errno;
use crate::simulation::os::variables::is_harmless;

type Text = *const c_char;

functions! {
    fn [getenv, secure_getenv](name: Text) -> Nullable,
        if is_in_host() => Errno::Ok(look_up(name));
    fn setenv(name: Text, value: Text, overwrites: c_int) -> c_int,
        if is_in_host() => check_name(name).and_then(|checked| {
            if overwrites == 0 && !look_up(name).is_null() { DONE } else { set(checked, Some(CStr::from_ptr(value))) }
        });
    fn unsetenv(name: Text) -> c_int,
        if is_in_host() => check_name(name).and_then(|name| set(name, None));
}

unsafe fn look_up(name: Text) -> Nullable {
    // SAFETY: the name is a string of C.
    let (real_value, name) = unsafe { (real::getenv(name), CStr::from_ptr(name)) };
    let value = with_kernel(|kernel| {
        if let Some(own) = kernel.variables.find(name.to_bytes()) {
            return own.map(|value| value.as_ptr().cast_mut().cast());
        }

        let name = name.to_string_lossy();
        if real_value.is_null() || is_harmless(&name) {
            return Some(real_value);
        }
        lock(&kernel.session.sharing.hidden_variables).insert(name.into_owned());
        None
    });
    value.flatten().unwrap_or(null_mut())
}

unsafe fn check_name<'a>(name: Text) -> Errno<&'a [u8]> {
    // SAFETY: a name that is not null is a string of C.
    let name = (!name.is_null()).then(|| unsafe { CStr::from_ptr(name) }.to_bytes());
    name.filter(|name| !name.is_empty() && !name.contains(&b'=')).ok_or(libc::EINVAL)
}

fn set(name: &[u8], value: Option<&CStr>) -> Errno<c_int> {
    on_host(|kernel| {
        kernel.variables.set(name, value);
        DONE
    })
}
