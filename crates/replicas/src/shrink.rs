//! Shrinks a failing run of replicas: fewer steps, fewer replicas, and simpler edits.
//!
//! A candidate is run, and is then replaced by the steps that it has really made up to its failure. It is
//! taken if those are smaller than the smallest run so far, so shrinking ends whatever the candidates are.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value as Json;

use super::failure::{BrokenRule, FailedSteps};
use super::runner::Runner;
use super::step::{Action, FIRST_NEW_ID, ReplicaNumber, ReplicaStep, list_replicas};
use super::subject::Subject;
use super::world::{RoundLimit, ViewTexts};

/// Number of repetitions that tell whether a run always fails. If not, each candidate gets as many.
pub(super) const REPETITIONS: usize = 8;

/// Maximum number of steps for which edits are simplified. That takes dozens of runs for each edit.
const MAX_READABLE_LENGTH: usize = 100;

/// Maximum number of steps for which all their pairs and moves are tried.
const MAX_SMALL_LENGTH: usize = 24;

/// Maximum number of simpler values that are tried for each part of an edit.
const MAX_SIMPLER_VALUES: usize = 3;

/// The same for whole edits, if their parts must not change.
const MAX_SIMPLER_EDITS: usize = 16;

/// The times by which a clock is ahead in a shrunk run, if one of them is enough.
const SIMPLE_SKEW_MILLIS: [u64; 7] = [1, 2, 10, 100, 1_000, 60_000, 3_600_000];

/// A failure after shrinking.
pub(super) struct ShrunkSteps {
    pub(super) failure: FailedSteps,
    pub(super) is_cut_short: bool,
    /// Whether a repetition has passed, because the user's code is not deterministic.
    pub(super) is_flaky: bool,
}

/// Shrinks a failure while `keep_going`, to a run that breaks the same rule and that no `known` failure may
/// explain.
pub(super) fn shrink(
    runner: &mut Runner<'_>,
    failure: FailedSteps,
    known: &[FailedSteps],
    keep_going: &dyn Fn() -> bool,
) -> ShrunkSteps {
    // Each failing run of an endless sync has hundreds of rounds, so it is shrunk with a tight limit on them.
    // The result counts only if it fails with the usual limit, too.
    if matches!(failure.rule, BrokenRule::SyncEnds { .. }) {
        runner.round_limit = RoundLimit::TIGHT;
        let shrunk = shrink_fully(runner, failure.clone(), known, keep_going);
        runner.round_limit = RoundLimit::GENEROUS;
        if let Err(confirmed) = runner.replay(&shrunk.failure.to_steps(), failure.ending, ViewTexts::Omitted)
            && confirmed.rule.is_like(&failure.rule)
        {
            return ShrunkSteps { failure: *confirmed, ..shrunk };
        }
    }
    shrink_fully(runner, failure, known, keep_going)
}

/// Shrinks a failure. If the result then passes in a repetition, it shrinks again with several attempts for
/// each candidate.
fn shrink_fully(
    runner: &Runner<'_>,
    failure: FailedSteps,
    known: &[FailedSteps],
    keep_going: &dyn Fn() -> bool,
) -> ShrunkSteps {
    let mut shrinker = StepShrinker {
        runner,
        known,
        keep_going,
        simple_values: SimpleValues::learn(runner.subject),
        steps: failure.to_steps(),
        smallest: failure,
        attempt_count: 1,
        is_cut_short: false,
    };
    shrinker.shrink();

    let is_flaky =
        !shrinker.is_cut_short && (0..REPETITIONS).any(|_| shrinker.run(&shrinker.steps).is_none());
    if is_flaky {
        shrinker.attempt_count = REPETITIONS;
        shrinker.shrink();
    }
    ShrunkSteps { failure: shrinker.smallest, is_cut_short: shrinker.is_cut_short, is_flaky }
}

/// The measure by which runs are compared. Earlier fields matter more.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Size {
    edit_count: usize,
    change_count: usize,
    replica_count: usize,
    read_count: usize,
    round_count: usize,
    edits: Vec<ValueSize>,
    sum_of_ids: usize,
    skews: Vec<u64>,
}

impl Size {
    fn of(steps: &[ReplicaStep]) -> Size {
        let mut size = Size { replica_count: list_replicas(steps).len(), ..Size::default() };
        for step in steps {
            size.change_count += usize::from(!step.is_read());
            size.sum_of_ids += step.list_replicas().map(ReplicaNumber::index).sum::<usize>();
            match &step.does {
                Action::Edit { value, .. } => size.edits.push(ValueSize::of(value)),
                Action::Read => size.read_count += 1,
                Action::Round(_) => size.round_count += 1,
                Action::Skew { millis } => size.skews.push(*millis),
                Action::Reload { id, .. } | Action::Restart { id } => size.sum_of_ids += usize::from(*id),
                Action::Receive(_)
                | Action::Sync(_)
                | Action::Join
                | Action::Emit(_)
                | Action::Mark(_)
                | Action::Recall(_) => {}
            }
        }
        Size { edit_count: size.edits.len(), ..size }
    }
}

/// Orders values by the length of their JSON, and then alphabetically.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ValueSize(usize, String);

impl ValueSize {
    fn of(value: &Json) -> ValueSize {
        let text = value.to_string();
        ValueSize(text.len(), text)
    }
}

/// The simplest values that each part of an edit has in a sample, by the JSON pointer of that part.
/// Values that the generator never draws might break the assumptions of the user's code. So edits from the
/// user's own generator, whose parts may depend on each other, have only one part.
struct SimpleValues(BTreeMap<String, BTreeMap<ValueSize, Json>>);

impl SimpleValues {
    /// Draws a sample of edits with few keys, and keeps the smallest values of each part.
    fn learn(subject: &Subject) -> SimpleValues {
        let mut parts: BTreeMap<String, BTreeMap<ValueSize, Json>> = BTreeMap::new();
        let has_parts = subject.edits.has_independent_parts();
        let max_count = if has_parts { MAX_SIMPLER_VALUES } else { MAX_SIMPLER_EDITS };
        for edit in subject.edits.draw_sample(subject.max_key_count.min(3)) {
            let edit = subject.edits.to_json(&*edit);
            let own_parts = if has_parts { list_parts(&edit) } else { vec![(String::new(), &edit)] };
            for (pointer, part) in own_parts {
                let values = parts.entry(pointer).or_default();
                values.entry(ValueSize::of(part)).or_insert_with(|| part.clone());
                if values.len() > max_count {
                    values.pop_last();
                }
            }
        }
        SimpleValues(parts)
    }

    fn list_simpler(&self, pointer: &str, value: &Json) -> Vec<Json> {
        let Some(values) = self.0.get(pointer) else { return Vec::new() };
        values.range(..ValueSize::of(value)).map(|(_, simpler)| simpler.clone()).collect()
    }
}

/// Returns a value and all values within it, with their JSON pointers.
fn list_parts(value: &Json) -> Vec<(String, &Json)> {
    let mut parts = vec![(String::new(), value)];
    let mut index = 0;
    while let Some((pointer, part)) = parts.get(index).cloned() {
        for (position, element) in part.as_array().into_iter().flatten().enumerate() {
            parts.push((format!("{pointer}/{position}"), element));
        }
        for (name, field) in part.as_object().into_iter().flatten() {
            parts.push((format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")), field));
        }
        index += 1;
    }
    parts
}

fn rename_replicas(
    steps: &[ReplicaStep],
    rename: &dyn Fn(ReplicaNumber) -> ReplicaNumber,
) -> Vec<ReplicaStep> {
    let mut steps = steps.to_vec();
    for step in &mut steps {
        step.at = rename(step.at);
        if let Action::Sync(peer) | Action::Round(peer) = &mut step.does {
            peer.with = rename(peer.with);
        }
    }
    steps
}

/// Returns the steps with the lowest ids in their reloads and restarts, in the same order of size.
fn renumber_reloads(steps: &[ReplicaStep]) -> Vec<ReplicaStep> {
    let mut steps = steps.to_vec();
    let mut ids = Vec::new();
    for step in &mut steps {
        if let Action::Reload { id, .. } | Action::Restart { id } = &mut step.does {
            ids.push(id);
        }
    }

    ids.sort();
    for (id, lowest) in ids.into_iter().zip(FIRST_NEW_ID..=u8::MAX) {
        *id = lowest;
    }
    steps
}

struct StepShrinker<'a> {
    runner: &'a Runner<'a>,
    known: &'a [FailedSteps],
    keep_going: &'a dyn Fn() -> bool,
    simple_values: SimpleValues,
    smallest: FailedSteps,
    /// The steps of `smallest`.
    steps: Vec<ReplicaStep>,
    attempt_count: usize,
    is_cut_short: bool,
}

impl StepShrinker<'_> {
    /// Repeats all passes until none of them finds a smaller run.
    /// The costly ones run only for short runs, and only once the cheaper ones have changed nothing.
    fn shrink(&mut self) {
        loop {
            let before = self.steps.clone();
            self.remove_kinds_of_steps();
            self.remove_ranges();
            self.remove_replicas();
            if self.steps == before {
                self.simplify_ids();
                self.reduce_skews();
            }
            if self.steps == before && self.steps.len() <= MAX_READABLE_LENGTH {
                self.simplify_edits();
            }
            if self.steps == before && self.steps.len() <= MAX_SMALL_LENGTH {
                self.remove_pairs();
                self.move_steps();
            }
            if self.steps == before || self.is_cut_short {
                return;
            }
        }
    }

    /// Returns the failure of some steps, if it is the one that is being shrunk.
    fn run(&self, steps: &[ReplicaStep]) -> Option<Box<FailedSteps>> {
        let failure = self.runner.replay(steps, self.smallest.ending, ViewTexts::Omitted).err()?;
        let is_known = self.known.iter().any(|known| known.may_explain(&failure));
        if failure.rule.is_like(&self.smallest.rule) && !is_known { Some(failure) } else { None }
    }

    /// Takes a candidate if its run fails and is smaller. Returns whether it was taken.
    fn try_candidate(&mut self, candidate: &[ReplicaStep]) -> bool {
        if candidate == self.steps {
            return false;
        }
        self.is_cut_short = self.is_cut_short || !(self.keep_going)();
        if self.is_cut_short {
            return false;
        }

        let Some(failure) = (0..self.attempt_count).find_map(|_| self.run(candidate)) else { return false };
        let steps = failure.to_steps();

        // Counting the edits first saves the cost of `Size` for most long runs.
        let count_edits = |steps: &[ReplicaStep]| steps.iter().filter(|step| step.is_edit()).count();
        let is_smaller =
            count_edits(&steps) < count_edits(&self.steps) || Size::of(&steps) < Size::of(&self.steps);
        if is_smaller {
            self.steps = steps;
            self.smallest = *failure;
        }
        is_smaller
    }

    fn try_without(&mut self, is_removed: &dyn Fn(usize, &ReplicaStep) -> bool) -> bool {
        let kept = self.steps.iter().enumerate().filter(|(index, step)| !is_removed(*index, step));
        self.try_candidate(&kept.map(|(_, step)| step.clone()).collect::<Vec<_>>())
    }

    /// Removes all steps of a kind at once. The end of a run makes up for missing deliveries and reads.
    fn remove_kinds_of_steps(&mut self) {
        self.try_without(&|_, step| step.is_read());
        self.try_without(&|_, step| matches!(step.does, Action::Reload { .. }));
        self.try_without(&|_, step| matches!(step.does, Action::Round(_)));
        self.try_without(&|_, step| step.peer().is_some());
        self.try_without(&|_, step| matches!(step.does, Action::Receive(_)));
    }

    /// Removes ranges of edits, and then ranges of any steps, from halves down to single ones.
    /// Edits come first, because the deliveries of an edit disappear with it.
    fn remove_ranges(&mut self) {
        for is_counted in [ReplicaStep::is_edit, |_: &ReplicaStep| true] {
            let mut length = self.find_positions(is_counted).len().div_ceil(2);
            while length > 0 && !self.is_cut_short {
                self.remove_ranges_of(length, is_counted);
                length /= 2;
            }
        }
    }

    /// Tries to remove each consecutive range of `length` steps, among those for which `is_counted` holds.
    fn remove_ranges_of(&mut self, length: usize, is_counted: fn(&ReplicaStep) -> bool) {
        let mut start = 0;
        while !self.is_cut_short {
            let positions = self.find_positions(is_counted);
            let Some(first) = positions.get(start) else { return };
            let range = *first..=positions[(start + length).min(positions.len()) - 1];
            if !self.try_without(&|index, step| range.contains(&index) && is_counted(step)) {
                start += length;
            }
        }
    }

    fn find_positions(&self, is_counted: fn(&ReplicaStep) -> bool) -> Vec<usize> {
        (0..self.steps.len()).filter(|index| is_counted(&self.steps[*index])).collect()
    }

    /// Removes each replica with its steps, or gives these to another replica.
    fn remove_replicas(&mut self) {
        for gone in ReplicaNumber::all() {
            self.try_without(&|_, step| step.list_replicas().any(|at| at == gone));
            for target in list_replicas(&self.steps) {
                self.try_candidate(&rename_replicas(&self.steps, &|at| if at == gone { target } else { at }));
            }
        }
    }

    /// Removes two steps at once, such as an insertion and its deletion.
    fn remove_pairs(&mut self) {
        let changes = self.find_positions(|step| !step.is_read());
        for (rank, first) in changes.iter().enumerate() {
            for second in &changes[rank + 1..] {
                if self.try_without(&|index, _| index == *first || index == *second) {
                    return;
                }
            }
        }
    }

    /// Gives single steps to other replicas, and lets single rounds finish their sync.
    /// Either may make other steps needless.
    fn move_steps(&mut self) {
        for index in 0..self.steps.len() {
            let step = self.steps[index].clone();
            let mut variants: Vec<ReplicaStep> =
                list_replicas(&self.steps).into_iter().map(|at| ReplicaStep { at, ..step.clone() }).collect();
            variants.extend(step.peer().map(|peer| ReplicaStep { at: step.at, does: Action::Sync(peer) }));

            for variant in variants {
                let mut candidate = self.steps.clone();
                candidate[index] = variant;
                if self.try_candidate(&candidate) {
                    return;
                }
            }
        }
    }

    /// Gives the replicas and the reloads the lowest ids. Their order stays, because it often breaks ties.
    fn simplify_ids(&mut self) {
        let replicas = list_replicas(&self.steps);
        let to_rank = |at| ReplicaNumber::from_index(replicas.range(..at).count());
        self.try_candidate(&rename_replicas(&self.steps, &to_rank));
        self.try_candidate(&renumber_reloads(&self.steps));
    }

    /// Tries the shortest round times for each clock that is ahead.
    fn reduce_skews(&mut self) {
        for index in self.find_positions(|step| matches!(step.does, Action::Skew { .. })) {
            for shorter in SIMPLE_SKEW_MILLIS {
                let mut candidate = self.steps.clone();
                if let Action::Skew { millis } = &mut candidate[index].does
                    && shorter < *millis
                {
                    *millis = shorter;
                    if self.try_candidate(&candidate) {
                        return;
                    }
                }
            }
        }
    }

    fn simplify_edits(&mut self) {
        let mut index = 0;
        while index < self.steps.len() && !self.is_cut_short {
            if !self.simplify_edit(index) {
                index += 1;
            }
        }
    }

    /// Replaces a part of the edit at this index by a simpler value: in all edits that have the same value,
    /// or else in this one alone. Returns whether that has succeeded.
    fn simplify_edit(&mut self, index: usize) -> bool {
        let Action::Edit { value: edit, .. } = self.steps[index].does.clone() else { return false };
        for (pointer, part) in list_parts(&edit) {
            for simpler in self.simple_values.list_simpler(&pointer, part) {
                let mut alone = self.steps.clone();
                replace_part(&mut alone[index], &pointer, &simpler);
                let everywhere = self.replace_everywhere(part, &simpler);
                if self.try_candidate(&everywhere) || (alone != everywhere && self.try_candidate(&alone)) {
                    return true;
                }
            }
        }
        false
    }

    /// Returns the steps with a value replaced in all edits, so that equal keys stay equal.
    fn replace_everywhere(&self, old: &Json, new: &Json) -> Vec<ReplicaStep> {
        let mut steps = self.steps.clone();
        for step in &mut steps {
            let Action::Edit { value: edit, .. } = step.does.clone() else { continue };
            for (pointer, part) in list_parts(&edit) {
                if part == old && self.simple_values.list_simpler(&pointer, part).contains(new) {
                    replace_part(step, &pointer, new);
                }
            }
        }
        steps
    }
}

fn replace_part(step: &mut ReplicaStep, pointer: &str, new: &Json) {
    if let Action::Edit { value, .. } = &mut step.does
        && let Some(part) = Arc::make_mut(value).pointer_mut(pointer)
    {
        new.clone_into(part);
    }
}
