//! Compiles the code that uses each released item. `add.sh` appends a module for each release.
#![allow(warnings, clippy::all, reason = "generated code is never called, and may use what is deprecated")]

#[rustfmt::skip]
#[path = "../../../tests/released/421ee4ee/tokio_inference.rs"]
mod inference_421ee4ee;
#[rustfmt::skip]
#[path = "../../../tests/released/421ee4ee/tokio_api.rs"]
mod api_421ee4ee;
#[rustfmt::skip]
#[path = "../../../tests/released/944dcee0/tokio_inference.rs"]
mod inference_944dcee0;
#[rustfmt::skip]
#[path = "../../../tests/released/944dcee0/tokio_api.rs"]
mod api_944dcee0;
#[rustfmt::skip]
#[path = "../../../tests/released/752e6404/tokio_api.rs"]
mod api_752e6404;
