//! Reads the pages of the manual, and runs their commands.

mod blocks;
mod session;

pub use blocks::{Block, Comparison, Kind, list_pages, parse_blocks, read};
pub use session::Session;
