//! Compiles the code that uses each released item. `add.sh` appends a module for each release.
#![allow(warnings, clippy::all, reason = "generated code is never called, and may use what is deprecated")]

#[rustfmt::skip]
#[path = "../../../../tests/released/944dcee0/hosts_inference.rs"]
mod inference_944dcee0;
#[rustfmt::skip]
#[path = "../../../../tests/released/944dcee0/hosts_api.rs"]
mod api_944dcee0;
