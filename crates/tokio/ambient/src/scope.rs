//! The scope on platforms where this crate is not tested. It changes nothing.

use std::sync::Once;

use rumormill_node::node::AmbientValues;

pub(crate) fn enter(_: AmbientValues) {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| {
        eprintln!(
            "warning: rumormill-ambient needs Linux on x86-64 or 64-bit ARM with a dynamically linked glibc, \
             so nodes see the real clock and real random numbers"
        );
    });
}

pub(crate) fn leave() {}
