//! The parts of the benchmark. All rows of a part get the same command and the same time.

use super::row::Row;
use super::{libraries, servers};

/// Rows that are installed together, and that share a section of the page.
pub(super) struct Suite {
    /// The argument of install.sh, and the name of the section.
    pub(super) name: &'static str,
    /// Options of `hunt`.
    pub(super) options: &'static str,
    /// The limit of each hunt.
    pub(super) cpu_seconds: f64,
    first_number: usize,
    rows: &'static [Row],
}

impl Suite {
    /// Returns the rows with their numbers on the page.
    pub(super) fn numbered_rows(&self) -> impl Iterator<Item = (usize, &'static Row)> {
        (self.first_number..).zip(self.rows)
    }
}

pub(super) static SUITES: [Suite; 2] = [
    Suite { name: "servers", options: "", cpu_seconds: 300.0, first_number: 1, rows: &servers::ROWS },
    Suite {
        name: "libraries",
        options: "--nemesis all",
        cpu_seconds: 45.0,
        first_number: servers::ROWS.len() + 1,
        rows: &libraries::ROWS,
    },
];
