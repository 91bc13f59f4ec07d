//! Judges the cases of a property test, and applies the rule for runs without a verdict to them.
//!
//! A test goes on until that rule holds for all its cases so far, or is clearly broken. So any budget ends
//! with enough verdicts.

use rumormill_engine::base::text::format_thousands;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::{Forgivable, Forgiven};
use rumormill_harness::abandonment::spare_work;
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_search::explicit::explicit_schedule;
use rumormill_search::judging::Summary;
use rumormill_search::judging::summary::count_forgiven;
use rumormill_search::judging::warnings::groups::{Addition, WarningGroup, list_counted_in_search};
use rumormill_search::plan::{Plan, run_scripts};
use rumormill_search::protocol::Protocol;
use rumormill_search::reduction::FailingRun;
use rumormill_search::tally::{CountedRun, Tally};
use rumormill_search::unknown_runs::{
    UnknownCause, UnknownCount, is_lost_to_wipes, is_too_small, lacks_drawn_faults,
};
use rumormill_search::walks::{ChosenWalk, FailingWalk};

use crate::testing::notes::{describe_caveats, reword_for_test};
use crate::testing::totals::RunTotals;

/// Minimum number of storms from which a test concludes that their faults leave too few verdicts.
/// If they leave none in a fifth of all storms, about one test in 100,000 does so by chance.
const MIN_STORMS: u64 = 40;

/// Minimum number of storms without a verdict for another reason from which a test concludes that they are
/// too common. With two, a node that passes a long hunt would fail one test in ten.
const MIN_OTHER_UNKNOWNS: u64 = 5;

/// The number of runs with faults that a search makes even if its seconds are over.
const LEAST_RUNS_WITH_FAULTS: u64 = 40;

/// Maximum number of cases that it makes for that. They may have few faults, or none.
const MAX_LEAST_CASES: u64 = 10;

/// A pass with fewer faults or fewer requests warns of low coverage, if its test has any.
/// The three shallow bugs of `benches/trials/hosts-raft` need up to half as many on average.
const ENOUGH_FAULTS: u64 = 5_000;
const ENOUGH_REQUESTS: u64 = 10_000;

/// Maximum number of runs that a test keeps for each thing which its pass illustrates.
const MAX_EXAMPLES: usize = 4;

/// How a storm counts in a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StormVerdict {
    Passes,
    Fails,
    Unknown(UnknownCause),
    /// It has no verdict for this cause, like too many of the storms so far.
    TooFewVerdicts(UnknownCount, UnknownCause),
}

/// The case of a seed after its run.
pub(crate) struct JudgedCase {
    pub(crate) scenario: Scenario,
    pub(crate) verdict: StormVerdict,
    pub(crate) failing_walk: Option<FailingWalk>,
    /// The summary of its run, if that has failed.
    failure: Option<Box<Summary>>,
    /// The number of further runs that it stands for.
    walk_count: u64,
    /// The number of faults in all its runs.
    fault_count: u64,
    /// The number of its runs that had a fault.
    runs_with_faults: u64,
    totals: RunTotals,
    warnings: Vec<WarningGroup>,
    forgiven: Forgiven,
    /// Those of its runs that were forgiven something which a pass illustrates.
    examples: Vec<(Forgivable, Scenario)>,
}

impl JudgedCase {
    /// Runs and judges the case that the plan has for a seed. `given` is the scenario as the user wrote it.
    pub(crate) fn run(protocol: &dyn Protocol, plan: &Plan<'_>, given: &Scenario, seed: u64) -> JudgedCase {
        let _quiet = QuietThread::begin();
        let drawn = plan.draw(seed);

        // The scripts add the faults that they fire to the scenario.
        let mut scenario = drawn.scenario;
        let listed_count = scenario.faults.len();
        let mut summary =
            drawn.summary.unwrap_or_else(|| run_scripts(protocol, &mut scenario, drawn.scripts));
        let fired_count = scenario.faults.len() - listed_count;
        let mut addition = drawn.strategy.to_addition(drawn.drawn_count + fired_count);

        // A run that is too small for a verdict or for its faults is replaced by one with the largest load.
        // Its warnings about the nodes stay, because they may still point to a bug.
        let mut earlier_warnings = Vec::new();
        if is_too_small(&summary) || lacks_drawn_faults(&scenario, &summary) {
            earlier_warnings = list_counted_in_search(&scenario, &summary, Addition::Walk);
            scenario = plan.draw_largest(seed).scenario;
            summary = protocol.run_for(&scenario, &[]);
            addition = Addition::Faults(0);
        }

        let mut case = JudgedCase::new(protocol, scenario, &summary, addition);
        case.forgive_loss_to_wipes(protocol, given, &summary);
        if let Some(standstill) = drawn.standstill.filter(|_| case.verdict == StormVerdict::Passes) {
            case.warnings.push(standstill.to_warning(&given.traits.wording.advise_tolerates(1)));
        }
        case.add_warnings(earlier_warnings);

        // The case also stands for its batch of walks, whose faults include those of the repeated walk.
        case.forgiven.merge(drawn.forgiven);
        case.failing_walk = drawn.failing_walk;
        case.walk_count = drawn.walk_count;
        case.fault_count = case.fault_count.max(drawn.walk_fault_count);
        case.runs_with_faults = case.runs_with_faults.max(drawn.walk_reach.walks_with_faults);
        case.totals.add_walks(drawn.walk_reach);
        case.totals.gone_node_count += u64::from(drawn.has_tried_outage);
        case
    }

    /// Leaves the case without a verdict if the nemesis draws wipes, and these have destroyed every copy of
    /// what its run has lost. No node can prevent that.
    pub(crate) fn forgive_loss_to_wipes(
        &mut self,
        protocol: &dyn Protocol,
        given: &Scenario,
        summary: &Summary,
    ) {
        let draws_wipes = given.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::Wipe));
        if draws_wipes && is_lost_to_wipes(protocol, &self.scenario, summary) {
            self.verdict = StormVerdict::Unknown(UnknownCause::Faults);
            self.forgiven.add(Forgivable::TotalLoss, 1);
        }
    }

    /// Returns the case that consists of one run.
    /// Unless that has passed, further runs write out its faults, and find the cause of a missing verdict.
    pub(crate) fn new(
        protocol: &dyn Protocol,
        scenario: Scenario,
        summary: &Summary,
        addition: Addition,
    ) -> JudgedCase {
        let _quiet = QuietThread::begin();
        let mut case = JudgedCase::from_summary(scenario, summary, addition);

        // A failure must be reported, so the end of the budget no longer abandons its runs.
        if summary.verdict == Verdict::Fail {
            spare_work();
        }
        if summary.verdict != Verdict::Pass {
            case.scenario = explicit_schedule(protocol, &case.scenario);
        }
        if summary.verdict == Verdict::Unknown {
            case.verdict = StormVerdict::Unknown(UnknownCause::find(protocol, &case.scenario, summary));
        }
        case
    }

    /// Like [`new`](JudgedCase::new), but makes no further run. So it does not write out the faults, and does
    /// not look for the cause of a missing verdict.
    pub(crate) fn from_summary(scenario: Scenario, summary: &Summary, addition: Addition) -> JudgedCase {
        let mut warnings = list_counted_in_search(&scenario, summary, addition);
        reword_for_test(&mut warnings);
        let verdict = match summary.verdict {
            Verdict::Pass => StormVerdict::Passes,
            Verdict::Fail => StormVerdict::Fails,
            Verdict::Unknown => StormVerdict::Unknown(UnknownCause::Other),
        };

        let fault_count = (summary.faults.len() + scenario.deviations.len()) as u64;
        let forgiven = count_forgiven(summary);
        let examples = forgiven.list_illustrated().map(|kind| (kind, scenario.clone())).collect();
        JudgedCase {
            totals: RunTotals::of_run(&scenario, summary),
            scenario,
            verdict,
            failing_walk: None,
            failure: (verdict == StormVerdict::Fails).then(|| Box::new(summary.clone())),
            walk_count: 0,
            fault_count,
            runs_with_faults: u64::from(fault_count > 0),
            warnings,
            forgiven,
            examples,
        }
    }

    /// Adds a run that does not count as a case of its own. If that fails, it replaces this one.
    pub(crate) fn add_extra_run(&mut self, other: JudgedCase) {
        if other.verdict == StormVerdict::Fails {
            *self = other;
            return;
        }

        self.walk_count += 1;
        self.fault_count += other.fault_count;
        self.runs_with_faults += other.runs_with_faults;
        self.totals.add(&other.totals);
        self.forgiven.merge(other.forgiven);
        self.examples.extend(other.examples);
        self.add_warnings(other.warnings);
    }

    /// Adds those warnings whose kind the case does not have yet.
    fn add_warnings(&mut self, mut warnings: Vec<WarningGroup>) {
        warnings.retain(|warning| self.warnings.iter().all(|known| known.kind != warning.kind));
        self.warnings.extend(warnings);
    }

    /// Returns its run if that has failed. The error is the scenario of any other case.
    pub(crate) fn into_failing_run(self) -> Result<FailingRun, Box<Scenario>> {
        // A failure that was forgiven still has its summary.
        if self.verdict == StormVerdict::Fails
            && let Some(summary) = self.failure
        {
            return Ok(FailingRun { scenario: self.scenario, summary: *summary, walk: self.failing_walk });
        }
        Err(Box::new(self.scenario))
    }

    /// Returns whether the test fails because of it.
    pub(crate) fn ends_test(&self) -> bool {
        matches!(self.verdict, StormVerdict::Fails | StormVerdict::TooFewVerdicts(..))
    }
}

/// The cases of a test so far.
#[derive(Debug, Default)]
pub(crate) struct Cases {
    pub(crate) tally: Tally,
    /// The part of the tally that the search has drawn. The rule for verdicts applies to it.
    drawn: UnknownCount,
    pub(crate) walk_count: u64,
    /// The number of groups of ordered runs before the first case.
    pub(crate) ordered_group_count: u64,
    fault_count: u64,
    /// The number of runs with a fault in the cases that the search has drawn.
    runs_with_faults: u64,
    pub(crate) totals: RunTotals,
    /// The number of all cases. The tally may begin anew.
    pub(crate) count: u64,
    /// Whether the search has made the runs that belong to each pass.
    pub(crate) has_runs_of_pass: bool,
    /// The first small walk of the search and its first whole run, until their determinism has been checked.
    pub(crate) unchecked_walk: Option<Scenario>,
    pub(crate) unchecked_run: Option<Scenario>,
    /// The warning that two runs with one seed have sent other bytes.
    pub(crate) bytes_warning: Option<String>,
    /// The warning that a long case was abandoned.
    pub(crate) abandonment_warning: Option<String>,
    /// The first runs that were forgiven each of the things which a pass illustrates.
    pub(crate) examples: Vec<(Forgivable, Scenario)>,
    /// The name of a test whose end only the end of its strategy shows. Its warnings are printed then.
    pub(crate) unreported_name: Option<String>,
}

impl Cases {
    /// Counts a case of the search. If it shows that too few cases have a verdict, it gets the verdict
    /// `TooFewVerdicts`, and the count begins anew. That needs a minimum of cases, so that it rarely happens
    /// by chance.
    pub(crate) fn add(&mut self, case: &mut JudgedCase) {
        self.add_to_tally(case);
        self.drawn.runs += 1;
        self.runs_with_faults += case.runs_with_faults;
        let (StormVerdict::Unknown(cause) | StormVerdict::TooFewVerdicts(_, cause)) = case.verdict else {
            return;
        };

        let is_conclusive = match cause {
            UnknownCause::Faults => {
                self.drawn.by_faults += 1;
                self.drawn.runs >= MIN_STORMS
            }
            UnknownCause::Other => {
                self.drawn.others += 1;
                self.drawn.others >= MIN_OTHER_UNKNOWNS
            }
        };
        if is_conclusive && self.drawn.has_too_many(cause) {
            // A property that accepts this storm goes on, and must get storms with verdicts again.
            case.verdict = StormVerdict::TooFewVerdicts(std::mem::take(&mut self.drawn), cause);
            self.tally = Tally::default();
        }
    }

    /// Counts a case, but not for the rule for verdicts. Runs before or after the search need that, because
    /// passes without faults would make up for storms that prove nothing.
    pub(crate) fn add_to_tally(&mut self, case: &JudgedCase) {
        let (verdict, unknown_cause) = match case.verdict {
            StormVerdict::Passes => (Verdict::Pass, UnknownCause::Other),
            StormVerdict::Fails => (Verdict::Fail, UnknownCause::Other),
            StormVerdict::Unknown(cause) | StormVerdict::TooFewVerdicts(_, cause) => {
                (Verdict::Unknown, cause)
            }
        };

        let JudgedCase { ref warnings, forgiven, .. } = *case;
        self.tally.add(CountedRun { verdict, unknown_cause, unknown_text: "", warnings, forgiven });

        self.count += 1;
        self.add_totals(case);
    }

    /// Counts a case that the budget does not include. Its runs are not among the cases of the tally.
    pub(crate) fn add_further_run(&mut self, case: &JudgedCase) {
        self.walk_count += 1;
        self.add_totals(case);
    }

    /// Counts a group of ordered runs that is no case. Returns its run that has failed, if any.
    pub(crate) fn add_ordered_group(&mut self, group: ChosenWalk) -> Option<FailingRun> {
        let mut totals = RunTotals::default();
        totals.add_walks(group.reach);
        self.totals.add(&totals);
        self.ordered_group_count += 1;
        self.walk_count += group.walk_count;
        self.fault_count += group.fault_count;
        Some(FailingRun::new(group.scenario, group.summary?))
    }

    fn add_totals(&mut self, case: &JudgedCase) {
        self.walk_count += case.walk_count;
        self.fault_count += case.fault_count;
        self.totals.add(&case.totals);

        for (kind, scenario) in &case.examples {
            if self.examples.iter().filter(|(known, _)| known == kind).count() < MAX_EXAMPLES {
                self.examples.push((*kind, scenario.clone()));
            }
        }
    }

    /// Returns whether the search has made the runs that it needs on any machine, however slow or busy.
    pub(crate) fn has_least_runs(&self) -> bool {
        self.runs_with_faults >= LEAST_RUNS_WITH_FAULTS || self.drawn.runs >= MAX_LEAST_CASES
    }

    /// Returns whether the search has drawn any case, and not too many of its cases lack a verdict.
    pub(crate) fn may_pass(&self) -> bool {
        self.drawn.runs > 0 && self.drawn.find_excess().is_none()
    }

    /// Returns the line that warns of a pass which has tried little, if that is due. It begins with a line
    /// break. It counts faults and requests, because one run may have a hundred times as many as another.
    pub(crate) fn warn_of_low_coverage(&self, given: &Scenario) -> String {
        let request_count = self.totals.request_count;
        let request_noun = if given.traits.has_steps { "steps" } else { "requests" };
        let counts = [
            (given.nemesis.is_some(), self.fault_count, ENOUGH_FAULTS, "faults"),
            (request_count > 0, request_count, ENOUGH_REQUESTS, request_noun),
        ];

        let mut lacks = Vec::new();
        for (has_any, count, enough, noun) in counts {
            if has_any && count < enough {
                let [count, enough] = [count, enough].map(format_thousands);
                lacks.push(format!("{count} of the {enough} {noun} that a pass should have"));
            }
        }
        if lacks.is_empty() {
            return String::new();
        }
        format!("\nwarning: low coverage: the test has tried only {}. Raise the budget", lacks.join(", and "))
    }

    /// Returns the lines with its warnings and the `others`, and with what was forgiven.
    pub(crate) fn describe_caveats(&self, others: &[String]) -> String {
        let others = [self.bytes_warning.as_slice(), self.abandonment_warning.as_slice(), others].concat();
        describe_caveats(&self.tally, "case", &others)
    }
}

impl Drop for Cases {
    fn drop(&mut self) {
        let caveats = self.totals.describe_unseen() + &self.describe_caveats(&[]);
        if let Some(name) = &self.unreported_name
            && !caveats.is_empty()
            && !std::thread::panicking()
        {
            print_note(&format!("the property test of `{name}` has ended{caveats}"));
        }
    }
}
