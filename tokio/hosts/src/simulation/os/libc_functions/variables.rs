//! The functions for environment variables.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{CStr, c_char, c_int};
use std::ptr::null_mut;

use super::{DONE, Nullable, on_host};
use crate::simulation::os::current::{is_in_host, with_kernel};
use crate::simulation::os::kernel::Errno;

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
    unsafe {
        match with_kernel(|kernel| kernel.variables.find(CStr::from_ptr(name).to_bytes())).flatten() {
            Some(value) => value.map_or(null_mut(), |value| value.as_ptr().cast_mut().cast()),
            None => real::getenv(name),
        }
    }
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
