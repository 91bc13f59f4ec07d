//! Former names of methods in `run`. Each forwards to the current name.

use std::path::PathBuf;

use crate::run::report::{ColourMode, Report, ReportSummary};
use crate::run::sweep::columns::Column;
use crate::run::sweep::compare::{Change, Comparison};
use crate::run::sweep::findings::Findings;
use crate::run::sweep::folder::{Folder, FolderError};
use crate::run::sweep::manifest::Manifest;
use crate::run::sweep::survey::Row;
use crate::run::sweep::table::Cell;
use crate::run::sweep::vary::Point;
use crate::scenario::document::ScenarioError;
use crate::workload::Verdict;

impl Report<'_> {
    #[doc(hidden)]
    pub fn unmet(&self) -> &[String] {
        self.unmet_expectations()
    }

    #[doc(hidden)]
    pub fn text_in_short(&self, paint: ColourMode) -> String {
        self.short_text(paint)
    }

    #[doc(hidden)]
    pub fn told(&self) -> ReportSummary {
        self.to_summary()
    }
}

impl ReportSummary {
    #[doc(hidden)]
    pub fn word(&self) -> Verdict {
        self.displayed_verdict()
    }
}

impl Column {
    #[doc(hidden)]
    pub fn head(&self) -> String {
        self.heading()
    }

    #[doc(hidden)]
    pub fn told(&self, value: f64) -> String {
        self.format_value(value)
    }
}

impl Comparison {
    #[doc(hidden)]
    pub fn is_beyond_chance(&self, change: &Change) -> bool {
        self.is_significant(change)
    }

    #[doc(hidden)]
    pub fn least_pairs(&self) -> u32 {
        self.min_pairs()
    }
}

impl Findings<'_> {
    #[doc(hidden)]
    pub fn head(&self) -> String {
        self.header_text()
    }

    #[doc(hidden)]
    pub fn is_good(&self, row: &Row) -> bool {
        self.meets_requirements(row)
    }
}

impl Folder {
    #[doc(hidden)]
    pub fn begin_again(&mut self, current: &Manifest) -> Result<PathBuf, FolderError> {
        self.restart(current)
    }
}

impl Manifest {
    #[doc(hidden)]
    pub fn read(name: &str, text: &str) -> Result<Manifest, ScenarioError> {
        Self::parse(name, text)
    }

    #[doc(hidden)]
    pub fn is_of_this_engine(&self) -> bool {
        self.has_current_engine()
    }

    #[doc(hidden)]
    pub fn differences_of_the_whole(&self, current: &Manifest) -> Vec<String> {
        self.differences_ignoring_shards(current)
    }
}

impl Cell {
    #[doc(hidden)]
    pub fn word(text: String) -> Cell {
        Self::left_aligned(text)
    }
}

impl Point {
    #[doc(hidden)]
    pub fn given(&self) -> Point {
        self.environment()
    }
}
