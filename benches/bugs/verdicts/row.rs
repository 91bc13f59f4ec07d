//! What a row of the table can say.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{link, queue, set, store};

/// The budgets of a row, in cases. A search ends at its first failure, so that of a broken system is larger.
const CASES_OF_CORRECT: u32 = 3;
const CASES_OF_BROKEN: u32 = 30;

#[derive(Clone, Copy, Debug)]
pub enum System {
    Store(store::Behaviour),
    Set(set::Behaviour),
    Queue(queue::Behaviour),
    Link(link::Behaviour),
}

macro_rules! convert_to_system {
    ($($module:ident => $variant:ident),*) => {$(
        impl From<$module::Behaviour> for System {
            fn from(behaviour: $module::Behaviour) -> System {
                System::$variant(behaviour)
            }
        }
    )*};
}
convert_to_system!(store => Store, set => Set, queue => Queue, link => Link);

/// A way to test a system.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Way {
    /// A `Test` with clients as code.
    Steps,
    /// A `Test` with `sim.workload()`.
    Workload,
    Storms,
    Hunt,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Verdict {
    Pass,
    Fail,
    Unknown,
}

/// The one further line of a test. For a correct system, it is the cure of a false alarm.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Line {
    LongerTimeout,
    AtPrimary,
    Retries,
    WarmupSeconds(u64),
    RecoversWithinSeconds(u64),
    MaxClockDrift,
    Tolerates(u32),
    WithoutCrashes,
    Wipes,
    OnlyPauses,
    StepsTakeSeconds(u64),
}

impl Line {
    /// Returns the words by which a report names this cure, or `None` if it is none in this way.
    pub fn as_cure(self, way: Way) -> Option<&'static str> {
        let (call, key) = match self {
            Line::LongerTimeout => ("with_timeout", Some("`timeout`")),
            Line::AtPrimary => ("client.at", None),
            Line::Retries => ("retry", None),
            Line::WarmupSeconds(_) => ("sim.warmup", Some("`warmup`")),
            Line::RecoversWithinSeconds(_) => (".recovers_within", Some("`settle`")),
            Line::MaxClockDrift => (".max_clock_drift", Some("`nemesis`")),
            Line::WithoutCrashes => (".without_faults", Some("`nemesis`")),
            Line::Tolerates(_) | Line::Wipes | Line::OnlyPauses | Line::StepsTakeSeconds(_) => return None,
        };
        match (way, self) {
            (Way::Workload, Line::LongerTimeout | Line::AtPrimary | Line::Retries) => key,
            (Way::Steps | Way::Workload, _) => Some(call),
            (Way::Storms | Way::Hunt, _) => key,
        }
    }
}

/// What takes the place of `.eventually` in the steps of a set.
#[derive(Clone, Copy, Debug)]
pub enum Check {
    Converges,
    ConvergesByKey,
    /// By key, where each node lists only two thirds of the keys.
    ConvergesByShard,
}

#[derive(Clone, Copy)]
pub struct Row {
    pub system: System,
    /// The right verdicts.
    pub verdicts: &'static [Verdict],
    pub ways: &'static [Way],
    pub node_count: usize,
    pub case_count: u32,
    pub line: Option<Line>,
    pub check: Option<Check>,
    /// A system that must pass in the folder in which a `Test` has saved the failure of this one.
    pub fix: Option<System>,
}

pub fn correct(system: impl Into<System>) -> Row {
    let system = system.into();
    let (node_count, ways): (_, &[_]) = match system {
        System::Store(_) | System::Set(_) => (3, &[Way::Steps, Way::Workload, Way::Storms, Way::Hunt]),
        System::Queue(_) => (1, &[Way::Steps]),
        System::Link(_) => (2, &[Way::Workload, Way::Storms, Way::Hunt]),
    };
    Row {
        system,
        verdicts: &[Verdict::Pass],
        ways,
        node_count,
        case_count: CASES_OF_CORRECT,
        line: None,
        check: None,
        fix: None,
    }
}

pub fn broken(system: impl Into<System>) -> Row {
    Row { verdicts: &[Verdict::Fail], case_count: CASES_OF_BROKEN, ..correct(system) }
}

/// Returns the row of a system in which one type of request never succeeds.
pub fn never_works(system: impl Into<System>) -> Row {
    Row { verdicts: &[Verdict::Fail, Verdict::Unknown], ..correct(system) }
}

impl Row {
    pub fn nodes(self, node_count: usize) -> Row {
        Row { node_count, ..self }
    }

    pub fn cases(self, case_count: u32) -> Row {
        Row { case_count, ..self }
    }

    pub fn only(self, ways: &'static [Way]) -> Row {
        Row { ways, ..self }
    }

    pub fn with(self, line: Line) -> Row {
        Row { line: Some(line), ..self }
    }

    pub fn checked_by(self, check: Check) -> Row {
        Row { check: Some(check), ..self.only(&[Way::Steps]) }
    }

    pub fn fixed_by(self, system: impl Into<System>) -> Row {
        Row { fix: Some(system.into()), ..self }
    }

    pub fn is_correct(&self) -> bool {
        self.verdicts == [Verdict::Pass]
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.is_correct() { "correct" } else { "broken" };
        write!(f, "{kind} {:?} x{}", self.system, self.node_count)?;
        if let Some(line) = self.line {
            write!(f, " {line:?}")?;
        }
        self.check.map_or(Ok(()), |check| write!(f, " {check:?}"))
    }
}
