//! What a command gives to a [hunt](super::hunt). The calibration and the plan read it, too.

use std::ops::Range;
use std::path::Path;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_programs::report::node_logs::LogSettings;

use super::known::Sorter;
use super::runner::Batch;
use super::settings::Settings;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::results::hunt_result::HuntResult;
use crate::results::tally::Cause;
use crate::subject::Subject;

mod time_limits;

pub(super) use time_limits::ShrinkingEnds;
pub(crate) use time_limits::TimeLimits;

/// Everything that a hunt needs.
pub(crate) struct Hunt<'a> {
    pub(crate) subject: Subject,
    /// The protocols with which the shrinker checks that a scenario can be passed.
    pub(crate) built_in: &'a Protocols,
    pub(crate) settings: Settings,
    /// The kinds of faults and the strategies that the user has named. The settings also have the defaults.
    pub(crate) named_kinds: Vec<NemesisKind>,
    /// Returns the checked scenario of some settings, with the keys that the user replaces.
    pub(crate) load: &'a (dyn Fn(&Settings) -> Result<Scenario, Failure> + Sync),
    /// The seeds. Their time and their deadlines come from `time_limits`.
    pub(crate) batch: Batch<'a>,
    pub(crate) time_limits: TimeLimits,
    /// Where the first run of the calibration is logged.
    pub(crate) logs: LogSettings,
    /// The folder in which the result is stored.
    pub(crate) folder: Option<&'a Path>,
    /// Returns the command that hunts these seeds again.
    pub(crate) format_repeat: &'a (dyn Fn(&Range<u64>) -> String + Sync),
    /// Tells the user about a failure when it is first found, with its seed and its file.
    pub(crate) announce: &'a (dyn Fn(&Cause, u64, Option<&Path>) + Sync),
    /// Reports a result and ends the process. It is called if programs keep running after a signal.
    pub(crate) abandon: &'a (dyn Fn(&HuntResult) + Sync),
    pub(crate) interrupt: &'a Interrupt,
}

impl Hunt<'_> {
    pub(super) fn to_sorter(&self) -> Sorter {
        Sorter::new(self.subject, &self.settings)
    }
}
