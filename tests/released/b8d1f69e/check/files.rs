//! The crate of `new --crate --example files`. Its library imports `crate::log`.

extern crate self as my_node;

pub use library::*;

#[rustfmt::skip]
#[path = "../programs/template/files/src/lib.rs"]
mod library;
#[rustfmt::skip]
#[path = "../programs/template/files/tests/node.rs"]
mod tests;
#[rustfmt::skip]
#[path = "../programs/template/files/src/log.rs"]
mod log;
