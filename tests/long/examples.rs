//! What users copy and install: the examples, the templates of new crates, and the packages.

mod languages;
mod libraries;
pub(crate) mod new_crates;
mod packages;
mod servers;
