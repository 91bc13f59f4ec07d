//! The pages of the manual whose Rust is compiled and run.

#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/rust-tests.md")]
struct RustTests;

#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/node-tests.md")]
struct NodeTests;

#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/crdts.md")]
struct Crdts;

#[cfg(doctest)]
#[doc = include_str!("../../docs/reference/workloads.md")]
struct Workloads;
