//! Compiles the code that uses each released item, and runs the released scripts.
//! `add.sh` appends a module for each release.
#![allow(warnings, clippy::all, reason = "generated code is never called, and may use what is deprecated")]

#[rustfmt::skip]
#[path = "../../../../tests/released/944dcee0/hosts_inference.rs"]
mod inference_944dcee0;
#[rustfmt::skip]
#[path = "../../../../tests/released/944dcee0/hosts_api.rs"]
mod api_944dcee0;
#[rustfmt::skip]
#[path = "../../../../tests/released/752e6404/hosts_inference.rs"]
mod inference_752e6404;
#[cfg(can_simulate)]
#[rustfmt::skip]
#[path = "../../../../tests/released/752e6404/hosts_scripts.rs"]
mod scripts_752e6404;
#[rustfmt::skip]
#[path = "../../../../tests/released/752e6404/hosts_api.rs"]
mod api_752e6404;
