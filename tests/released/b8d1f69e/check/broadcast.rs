//! The crate of `new --crate` with its program, and the README's test of a node.

extern crate self as my_node;

pub use library::*;

#[rustfmt::skip]
#[path = "../programs/template/src/lib.rs"]
mod library;
#[rustfmt::skip]
#[path = "../programs/template/tests/node.rs"]
mod tests;
#[rustfmt::skip]
#[path = "../programs/template/src/main.rs"]
mod program;
#[rustfmt::skip]
#[path = "../programs/readme_node.rs"]
mod readme;
