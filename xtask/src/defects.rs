//! The blind benchmark of published failures of real servers: installs the servers, measures each cell, and writes its page.
//!
//! A cell takes minutes, so its result is kept in `target/servers/results`, and only the missing ones are measured.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::ValueEnum;

use crate::pages::section;
use crate::root;

mod measurement;
mod process_tree;
mod rows;
mod table;

use measurement::Cell;
use rows::ROWS;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const PAGE: &str = "docs/measurements/defects.md";

/// A search that is made for each row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Column {
    /// `hunt`, on the version or setting that fails.
    Hunt,
    /// `hunt`, on the fixed version or the safe setting.
    Control,
    /// `test --nemesis swarm`, on the version or setting that fails.
    Swarm,
}

/// Measures the missing cells of these rows and columns; an empty list means all. Then writes the page, if none is missing.
///
/// # Errors
/// If a server cannot be installed, or a command ends without a report.
pub fn run(numbers: &[usize], columns: &[Column], program: Option<PathBuf>) -> Result<()> {
    if let Some(number) = numbers.iter().find(|number| !(1..=ROWS.len()).contains(number)) {
        return Err(format!("there is no row {number}; the rows are 1 to {}", ROWS.len()).into());
    }
    let servers = root().join("target/servers");
    std::fs::create_dir_all(&servers)?;
    succeed(Command::new(root().join("xtask/src/defects/install.sh")).arg(&servers))?;
    let program = program.map_or_else(build_program, |path| Ok(path.canonicalize()?))?;
    let numbers = if numbers.is_empty() { (1..=ROWS.len()).collect() } else { numbers.to_vec() };
    for &column in if columns.is_empty() { Column::value_variants() } else { columns } {
        for cell in numbers.iter().map(|&number| Cell::new(&servers, number, column)) {
            if cell.read().is_none() {
                cell.measure(&program)?;
            }
        }
    }
    write_page(&servers)
}

fn build_program() -> Result<PathBuf> {
    succeed(Command::new("cargo").args(["build", "--release", "--bin", "rumormill"]).current_dir(root()))?;
    Ok(root().join("target/release/rumormill"))
}

fn write_page(servers: &Path) -> Result<()> {
    let read = |number, column| Cell::new(servers, number, column).read();
    let tables = table::format(read);
    if tables.contains(table::NOT_MEASURED) {
        println!("{tables}\n{PAGE} stays as it is until all cells are measured");
        return Ok(());
    }
    let page = std::fs::read_to_string(root().join(PAGE))?;
    Ok(std::fs::write(root().join(PAGE), section::replace_output_of(&page, "cargo xtask defects", &tables))?)
}

fn succeed(command: &mut Command) -> Result<()> {
    let status = command.status()?;
    if status.success() { Ok(()) } else { Err(format!("{command:?} ended with {status}").into()) }
}
