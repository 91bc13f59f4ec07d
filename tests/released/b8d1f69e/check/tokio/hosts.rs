//! The crate of `new --crate --example hosts`, whose test is that of the README.

extern crate self as my_service;

pub use library::*;

#[rustfmt::skip]
#[path = "../../programs/template/hosts/src/lib.rs"]
mod library;
#[rustfmt::skip]
#[path = "../../programs/template/hosts/tests/faults.rs"]
mod tests;
