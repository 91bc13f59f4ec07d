//! Reads the pages of the manual, and runs their commands.

mod blocks;
mod session;

pub use blocks::{Block, Comparison, Kind, list_pages, parse_blocks, read};
pub use session::Session;

/// The recipes that stand beside their examples. They are tested like the pages of the manual.
pub const RECIPES: [&str; 7] = [
    "examples/contrib/README.md",
    "examples/fanout-exercises.md",
    "examples/glomers/README.md",
    "examples/gossipsub.md",
    "examples/membership.md",
    "examples/networks.md",
    "examples/systems/notes/README.md",
];

/// Returns the pages whose code blocks must be tested.
pub fn manual_pages() -> Vec<String> {
    let mut pages = list_pages("docs");
    pages.push("README.md".to_owned());
    pages.extend(RECIPES.map(str::to_owned));
    pages
}
