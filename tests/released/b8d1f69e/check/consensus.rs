//! The crate of `new --crate --example consensus`.

extern crate self as my_node;

pub use library::*;

#[rustfmt::skip]
#[path = "../programs/template/consensus/src/lib.rs"]
mod library;
#[rustfmt::skip]
#[path = "../programs/template/consensus/tests/node.rs"]
mod tests;
