//! A whole search, with all its runs: gives the evidence of each run to the [`Shrinker`], and checks the
//! result. At the shrinker's fixed point, it [names single messages](super::naming) in place of rates.
//!
//! The search is optimistic. A candidate is accepted after a single run, which may end before the cluster has
//! settled. Only the result is run in full and has to meet the [controls](Control). If it does not, the
//! search returns to an earlier scenario that does, and from then on applies that check to each candidate.

use std::ops::ControlFlow;

use rumormill_diagram::packets::NewPacketReader;
use rumormill_diagram::selection::Timeline;
use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::ScenarioError;
use rumormill_engine::sim::Digest;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::step::Clients;
use rumormill_harness::thread_pool::run_in_order;

use super::aims::{Candidate, as_played};
use super::clues::Clues;
use super::controls::{Control, Controls, Subject};
use super::naming::{NamingPosition, Proposal, list_attempts};
use super::order::OrderShrinker;
use super::plan::Scope;
use super::position::{SearchPosition, Stage};
use super::rates::{HitRecorder, without_rates};
use super::reason::{Symptom, lost_after_wipes};
use super::record::RunRecord;
use super::solvable::Reference;
use super::trials::{Failed, FaultFreeVerdicts, Trials, is_interrupted};
use super::{End, Shrinker, has_faults, request_count};
use crate::explicit::ExplicitScenario;
use crate::judging::Summary;
use crate::lookahead::{Lookahead, with_lookahead};
use crate::protocol::{Protocol, read, run_with_stories};

/// Number of further candidates of a program that may run ahead, however short the streak of decisions is.
/// A wrong guess costs no time, because its run is abandoned.
const PROGRAM_HEAD_START: usize = 6;

/// A candidate with its key, which alone is compared.
#[derive(Clone)]
struct KeyedCandidate(u64, Candidate);

impl PartialEq for KeyedCandidate {
    fn eq(&self, other: &KeyedCandidate) -> bool {
        self.0 == other.0
    }
}

/// The runs of a program's candidates.
type RunningCandidates<'scope, 'env> = Lookahead<'scope, 'env, KeyedCandidate, Option<Option<Failed>>>;

/// The settings of a search for the smallest scenario that fails like a given one.
#[derive(Clone, Copy)]
pub struct Search<'a> {
    /// The nodes that fail.
    pub protocol: &'a dyn Protocol,
    /// A correct protocol for the same workload, with its name.
    /// If it passes the failing scenario, it must pass the result.
    pub reference: Option<(&'a dyn Protocol, &'a str)>,
    /// Whether two runs of the failing scenario are the same, as far as is known.
    pub is_repeatable: bool,
    /// Maximum number of runs at a time. Unless the search is stopped, its result does not depend on it.
    pub jobs: usize,
    /// The search stops when it has accepted or rejected this many different candidates.
    pub max_candidates: u64,
    /// Where an earlier search has stopped, which has found the failing scenario.
    pub start: Option<SearchPosition>,
    /// What reads the packets of programs for the timeline of the result.
    pub packet_reader: Option<NewPacketReader>,
}

/// The result of a search.
#[derive(Debug)]
pub struct Shrunk {
    /// The smallest scenario found.
    pub scenario: Scenario,
    /// The summary of its run, as read from its JSON. It has the digest and the stories of lost values.
    pub summary: Summary,
    /// The events of that run.
    pub timeline: Timeline,
    /// The judge and the kind of failure.
    pub fingerprint: String,
    /// How the search ended.
    pub end: End,
    /// Where it has stopped. `None` at the fixed point.
    pub position: Option<SearchPosition>,
    /// Number of different candidates that were accepted or rejected.
    pub candidate_count: u64,
}

/// The reason why a search has no result.
#[derive(Debug)]
pub enum SearchError {
    /// The given run does not fail.
    NoFailure,
    /// The smallest scenario is not valid, which is a bug of the shrinker.
    Unreadable(ScenarioError),
    /// Two runs of the smallest scenario have these digests, and differ from each other or from the run that
    /// the search accepted.
    NotDeterministic([Digest; 2]),
}

impl<'a> Search<'a> {
    /// Returns the settings for one thread and no reference.
    pub fn new(protocol: &'a dyn Protocol) -> Search<'a> {
        Search {
            protocol,
            reference: None,
            is_repeatable: true,
            jobs: 1,
            max_candidates: u64::MAX,
            start: None,
            packet_reader: None,
        }
    }

    /// Shrinks a scenario whose run has the given summary.
    ///
    /// `keep_going` is called with the smallest scenario so far before each batch of runs, and several times
    /// a second while programs run. It stops the search by returning `false`.
    ///
    /// # Errors
    /// If the run does not fail, or if the failure of the result cannot be repeated.
    pub fn run(
        self,
        failing: &ExplicitScenario,
        summary: &Summary,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> Result<Shrunk, SearchError> {
        if failing.scenario.order.is_empty() {
            return self.run_timed(failing, summary, keep_going);
        }

        let OrderShrinker { smallest, candidate_count, end, .. } =
            OrderShrinker::run(self.protocol, &failing.scenario, summary, keep_going);
        let summary = self.protocol.run_without_digest(&smallest);
        let run_indices = (0..request_count(&smallest)).collect();
        let shrunk = ExplicitScenario { scenario: smallest, run_indices, record: RunRecord::default() };

        // A search that may try no candidate only checks the result, and makes its timeline.
        let checked = Search { start: None, ..self }.run_timed(&shrunk, &summary, &mut |_| false)?;
        let position = if end == End::Stopped { checked.position } else { None };
        Ok(Shrunk { end, position, candidate_count, ..checked })
    }

    fn run_timed(
        self,
        failing: &ExplicitScenario,
        summary: &Summary,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> Result<Shrunk, SearchError> {
        let ExplicitScenario { scenario, run_indices, record } = failing;
        let symptom = &Symptom::of(scenario, summary).ok_or(SearchError::NoFailure)?;
        // The evidence names operations by their indices in the run. This maps them to those in the scenario.
        let positions: IndexMap<usize, usize> = run_indices.iter().copied().zip(0..).collect();
        let is_costly = scenario.traits.is_costly();
        // The record says what became of each request. The runs of candidates have one only for programs, so
        // for nodes in Rust no request of the original record is kept either.
        let observed = if is_costly { &run_indices[..] } else { &[] };
        let record = record.select(observed.iter().copied());
        let clues = Clues::from_run(self.protocol, summary, |index| positions.get(&index).copied())
            .with_record(record.clone());
        let roles = self.protocol.role_layout(&scenario.protocol);

        let clues = clues.with_keys(self.protocol, scenario);
        let mut shrinker = Shrinker::with_clues(scenario.clone(), clues, roles, Scope::of(scenario, summary));
        if let Some(position) = self.start {
            shrinker.move_to(position);
        }

        let lost = lost_after_wipes(summary);
        let original = Subject { scenario, lost_after_wipes: lost.as_deref(), record: &record };
        let reference =
            self.reference.and_then(|(protocol, name)| Reference::unchecked(protocol, name, scenario));
        // If runs are not repeatable, a candidate must fail twice, so that none is accepted by chance.
        let required_failures = if self.is_repeatable { 1 } else { 2 };
        let fault_free = &FaultFreeVerdicts::default();

        let mut state = SearchState {
            search: self,
            symptom,
            trials: Trials::new(self.protocol, symptom, fault_free, scenario, summary, required_failures),
            controls: Controls::new(self.protocol, symptom, reference, original, fault_free),
            // Compared with a run of an external program, one of the reference costs nothing.
            strict_controls: if is_costly { vec![Control::Solvable] } else { Vec::new() },
            accepted: vec![Checkpoint { shrinker: shrinker.clone(), lost_after_wipes: lost.clone() }],
            shrinker,
            naming: match self.start {
                Some(SearchPosition(Stage::Naming(position))) => position,
                Some(SearchPosition(Stage::Round(_))) | None => NamingPosition::default(),
            },
            decided: IndexSet::default(),
            streak: Streak { is_accepting: true, length: 0 },
        };

        // A result that fails its checks sends the search back to an earlier scenario.
        loop {
            let end = state.advance(keep_going);
            if let Some((summary, timeline)) = state.check_result()? {
                let stage = state.shrinker.position().map_or(Stage::Naming(state.naming), Stage::Round);
                let position = (end == End::Stopped).then_some(SearchPosition(stage));
                let scenario = state.shrinker.smallest;
                let fingerprint = summary.fingerprint(&scenario).expect("the result has been checked");
                return Ok(Shrunk {
                    scenario,
                    summary,
                    timeline,
                    fingerprint,
                    end,
                    position,
                    candidate_count: state.decided.len() as u64,
                });
            }
        }
    }
}

/// Shrinks an explicit scenario on one thread, trying at most `max_candidates`.
/// Returns `None` if it passes, or fails only sometimes.
pub fn shrink_in_test(protocol: &dyn Protocol, failing: Scenario, max_candidates: u64) -> Option<Shrunk> {
    let summary = protocol.run_without_digest(&failing);
    let run_indices = (0..request_count(&failing)).collect();
    let failing = ExplicitScenario { scenario: failing, run_indices, record: RunRecord::default() };
    Search { max_candidates, ..Search::new(protocol) }.run(&failing, &summary, &mut |_| true).ok()
}

/// The state of the shrinker when it had just accepted a scenario.
struct Checkpoint {
    shrinker: Shrinker,
    lost_after_wipes: Option<Vec<Value>>,
}

impl Checkpoint {
    fn subject(&self) -> Subject<'_> {
        Subject {
            scenario: self.shrinker.smallest(),
            lost_after_wipes: self.lost_after_wipes.as_deref(),
            record: &self.shrinker.clues.record,
        }
    }
}

/// The latest equal decisions in a row.
#[derive(Clone, Copy)]
struct Streak {
    is_accepting: bool,
    length: usize,
}

struct SearchState<'a> {
    search: Search<'a>,
    symptom: &'a Symptom,
    trials: Trials<'a>,
    controls: Controls<'a>,
    /// The controls that each candidate must meet, and not only the result.
    strict_controls: Vec<Control>,
    shrinker: Shrinker,
    /// How far the naming of messages has come for the smallest scenario.
    naming: NamingPosition,
    /// The original scenario, and then each accepted one.
    accepted: Vec<Checkpoint>,
    /// The keys of the candidates that were accepted or rejected.
    decided: IndexSet<u64>,
    streak: Streak,
}

/// A run with all that a report needs.
type FullRun = (Summary, Timeline);

/// One of the checks of a result.
enum Task {
    Control(Control),
    /// The full run with this index.
    Run(usize),
}

/// The outcome of a [`Task`].
enum Check {
    Control(Control, bool),
    Run(Box<Result<FullRun, ScenarioError>>),
}

impl SearchState<'_> {
    /// Decides on candidates until there is none, or until `keep_going` returns `false`.
    fn advance(&mut self, keep_going: &mut dyn FnMut(&Scenario) -> bool) -> End {
        let runner = self.trials.runner.clone();
        let run = |KeyedCandidate(key, candidate): &KeyedCandidate| runner.run(*key, candidate);
        with_lookahead(self.search.jobs, &run, |mut running| {
            loop {
                if self.advance_with(&mut running, keep_going) == End::Stopped {
                    return End::Stopped;
                }
                if let ControlFlow::Break(end) = self.name_messages(&mut running, keep_going) {
                    return end;
                }
            }
        })
    }

    /// Tries to replace rates of the smallest scenario by single messages.
    /// Returns `Continue` if it has, so that the shrinker has a new scenario to work on.
    fn name_messages(
        &mut self,
        running: &mut RunningCandidates<'_, '_>,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> ControlFlow<End> {
        // A deviation needs the exact time of its message. The packets of servers have other times after
        // any change, and their faults follow anchors instead.
        let Search { protocol, is_repeatable, .. } = self.search;
        let smallest = self.shrinker.smallest().clone();
        if !is_repeatable || smallest.traits.boots() || protocol.locate_clients() == Clients::Programs {
            return ControlFlow::Break(End::FixedPoint);
        }
        if self.shrinker.scope == Scope::OnlyFaults {
            return ControlFlow::Break(End::FixedPoint);
        }

        for attempt in list_attempts(&smallest).into_iter().skip(self.naming.attempt) {
            let scenario = Scenario { seed: attempt.seed, ..smallest.clone() };
            if let Some(base) = without_rates(&scenario, attempt.effect) {
                if self.is_spent() || !keep_going(&smallest) {
                    return ControlFlow::Break(End::Stopped);
                }

                let mut recorder = HitRecorder::new(attempt.effect);
                protocol.run(&self.symptom.with_event_limit(&scenario), None, Some(&mut recorder));
                let hits = recorder.finish(&scenario);

                if let Some((named, failed)) = self.find_needed_hits(&base, &hits, running, keep_going)? {
                    let Failed { clues, lost_after_wipes } = failed;
                    let clues = clues.with_keys(protocol, &named);
                    self.shrinker.continue_with(named, clues);
                    self.accepted.push(Checkpoint { shrinker: self.shrinker.clone(), lost_after_wipes });
                    self.naming = NamingPosition::default();
                    return ControlFlow::Continue(());
                }
            }
            self.naming = self.naming.to_next_attempt();
        }
        ControlFlow::Break(End::FixedPoint)
    }

    /// Returns `base` with the few of `hits` that make it fail, and what its run has shown.
    fn find_needed_hits(
        &mut self,
        base: &Scenario,
        hits: &[Deviation],
        running: &mut RunningCandidates<'_, '_>,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> ControlFlow<End, Option<(Scenario, Failed)>> {
        loop {
            match self.naming.propose(base, hits) {
                Proposal::Probe(scenario) => {
                    let failed = self.probe(&scenario, running, keep_going)?;
                    self.naming.add_answer(failed.is_some());
                }
                // Its outcome is known, unless the answers come from an earlier search.
                Proposal::Result(scenario) => {
                    let failed = self.probe(&scenario, running, keep_going)?;
                    return ControlFlow::Continue(failed.map(|failed| (scenario, failed)));
                }
                Proposal::GiveUp => return ControlFlow::Continue(None),
            }
        }
    }

    /// Tests a scenario like a candidate, at the same cost for the budget, but does not tell the shrinker.
    fn probe(
        &mut self,
        scenario: &Scenario,
        running: &mut RunningCandidates<'_, '_>,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> ControlFlow<End, Option<Failed>> {
        let candidate = Candidate::from(scenario.clone());
        let key = candidate.to_key();
        if self.is_spent() && !self.decided.contains(&key) {
            return ControlFlow::Break(End::Stopped);
        }

        while self.trials.outcome(key).is_none() {
            let batch = vec![(key, candidate.clone())];
            if !keep_going(self.shrinker.smallest()) || self.run_batch(batch, running, keep_going).is_break()
            {
                return ControlFlow::Break(End::Stopped);
            }
        }

        self.decided.insert(key);
        let failed = self.trials.outcome(key).flatten();
        ControlFlow::Continue(failed.filter(|failed| self.meets_strict_controls(scenario, failed)).cloned())
    }

    fn is_spent(&self) -> bool {
        self.decided.len() as u64 >= self.search.max_candidates
    }

    /// Accepts or rejects one candidate after another, and runs those whose outcome is not yet known.
    /// Stops early at `max_candidates`, or when `keep_going` returns `false`.
    fn advance_with(
        &mut self,
        running: &mut RunningCandidates<'_, '_>,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> End {
        while let Some(candidate) = &self.shrinker.candidate {
            let key = candidate.to_key();
            let outcome = self.trials.outcome(key);
            let is_spent = self.is_spent() && !self.decided.contains(&key);

            // A known rejection takes no run, so `keep_going` is not asked. A known failure may still need
            // runs of its controls.
            let is_known_rejection = matches!(outcome, Some(None));
            if is_spent || (!is_known_rejection && !keep_going(self.shrinker.smallest())) {
                return End::Stopped;
            }
            if outcome.is_none() && self.run_batch(self.predict_candidates(), running, keep_going).is_break()
            {
                return End::Stopped;
            }

            // A finished run counts even if the time is up by now. If the run that ended was another
            // candidate's, the loop comes back to this one.
            if let Some(outcome) = self.trials.outcome(key) {
                self.decide(key, outcome.cloned());
            }
        }
        End::FixedPoint
    }

    /// Runs candidates, each of which comes with its key. For programs, waits only for one of the runs.
    /// Returns `Break` if `keep_going` stops that wait.
    fn run_batch(
        &mut self,
        batch: Vec<(u64, Candidate)>,
        running: &mut RunningCandidates<'_, '_>,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> ControlFlow<()> {
        if !self.shrinker.smallest().traits.is_costly() {
            self.trials.run_all(&batch);
            return ControlFlow::Continue(());
        }

        let keyed: Vec<_> =
            batch.into_iter().map(|(key, candidate)| KeyedCandidate(key, candidate)).collect();
        running.schedule(&keyed);
        self.await_run(running, keep_going)
    }

    /// Waits until the run of any candidate has ended, and stores its outcome if the run was complete.
    /// Returns `Break` if `keep_going` returns `false` first.
    fn await_run(
        &mut self,
        running: &mut RunningCandidates<'_, '_>,
        keep_going: &mut dyn FnMut(&Scenario) -> bool,
    ) -> ControlFlow<()> {
        loop {
            if let Some((KeyedCandidate(key, _), result)) = running.poll() {
                if let Some(outcome) = result.flatten() {
                    self.trials.add_outcome(key, outcome);
                }
                return ControlFlow::Continue(());
            }
            if !keep_going(self.shrinker.smallest()) {
                return ControlFlow::Break(());
            }
        }
    }

    /// Accepts the current candidate if its run has reproduced the failure and it meets the strict controls.
    /// Otherwise rejects it. `outcome` is `None` if the run has not reproduced the failure.
    fn decide(&mut self, key: u64, outcome: Option<Failed>) {
        let candidate = self.shrinker.candidate().expect("there is a candidate");
        let failed = outcome.filter(|failed| self.meets_strict_controls(candidate, failed));

        let is_first_decision = self.decided.insert(key);
        if is_first_decision {
            let length =
                if self.streak.is_accepting == failed.is_some() { self.streak.length + 1 } else { 1 };
            self.streak = Streak { is_accepting: failed.is_some(), length };
        }

        let Some(Failed { clues, lost_after_wipes }) = failed else {
            self.shrinker.reject();
            return;
        };

        let clues = clues.with_keys(self.search.protocol, candidate);
        self.shrinker.accept_with(clues);
        self.accepted.push(Checkpoint { shrinker: self.shrinker.clone(), lost_after_wipes });
    }

    /// Returns whether a failing candidate meets the controls that cannot wait for the result.
    fn meets_strict_controls(&self, candidate: &Scenario, failed: &Failed) -> bool {
        let scenario = &as_played(candidate, &failed.clues);
        let subject = Subject {
            scenario,
            lost_after_wipes: failed.lost_after_wipes.as_deref(),
            record: &failed.clues.record,
        };

        // Without requests, a correct node usually has no verdict, and no later candidate gets them back.
        // For programs, the reference shows that at less cost.
        let loses_all_requests = request_count(scenario) == 0 && request_count(self.shrinker.smallest()) > 0;
        for control in Control::ALL {
            // `NeedsFaults` is checked at once for a candidate without faults. Its own run is the control,
            // and no later candidate could get the faults back.
            let is_strict = self.strict_controls.contains(&control)
                || (loses_all_requests && !scenario.traits.is_costly())
                || (control == Control::NeedsFaults && !has_faults(scenario));
            if is_strict && !self.controls.is_met(control, subject) {
                return false;
            }
        }
        true
    }

    /// Returns the next candidates that need a run, with their keys, if decisions go on as they did.
    ///
    /// A batch looks no further ahead than the streak of equal decisions is long, plus a head start for
    /// programs. Filling all threads would waste most runs, since a wrong prediction voids the rest.
    fn predict_candidates(&self) -> Vec<(u64, Candidate)> {
        let is_costly = self.shrinker.smallest().traits.is_costly();
        let head_start = if is_costly { PROGRAM_HEAD_START } else { 0 };
        let size = self.search.jobs.clamp(1, self.streak.length + 1 + head_start);

        // Most candidates of a program are rejected.
        let expects_acceptance = self.streak.is_accepting && (!is_costly || self.streak.length >= 2);
        let mut lookahead = self.shrinker.clone();
        let mut batch = Vec::new();
        while let Some(candidate) = &lookahead.candidate {
            let key = candidate.to_key();
            let is_accepted = match self.trials.outcome(key) {
                Some(outcome) => outcome.is_some(),
                None => {
                    if batch.iter().all(|(other, _)| *other != key) {
                        batch.push((key, candidate.clone()));
                    }
                    expects_acceptance
                }
            };

            if batch.len() == size {
                break;
            }

            if is_accepted {
                lookahead.accept_with(lookahead.clues.predict(lookahead.smallest(), &candidate.scenario));
            } else {
                lookahead.reject();
            }
        }
        batch
    }

    /// Runs the smallest scenario in full, side by side with its controls, and returns that run.
    ///
    /// If a control is missed or the failure does not show, goes back to an earlier scenario and returns
    /// `None`. From then on, each candidate must meet the missed control, or gets the whole time to settle.
    /// Returns an error if the scenario cannot be read back, or if its runs are not deterministic.
    fn check_result(&mut self) -> Result<Option<FullRun>, SearchError> {
        let checkpoint = self.accepted.last().expect("the original scenario stays");
        let subject = checkpoint.subject();
        let is_original = self.accepted.len() == 1;
        let controls = if is_original { &[][..] } else { &Control::ALL };
        let mut runs = Vec::new();
        let missed = self.run_checks(subject, controls, &mut runs);
        if let Some(control) = missed {
            self.strict_controls.push(control);
            self.return_to(|state, checkpoint| state.controls.is_met(control, checkpoint.subject()));
            return Ok(None);
        }

        let runs: Vec<FullRun> =
            runs.into_iter().collect::<Result<_, _>>().map_err(SearchError::Unreadable)?;
        // Nodes in Rust have run twice, and must have the same digest. A program may have run only once.
        let (first_summary, _) = &runs[0];
        let (last_summary, _) = &runs[runs.len() - 1];
        let digests = [first_summary.digest, last_summary.digest];
        if digests[0] != digests[1] && subject.scenario.traits.is_transparent {
            return Err(SearchError::NotDeterministic(digests));
        }
        if let Some(run) = runs.into_iter().find(|(run, _)| self.symptom.is_shown_by(subject.scenario, run)) {
            return Ok(Some(run));
        }

        // The failure may have needed the shortened settling of the candidates, so try again with the whole
        // time. If no run was shortened, only nondeterminism explains the difference.
        let can_retry = !is_original && self.trials.restore_settling(&self.decided);
        if !can_retry {
            return Err(SearchError::NotDeterministic(digests));
        }

        self.return_to(|state, checkpoint| {
            let scenario = checkpoint.shrinker.smallest();
            state.symptom.is_shown_by(scenario, &state.symptom.run(state.search.protocol, scenario))
        });
        Ok(None)
    }

    /// Runs the controls side by side with the full runs, which it adds to `runs`.
    /// Returns the first control that is missed.
    fn run_checks(
        &self,
        subject: Subject<'_>,
        controls: &[Control],
        runs: &mut Vec<Result<FullRun, ScenarioError>>,
    ) -> Option<Control> {
        // Nodes in Rust run twice, to compare digests. A program runs once if the caller has found it
        // repeatable, and otherwise gets two chances to fail.
        let run_count =
            if !subject.scenario.traits.is_transparent && self.search.is_repeatable { 1 } else { 2 };
        let mut tasks: Vec<_> = controls.iter().copied().map(Task::Control).collect();
        tasks.extend((0..run_count).map(Task::Run));

        let check = |(): &mut (), task: &Task| match *task {
            Task::Control(control) => Some(Check::Control(control, self.controls.is_met(control, subject))),
            Task::Run(index) => Some(Check::Run(Box::new(self.run_in_full(subject.scenario, index)))),
        };
        let workers = &mut vec![(); self.search.jobs.max(1)];
        run_in_order(tasks.iter(), workers, check, |check| match check {
            Check::Control(control, false) => ControlFlow::Break(control),
            Check::Control(_, true) => ControlFlow::Continue(()),
            Check::Run(run) => {
                runs.push(*run);
                ControlFlow::Continue(())
            }
        })
    }

    /// Runs a scenario as it will be read from its file. `index` counts the runs of this scenario.
    fn run_in_full(&self, scenario: &Scenario, index: usize) -> Result<FullRun, ScenarioError> {
        let scenario = read(self.search.protocol, "the smaller scenario", &scenario.to_concise_json())?;
        let (summary, timeline) = self.run_with_timeline(&scenario, index);
        if is_interrupted(&summary) {
            // A signal ends only the runs that are in progress, so a second one can complete.
            return Ok(self.run_with_timeline(&scenario, index));
        }
        Ok((summary, timeline))
    }

    fn run_with_timeline(&self, scenario: &Scenario, index: usize) -> FullRun {
        let protocol = self.search.protocol;
        let mut timeline = Timeline::default();
        timeline.packets = self.search.packet_reader.map(|new_reader| new_reader());

        // The second run of a built-in protocol is needed only for its digest.
        let summary = if index > 0 && scenario.traits.is_transparent {
            protocol.run(scenario, None, None)
        } else {
            run_with_stories(protocol, scenario, Some(&mut timeline))
        };
        (summary, timeline)
    }

    /// Resets the shrinker to an earlier accepted scenario that `is_sound`, or else to the original.
    /// It goes back by 1, 2, 4 and so on, because earlier scenarios cost more to check. It never skips the
    /// first accepted scenario, which may lack only what never happened.
    fn return_to(&mut self, is_sound: impl Fn(&Self, &Checkpoint) -> bool) {
        for step in (0..).map(|exponent| 1_usize << exponent) {
            let min_len = if self.accepted.len() > 2 { 2 } else { 1 };
            self.accepted.truncate(self.accepted.len().saturating_sub(step).max(min_len));
            let checkpoint = &self.accepted[self.accepted.len() - 1];
            if self.accepted.len() == 1 || is_sound(self, checkpoint) {
                self.shrinker = checkpoint.shrinker.clone();
                self.naming = NamingPosition::default();
                return;
            }
        }
    }
}
