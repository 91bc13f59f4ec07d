//! Where a stopped search was, so that another one can go on there with the smallest scenario, and tries no
//! candidate again.

use std::fmt;
use std::str::FromStr;

use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;

use super::naming::NamingPosition;
use super::plan::plan_for;
use super::sites::Setting;
use super::{ShrinkPass, Shrinker, Size};

/// The state of a search without its scenario. Its text is a few numbers with dots between them.
///
/// Any position is valid for any scenario. One from another search may skip candidates that it never tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchPosition(pub(super) Stage);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Round(RoundPosition),
    /// The [`Shrinker`] is at its fixed point, and the search names single messages.
    Naming(NamingPosition),
}

/// The state of a [`Shrinker`] without its scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RoundPosition {
    /// The index of the step in the plan. The settings are counted after its last step.
    pass: usize,
    /// For a list, the length and the start of the range.
    /// For a setting, the number of candidates that are left, and 0.
    place: [usize; 2],
    has_progressed: bool,
    polished: Option<Size>,
}

fn list_settings(scenario: &Scenario) -> impl Iterator<Item = Setting> {
    std::iter::successors(Some(Setting::FIRST), |setting| setting.next(scenario))
}

impl Shrinker {
    /// Returns where the search is, or `None` at the fixed point.
    ///
    /// `pass` counts the steps of the plan, and then the settings. `place` has the length and the start of a
    /// list's range, or the number of a setting's undecided candidates. Unused numbers are 0.
    pub(super) fn position(&self) -> Option<RoundPosition> {
        let (pass, place) = match &self.pass {
            ShrinkPass::Cut(index, _) => (*index, [0, 0]),
            ShrinkPass::List { index, chunk_len, start, .. } => (*index, [*chunk_len, *start]),
            ShrinkPass::Setting { setting, candidates } => {
                // If the setting belongs to an entry that has been removed, resume at the first setting.
                let index = list_settings(&self.smallest).position(|other| other == *setting).unwrap_or(0);
                // The proposed candidate is still undecided, unless it does not belong to this pass.
                let left_count = if self.is_trimming { candidates.len() } else { candidates.len() + 1 };
                (plan_for(&self.smallest, self.scope).len() + index, [left_count, 0])
            }
            ShrinkPass::Done => return None,
        };
        Some(RoundPosition { pass, place, has_progressed: self.has_progressed, polished: self.polished })
    }

    /// Moves a new search to the position at which an earlier one stopped, and proposes a candidate there.
    pub(super) fn move_to(&mut self, position: SearchPosition) {
        let Stage::Round(position) = position.0 else {
            self.pass = ShrinkPass::Done;
            self.candidate = None;
            return;
        };

        let RoundPosition { pass, place: [length, start], has_progressed, polished } = position;
        self.has_progressed = has_progressed;
        self.polished = polished;

        // Passes beyond the plan are settings. For a setting, `length` is the number of untried candidates,
        // which are the last ones. For a list, it is the length of the range.
        let setting_index = pass.checked_sub(plan_for(&self.smallest, self.scope).len());
        if let Some(setting) = setting_index.and_then(|index| list_settings(&self.smallest).nth(index)) {
            let mut candidates = setting.candidates(&self.smallest);
            candidates.drain(..candidates.len().saturating_sub(length));
            self.pass = ShrinkPass::Setting { setting, candidates: candidates.into_iter() };
        } else {
            self.pass = match self.pass_from(pass) {
                ShrinkPass::List { index, pass, .. } => {
                    ShrinkPass::List { index, pass, chunk_len: length.max(1), start }
                }
                other => other,
            };
        }

        self.propose_after_change();
    }
}

impl fmt::Display for SearchPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Stage::Round(position) => position.fmt(f),
            Stage::Naming(NamingPosition { attempt, answer_count, answers }) => {
                write!(f, "{attempt}.{answer_count}.{answers}")
            }
        }
    }
}

impl fmt::Display for RoundPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [length, start] = self.place;
        write!(f, "{}.{length}.{start}.{}", self.pass, u8::from(self.has_progressed))?;
        if let Some(size) = self.polished {
            write!(f, ".{}.{}", size.entries, size.storm_end.as_nanos() / 1_000_000)?;
        }
        Ok(())
    }
}

impl FromStr for SearchPosition {
    type Err = &'static str;

    /// Parses `pass.length.start.progress`, which may be followed by `.entries.millis` for `polished`.
    /// Three numbers are the fields of a `NamingPosition`.
    fn from_str(text: &str) -> Result<SearchPosition, Self::Err> {
        const ADVICE: &str = "copy the position from the row `continue` of a search that has stopped";
        if let [attempt, answer_count, answers] = text.split('.').collect::<Vec<_>>()[..] {
            return Ok(SearchPosition(Stage::Naming(NamingPosition {
                attempt: attempt.parse().map_err(|_| ADVICE)?,
                answer_count: answer_count.parse().map_err(|_| ADVICE)?,
                answers: answers.parse().map_err(|_| ADVICE)?,
            })));
        }

        let numbers: Vec<u32> =
            text.split('.').map(str::parse).collect::<Result<_, _>>().map_err(|_| ADVICE)?;
        let (&[pass, length, start, progress], rest) = numbers.split_first_chunk().ok_or(ADVICE)?;
        let polished = match *rest {
            [] => None,
            [entries, millis] => Some(Size {
                entries: entries as usize,
                storm_end: Time::from_nanos(u64::from(millis) * 1_000_000),
            }),
            _ => return Err(ADVICE),
        };

        let place = [length as usize, start as usize];
        let position = RoundPosition { pass: pass as usize, place, has_progressed: progress > 0, polished };
        Ok(SearchPosition(Stage::Round(position)))
    }
}
