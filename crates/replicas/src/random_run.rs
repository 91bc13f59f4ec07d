//! Draws the steps of a run while it makes them, because a delivery depends on what a replica lacks.
//!
//! Most runs have a style of their own, which leaves out some kinds of steps (swarm testing). A bug often
//! needs a long series of a few kinds, or the absence of a step that repairs it.

use std::collections::BTreeSet;
use std::sync::Arc;

use rumormill_node::rng::Stream;

use super::failure::{BrokenRule, FailedSteps, StepKind};
use super::knowledge::{Author, EditId, Version};
use super::runner::{RunResult, Runner};
use super::step::{Action, Ending, FIRST_NEW_ID, Label, Peer, ReplicaNumber, ReplicaStep};
use super::subject::{Direction, Subject};
use super::world::{Stop, ViewTexts, World};

/// The numbers of steps in the runs of every case. Short runs are cheap, and their failures easy to shrink.
const USUAL_LENGTHS: [u32; 10] = [12, 8, 12, 16, 24, 24, 32, 48, 64, 12];

/// The lengths of the further runs that some cases have, with the number of cases for each such run.
/// They are rare, because the steps of most libraries get slower as the state grows.
const LONG_RUNS: [(u32, u64); 3] = [(256, 8), (1_024, 64), (4_096, 512)];

/// A longer run has about as many syncs, reloads and reads as a run of this length, because each of them
/// costs time in proportion to the state.
const DENSE_LENGTH: u32 = 64;

/// Maximum length of a run with [`ViewCheck::Comparison`].
const MAX_COMPARED_LENGTH: u32 = 32;

/// Maximum number of draws for an edit of a kind that the run has.
const MAX_EDIT_DRAWS: usize = 100;

/// Maximum number of further draws for a peer that has something new, in a test with rules. Together with
/// the larger numbers of replicas in such a test, this finds the bug of riak's set in 40% of the time.
const MAX_PEER_REDRAWS: usize = 4;

/// Returns the lengths of the runs of a case. `index` is the number of earlier cases.
pub(super) fn list_lengths(subject: &Subject, index: u64) -> Vec<u32> {
    // A read of the view at each edit makes the time of a run quadratic.
    let kinds = if subject.reads_before_edits() { &LONG_RUNS[..2] } else { &LONG_RUNS };
    let long_runs = kinds.iter().filter(|(_, period)| (index + 1).is_multiple_of(*period));
    USUAL_LENGTHS.into_iter().chain(long_runs.map(|(length, _)| *length)).collect()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Choice {
    Edit,
    Update,
    Duplicate,
    Sync,
    Round,
    Reload,
    Read,
    Skew,
    Restart,
    Mark,
    Recall,
}

/// What follows each step. A read can cause a bug or hide one, so runs differ in this.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ViewCheck {
    Nothing,
    Read,
    /// The view is also compared with that of a new replica. That takes quadratic time, but otherwise most
    /// sets of edits are seen by one replica only, and a later edit may overwrite what it shows wrongly.
    Comparison,
}

/// How the steps of one run are drawn.
struct Style {
    replica_count: usize,
    key_count: u32,
    /// The chance that a step is made by the replica of the last one, in tenths.
    stay_tenths: u64,
    weights: Vec<(Choice, u64)>,
    view_check: ViewCheck,
    /// The mean number of steps after which all replicas catch up, if they do before the end. Views can be
    /// compared only if replicas have the same edits, and later edits may overwrite a difference.
    catch_up_interval: Option<u64>,
    /// Whether the first replica gets the updates of the second only if the order demands it, or when all
    /// catch up. Otherwise an update that has come early rarely waits for long.
    has_slow_link: bool,
    /// Whether a replica edits only while it is known what it has. Then the rules get the exact causal order.
    edits_only_if_certain: bool,
    omitted: BTreeSet<StepKind>,
    /// The indices of the syncs and reloads that are not omitted.
    syncs: Vec<usize>,
    reloads: Vec<usize>,
    ending: Ending,
}

/// The kinds of steps that the test offers, and that a run does not omit.
struct UsedKinds {
    has_updates: bool,
    has_duplicates: bool,
    has_rounds: bool,
    has_skews: bool,
    has_restarts: bool,
    has_old_versions: bool,
    syncs: Vec<usize>,
    reloads: Vec<usize>,
}

impl UsedKinds {
    fn new(subject: &Subject, omitted: &BTreeSet<StepKind>) -> UsedKinds {
        let is_kept = |kind: StepKind| !omitted.contains(&kind);
        let has_updates = subject.updates.is_some() && is_kept(StepKind::Update);
        let syncs = list_methods(subject.syncs.len(), StepKind::Sync, omitted);
        UsedKinds {
            has_updates,
            has_duplicates: has_updates && subject.allows_duplicates && is_kept(StepKind::Duplicate),
            has_rounds: !syncs.is_empty() && subject.has_rounds && is_kept(StepKind::SingleRound),
            has_skews: subject.clock.is_some() && is_kept(StepKind::Skew),
            has_restarts: subject.restart.is_some() && is_kept(StepKind::Restart),
            has_old_versions: !subject.old_versions.is_empty() && is_kept(StepKind::OldVersion),
            syncs,
            reloads: list_methods(subject.reloads.len(), StepKind::Reload, omitted),
        }
    }

    /// Lets `pick` choose the weight of each kind in a run of this length. An unused kind gets 0.
    fn pick_weights(&self, length: u32, pick: &mut impl FnMut(&[u64]) -> u64) -> Vec<(Choice, u64)> {
        // In a long run, only edits and updates get more frequent.
        let scale = u64::from(length.div_ceil(DENSE_LENGTH));
        let sync_weights: &[u64] = if self.has_updates { &[1, 0, 2, 5] } else { &[3, 1, 2, 5] };
        let mut weights = vec![
            (Choice::Edit, 6 * scale),
            (Choice::Update, pick(&[6, 0, 2, 10]) * scale * u64::from(self.has_updates)),
            (Choice::Duplicate, pick(&[1, 0, 0, 2]) * scale * u64::from(self.has_duplicates)),
            (Choice::Sync, pick(sync_weights) * u64::from(!self.syncs.is_empty())),
            (Choice::Round, pick(&[3, 0, 0, 8]) * u64::from(self.has_rounds)),
            (Choice::Reload, pick(&[1, 0]) * u64::from(!self.reloads.is_empty())),
            (Choice::Read, pick(&[0, 0, 2, 6])),
        ];
        if self.has_skews {
            weights.push((Choice::Skew, pick(&[1, 0, 3])));
        }
        if self.has_restarts {
            weights.push((Choice::Restart, pick(&[2, 0, 4])));
        }
        if self.has_old_versions {
            weights.extend([(Choice::Mark, pick(&[2, 0, 4])), (Choice::Recall, pick(&[1, 0, 3]))]);
        }
        weights
    }
}

impl Style {
    /// Draws a style. A third of the short runs are plain: they omit no kind of edit by chance, and take the
    /// first value of each list from which others pick.
    fn draw(subject: &Subject, length: u32, known: &[FailedSteps], rng: &mut Stream) -> Style {
        let is_long = length > DENSE_LENGTH;
        let is_plain = !is_long && rng.below(3) == 0;

        let mut omitted = avoid_known_failures(known, rng);
        if !is_plain {
            omit_edits(subject, &mut omitted, rng);
        }
        // After a single round it is unknown which updates a replica has, so any might be a duplicate.
        if subject.forbids_duplicates() && subject.has_rounds {
            omitted.insert(rng.pick_one(&[StepKind::Update, StepKind::SingleRound]));
        }

        let kinds = UsedKinds::new(subject, &omitted);
        let ending = draw_ending(subject, &kinds, rng);

        let mut pick = |values: &[u64]| if is_plain { values[0] } else { rng.pick_one(values) };
        let key_counts: &[u64] =
            if is_long { &[3, 64, 256, 4_096, 4_096] } else { &[4, 1, 2, 2, 3, 8, 4_096, 4_096, 4_096] };
        // Many replicas rarely have the same edits, but a rule needs no second view.
        let replica_counts = if subject.rules.is_empty() { [3, 2, 2, 3, 4] } else { [4, 2, 3, 3, 4] };
        // An interval of 0 stands for none.
        let catch_up_intervals: &[u64] = if is_long { &[0, 32] } else { &[0, 0, 0, 4] };
        Style {
            replica_count: pick(&replica_counts) as usize,
            key_count: (pick(key_counts) as u32).min(subject.max_key_count),
            stay_tenths: pick(&[0, 5, 8]),
            weights: kinds.pick_weights(length, &mut pick),
            catch_up_interval: Some(pick(catch_up_intervals)).filter(|interval| *interval > 0),
            has_slow_link: pick(&[1, 1, 0]) == 1,
            view_check: draw_view_check(length, &kinds, rng),
            edits_only_if_certain: !subject.rules.is_empty() && rng.below(2) == 0,
            omitted,
            syncs: kinds.syncs,
            reloads: kinds.reloads,
            ending,
        }
    }

    /// Draws a kind of step, with a probability in proportion to its weight.
    fn draw_choice(&self, rng: &mut Stream) -> Choice {
        let mut ticket = rng.below(self.weights.iter().map(|(_, weight)| weight).sum());
        for (choice, weight) in self.weights.iter().copied() {
            if ticket < weight {
                return choice;
            }
            ticket -= weight;
        }
        unreachable!("the ticket is below the sum of the weights")
    }
}

/// Draws what follows each step. Half of the short runs read the view, and compare it if that is cheap.
fn draw_view_check(length: u32, kinds: &UsedKinds, rng: &mut Stream) -> ViewCheck {
    if length > DENSE_LENGTH || rng.below(2) == 0 {
        ViewCheck::Nothing
    } else if kinds.has_updates && length <= MAX_COMPARED_LENGTH {
        ViewCheck::Comparison
    } else {
        ViewCheck::Read
    }
}

/// Returns kinds of steps without which no known failure can happen, so that none hides another bug.
/// A quarter of the runs omit nothing, because a bug that breaks another rule may need the same kinds.
fn avoid_known_failures(known: &[FailedSteps], rng: &mut Stream) -> BTreeSet<StepKind> {
    let mut omitted = BTreeSet::new();
    if known.is_empty() || rng.below(4) == 0 {
        return omitted;
    }

    for failure in known {
        if !failure.step_kinds.is_empty() && failure.step_kinds.is_disjoint(&omitted) {
            let kinds: Vec<StepKind> = failure.step_kinds.iter().copied().collect();
            omitted.insert(rng.pick_one(&kinds));
        }
    }
    omitted
}

/// In two of three runs, omits each kind of edit but one with a chance of a half.
fn omit_edits(subject: &Subject, omitted: &mut BTreeSet<StepKind>, rng: &mut Stream) {
    if rng.below(3) == 0 {
        return;
    }

    let mut kinds: Vec<StepKind> = subject.edits.list_kinds().map(|(kind, _)| StepKind::Edit(kind)).collect();
    kinds.retain(|kind| !omitted.contains(kind));
    rng.shuffle(&mut kinds);
    omitted.extend(kinds.into_iter().skip(1).filter(|_kind| rng.below(2) == 0));
}

fn list_methods(count: usize, to_kind: fn(usize) -> StepKind, omitted: &BTreeSet<StepKind>) -> Vec<usize> {
    (0..count).filter(|method| !omitted.contains(&to_kind(*method))).collect()
}

/// Draws one of the ways to spread edits that the run has. If it has none, it takes the first of the test.
fn draw_ending(subject: &Subject, kinds: &UsedKinds, rng: &mut Stream) -> Ending {
    let mut endings: Vec<Ending> = kinds.syncs.iter().copied().map(Ending::Sync).collect();
    if kinds.has_updates {
        endings.push(Ending::Updates);
    }
    if endings.is_empty() { subject.first_ending() } else { rng.pick_one(&endings) }
}

/// Makes a random run with about so many steps. It mostly avoids what the `known` failures need.
pub(super) fn make_random_run(
    runner: &Runner<'_>,
    length: u32,
    known: &[FailedSteps],
    rng: &mut Stream,
) -> RunResult {
    let style = Style::draw(runner.subject, length, known, rng);
    let mut generator = StepGenerator { subject: runner.subject, style: &style, rng, is_in_generator: false };
    let result =
        runner.run(style.ending, ViewTexts::Omitted, &mut |world| generator.make_steps(world, length));

    // A panic of the user's generator is no failure of a step, so there is nothing to shrink or to save.
    if generator.is_in_generator
        && let Err(failure) = &result
        && let BrokenRule::NoPanic(panic) = &failure.rule
    {
        panic!("`{}` cannot draw an edit: {} (at {})", runner.subject.name, panic.message, panic.location);
    }

    // A replay also judges the views that are read for edits, so it may break a rule earlier. The earlier
    // failure is the one to shrink.
    let has_unjudged_views = runner.subject.reads_before_edits() && !runner.subject.rules.is_empty();
    if has_unjudged_views
        && let Err(failure) = &result
        && let Err(earliest) = runner.replay(&failure.to_steps(), style.ending, ViewTexts::Omitted)
    {
        return Err(earliest);
    }
    result
}

struct StepGenerator<'a> {
    subject: &'a Subject,
    style: &'a Style,
    rng: &'a mut Stream,
    /// Whether it is drawing an edit, or has panicked there.
    is_in_generator: bool,
}

impl StepGenerator<'_> {
    /// Makes about `length` random steps, and then lets all replicas catch up.
    fn make_steps(&mut self, world: &mut World<'_>, length: u32) -> Result<(), Stop> {
        let replicas: Vec<ReplicaNumber> = ReplicaNumber::all().take(self.style.replica_count).collect();
        world.join(&replicas.iter().copied().collect())?;

        // The effect of the first edit shows only in a comparison with the empty view.
        if self.style.view_check != ViewCheck::Nothing {
            for &at in &replicas {
                read(world, at)?;
            }
        }

        let mut at = self.draw_replica();
        for _ in 0..length {
            if self.rng.below(10) >= self.style.stay_tenths {
                at = self.draw_replica();
            }
            if let Some(step) = self.draw_step(world, at) {
                self.make_and_check(world, &step)?;
            }
            if self.style.catch_up_interval.is_some_and(|interval| self.rng.below(interval) == 0) {
                world.catch_up(&replicas, self.style.ending)?;
            }
        }
        world.finish(self.style.ending)?;

        // Only now does a replica have all edits of the run to save.
        if !self.style.reloads.is_empty() {
            let at = self.draw_replica();
            world.make(&ReplicaStep { at, does: self.draw_reload() })?;
            read(world, at)?;
        }
        Ok(())
    }

    /// Makes a step, and checks the views that it may have changed, as far as the style says.
    fn make_and_check(&self, world: &mut World<'_>, step: &ReplicaStep) -> Result<(), Stop> {
        world.make(step)?;
        if self.style.view_check == ViewCheck::Nothing {
            return Ok(());
        }

        for at in list_changed_replicas(self.subject, step) {
            read(world, at)?;
            if self.style.view_check == ViewCheck::Comparison {
                world.compare_with_new_replica(at)?;
            }
        }
        Ok(())
    }

    fn draw_replica(&mut self) -> ReplicaNumber {
        ReplicaNumber::from_index(self.rng.below(self.style.replica_count as u64) as usize)
    }

    /// Draws a step of a replica. An edit replaces a delivery, a skew or a recall that is not possible now,
    /// and a delivery replaces an edit that the replica must not make. Returns `None` if no step results.
    fn draw_step(&mut self, world: &World<'_>, at: ReplicaNumber) -> Option<ReplicaStep> {
        let may_edit = !self.style.edits_only_if_certain || world.knowledge(at).is_certain();
        let other_action = match self.style.draw_choice(self.rng) {
            Choice::Edit if may_edit => None,
            Choice::Edit | Choice::Update => {
                self.draw_update(world, at).map(|edit| Action::Receive(world.log.label_of(edit)))
            }
            Choice::Duplicate => {
                self.draw_duplicate(world, at).map(|edit| Action::Receive(world.log.label_of(edit)))
            }
            Choice::Sync => Some(Action::Sync(self.draw_peer_for_sync(world, at))),
            Choice::Round => return Some(self.draw_round(world, at)),
            Choice::Reload => Some(self.draw_reload()),
            Choice::Read => Some(Action::Read),
            Choice::Skew => self.draw_skew(),
            Choice::Restart => return self.draw_restart(world, at),
            Choice::Mark => Some(Action::Mark(Label(self.rng.next_word() as u32))),
            Choice::Recall => {
                let marks = world.list_marks(at);
                (!marks.is_empty()).then(|| Action::Recall(self.rng.pick_one(&marks)))
            }
        };
        if let Some(does) = other_action {
            return Some(ReplicaStep { at, does });
        }
        if !may_edit {
            return None;
        }

        // The flag stays set if the user's generator panics.
        self.is_in_generator = true;
        let edit = self.draw_edit();
        self.is_in_generator = false;
        Some(ReplicaStep { at, does: edit? })
    }

    /// Draws edits until one has a kind that is not omitted, or gives up.
    fn draw_edit(&mut self) -> Option<Action> {
        let edits = &self.subject.edits;
        for _ in 0..MAX_EDIT_DRAWS {
            let edit = edits.draw(self.style.key_count, self.rng);
            if !self.style.omitted.contains(&StepKind::Edit(edits.find_kind(&*edit))) {
                // The label also seeds the adjustment of the edit, so it is random.
                let label = Label(self.rng.next_word() as u32);
                return Some(Action::Edit { label, value: Arc::new(edits.to_json(&*edit)) });
            }
        }
        None
    }

    /// Draws an edit that the replica lacks, if there is any.
    /// It is the oldest one in a third of the draws, and always if updates must not come early.
    fn draw_update(&mut self, world: &World<'_>, at: ReplicaNumber) -> Option<EditId> {
        if self.subject.updates.is_none() || self.style.omitted.contains(&StepKind::Update) {
            return None;
        }

        let knowledge = world.knowledge(at);
        let all = world.all_edits();
        let may_come_early = !self.style.omitted.contains(&StepKind::EarlyUpdate);

        // These are the first edit of each author that the replica lacks, except over the slow link.
        let first_lacking = Author::all().map(|author| knowledge.gapless.next(author));
        let mut first_lacking: Vec<EditId> = first_lacking.filter(|edit| all.has(*edit)).collect();
        if may_come_early && self.style.has_slow_link && at.index() == 0 {
            first_lacking.retain(|edit| edit.author.index() != 1);
        }

        let oldest = first_lacking.iter().copied().min_by_key(|edit| world.log.position_of(*edit))?;
        if !may_come_early || self.rng.below(3) == 0 {
            return Some(oldest);
        }

        // Otherwise it is one of those, or a later edit of the same author.
        let first = self.rng.pick_one(&first_lacking);
        let offset = self.rng.below((all.count(first.author) - first.index) as u64) as usize;
        let later = EditId { index: first.index + offset, ..first };
        Some(if knowledge.has(later) { first } else { later })
    }

    /// Draws an edit that the replica may have, and returns it if the replica surely has it.
    fn draw_duplicate(&mut self, world: &World<'_>, at: ReplicaNumber) -> Option<EditId> {
        let knowledge = world.knowledge(at);
        let author = world.author_of(self.draw_replica());
        let index = self.rng.below(knowledge.possible.count(author).max(1) as u64) as usize;
        Some(EditId { author, index }).filter(|edit| knowledge.has(*edit))
    }

    fn draw_other_replica(&mut self, at: ReplicaNumber) -> ReplicaNumber {
        let count = self.style.replica_count;
        let distance = 1 + self.rng.below(count as u64 - 1) as usize;
        ReplicaNumber::from_index((at.index() + distance) % count)
    }

    fn draw_peer(&mut self, at: ReplicaNumber) -> Peer {
        Peer { with: self.draw_other_replica(at), method: self.rng.pick_one(&self.style.syncs) }
    }

    /// Draws the peer of a whole sync. A test with rules prefers a peer from which the replica learns
    /// something, because each new set of edits gives the rules another view to judge.
    fn draw_peer_for_sync(&mut self, world: &World<'_>, at: ReplicaNumber) -> Peer {
        let mut peer = self.draw_peer(at);
        for _ in 0..MAX_PEER_REDRAWS {
            if self.subject.rules.is_empty() || world.can_learn_from(at, peer.with) {
                break;
            }
            peer = self.draw_peer(at);
        }
        peer
    }

    /// Draws a round, which mostly continues a sync. Otherwise few syncs would end before the run does.
    fn draw_round(&mut self, world: &World<'_>, at: ReplicaNumber) -> ReplicaStep {
        let open = world.list_open_syncs();
        let (at, peer) = if open.is_empty() || self.rng.below(4) == 0 {
            (at, self.draw_peer(at))
        } else {
            self.rng.pick_one(&open)
        };
        ReplicaStep { at, does: Action::Round(peer) }
    }

    fn draw_reload(&mut self) -> Action {
        let id = self.draw_new_id();
        Action::Reload { method: self.rng.pick_one(&self.style.reloads), id }
    }

    fn draw_new_id(&mut self) -> u8 {
        FIRST_NEW_ID + self.rng.below(u64::from(u8::MAX - FIRST_NEW_ID) + 1) as u8
    }

    /// Draws how far a clock is ahead. A few milliseconds give edits of different replicas the same time.
    fn draw_skew(&mut self) -> Option<Action> {
        let max = self.subject.clock.as_ref()?.max_skew_millis;
        let choices = [1 + self.rng.below(4), 1 + self.rng.below(max.max(1)), max];
        Some(Action::Skew { millis: self.rng.pick_one(&choices) })
    }

    /// Draws the restart of a replica that has edits to lose. If the other replicas lack some of those edits,
    /// it draws a sync or a delivery for one of them instead, so that a later restart becomes possible.
    fn draw_restart(&mut self, world: &World<'_>, at: ReplicaNumber) -> Option<ReplicaStep> {
        let is_empty = world.knowledge(at).possible == Version::default();
        if is_empty || !world.has_restarts_left() {
            return None;
        }
        if world.is_backed_up(at) {
            return Some(ReplicaStep { at, does: Action::Restart { id: self.draw_new_id() } });
        }

        let other = self.draw_other_replica(at);
        let does = if self.style.syncs.is_empty() {
            Action::Receive(world.log.label_of(self.draw_update(world, other)?))
        } else {
            Action::Sync(Peer { with: at, method: self.rng.pick_one(&self.style.syncs) })
        };
        Some(ReplicaStep { at: other, does })
    }
}

fn read(world: &mut World<'_>, at: ReplicaNumber) -> Result<(), Stop> {
    world.make(&ReplicaStep { at, does: Action::Read })
}

/// Returns the replicas whose views a step may change: its own, and the peer of a sync that goes both ways.
pub(super) fn list_changed_replicas(subject: &Subject, step: &ReplicaStep) -> Vec<ReplicaNumber> {
    let changes_no_view =
        matches!(step.does, Action::Read | Action::Join | Action::Skew { .. } | Action::Mark(_));
    if changes_no_view {
        return Vec::new();
    }

    match step.peer() {
        Some(peer) if subject.syncs[peer.method].direction == Direction::BothWays => vec![step.at, peer.with],
        Some(_) | None => vec![step.at],
    }
}
