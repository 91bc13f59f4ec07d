//! Tasks of the maintainers: the generators of the pages with measurements and the fuzzer.

use std::path::Path;

pub mod defects;
pub mod fuzz;
#[path = "../../tests/suites/liars/mod.rs"]
#[expect(dead_code, unused_imports, clippy::unwrap_used, reason = "its tests are run elsewhere")]
mod liars;
pub mod pages;
pub mod search;

/// Returns the root folder of the repository.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is a folder of the repository")
}
