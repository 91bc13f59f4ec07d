//! The crate of `new --crate --example tokio`.

extern crate self as my_node;

pub use library::*;

#[rustfmt::skip]
#[path = "../../programs/template/tokio/src/lib.rs"]
mod library;
#[rustfmt::skip]
#[path = "../../programs/template/tokio/tests/node.rs"]
mod tests;
