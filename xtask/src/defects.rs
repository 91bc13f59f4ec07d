//! The blind benchmark of published failures of real servers: installs the servers, measures each cell, and
//! writes its page.
//!
//! A cell takes minutes, so its result is kept in `target/servers/results`, and only the missing ones are
//! measured.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::ValueEnum;

use crate::pages::section;
use crate::root;

mod libraries;
mod measurement;
pub(crate) mod process_tree;
mod row;
mod servers;
mod suite;
mod table;

use measurement::Cell;
use suite::{SUITES, Suite};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn Error>>;

const PAGE: &str = "xtask/results/defects.md";

/// A measurement that is made for each row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Column {
    /// `hunt`, on the version or setting that fails, until it saves a run that the control passes.
    Hunt,
    /// `hunt`, on the fixed version or the safe setting.
    /// It is measured only on request, and its result is only printed.
    Control,
}

/// Measures the missing cells of these rows and columns; an empty list means all that the page shows.
/// Then writes each section of the page that lacks no cell.
///
/// # Errors
/// If a server cannot be installed, or a command ends without a report.
pub fn run(numbers: &[usize], columns: &[Column], program: Option<PathBuf>) -> Result<()> {
    let last = SUITES.iter().flat_map(Suite::numbered_rows).count();
    if let Some(number) = numbers.iter().find(|number| !(1..=last).contains(number)) {
        return Err(format!("there is no row {number}; the rows are 1 to {last}").into());
    }

    let servers = root().join("target/servers");
    std::fs::create_dir_all(&servers)?;
    let program = program.map_or_else(build_program, |path| Ok(path.canonicalize()?))?;
    let columns = if columns.is_empty() { &[Column::Hunt] } else { columns };

    for suite in &SUITES {
        let rows: Vec<_> = suite
            .numbered_rows()
            .filter(|(number, _)| numbers.is_empty() || numbers.contains(number))
            .collect();
        if rows.is_empty() {
            continue;
        }

        succeed(Command::new(root().join("xtask/src/defects/install.sh")).arg(&servers).arg(suite.name))?;
        for &column in columns {
            for &(number, row) in &rows {
                let cell = Cell::new(&servers, number, column);
                if cell.read().is_none() {
                    cell.measure(&program, suite, row)?;
                }
            }
        }

        write_section(&servers, suite)?;
    }
    Ok(())
}

fn build_program() -> Result<PathBuf> {
    succeed(Command::new("cargo").args(["build", "--release", "--bin", "rumormill"]).current_dir(root()))?;
    Ok(root().join("target/release/rumormill"))
}

fn write_section(servers: &Path, suite: &Suite) -> Result<()> {
    let read = |number| Cell::new(servers, number, Column::Hunt).read();
    let tables = table::format(suite, read);
    if tables.contains(table::NOT_MEASURED) {
        println!("{tables}\nThis section of {PAGE} stays as it is until all its cells are measured");
        return Ok(());
    }
    let page = std::fs::read_to_string(root().join(PAGE))?;
    let command = format!("cargo xtask defects # {}", suite.name);
    Ok(std::fs::write(root().join(PAGE), section::replace_output_of(&page, &command, &tables))?)
}

pub(crate) fn succeed(command: &mut Command) -> Result<()> {
    let status = command.status()?;
    if status.success() { Ok(()) } else { Err(format!("{command:?} ended with {status}").into()) }
}
