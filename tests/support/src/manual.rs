//! Reads the pages of the manual, and runs their commands.

mod blocks;
mod session;

pub use blocks::{Block, Comparison, Kind, list_pages, parse_blocks, read};
pub use session::Session;

/// Returns the pages whose code blocks must be tested.
pub fn manual_pages() -> Vec<String> {
    [list_pages("docs"), vec!["README.md".to_owned()]].concat()
}
