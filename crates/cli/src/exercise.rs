//! The two exercises on gossip fanout: which runs a solution gets, and how they are judged.
//!
//! In the first exercise, a node forwards each new value to K random peers. Such gossip loses values by
//! chance, so the judge of `broadcast` would fail a correct solution. In the second, it answers `calc_fanout`
//! and `simulate_gossip`. This module reads only the lines of the nodes, and does not know how they were run.

use std::collections::BTreeMap;

use rumormill_engine::workload::{Problem, Verdict};
use rumormill_node::base::text::format_count;
use rumormill_search::judging::summary::programs::ProgramFailure;

use crate::failure::Failure;

mod conduct;
mod formula;
mod forwarding;
mod mistakes;
pub(crate) mod program;
mod randomness;
mod responses;
mod samples;
mod simulation;
mod trial;

pub(crate) use conduct::{Conduct, ConductLog};
use forwarding::Repetition;
use mistakes::{Finding, Mistake};
pub(crate) use trial::Trial;

/// One of the two exercises.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Exercise {
    /// The first exercise: `broadcast` and `read`.
    Gossip,
    /// The second exercise: `calc_fanout` and `simulate_gossip`.
    Probability,
}

impl Exercise {
    pub(crate) const ALL: [Exercise; 2] = [Exercise::Gossip, Exercise::Probability];
}

/// The run of a trial.
pub(crate) struct Attempt {
    pub(crate) conduct: Conduct,
    /// Violations of the protocol of nodes, and the reason why the run was stopped.
    pub(crate) problems: Vec<RunProblem>,
    /// The processes that have ended.
    pub(crate) failures: Vec<ProgramFailure>,
    /// Why this machine was too busy for a run in real time, if it was.
    pub(crate) too_busy: Option<String>,
}

/// A problem that the engine has found.
pub(crate) struct RunProblem {
    pub(crate) problem: Problem,
    /// Whether a correct solution can have it, because of a limit of the run or of the machine.
    pub(crate) is_excusable: bool,
    /// Whether it only says that there were too many messages.
    pub(crate) is_storm: bool,
}

/// The result for one exercise.
pub(crate) enum Grade {
    Solved(Solution),
    Unsolved(Box<FailedTrial>),
}

/// What a report says about a correct solution.
#[derive(Default)]
pub(crate) struct Solution {
    /// The trials that it has passed.
    pub(crate) scope: String,
    /// What it does, as the end of a sentence.
    pub(crate) behaviour: String,
    pub(crate) notes: Vec<String>,
    pub(crate) warnings: Vec<String>,
}

/// The first trial that a program did not pass.
pub(crate) struct FailedTrial {
    pub(crate) name: String,
    pub(crate) attempt: Attempt,
    /// Each mistake with its first example.
    pub(crate) mistakes: BTreeMap<Mistake, String>,
}

impl FailedTrial {
    pub(crate) fn verdict(&self) -> Verdict {
        let Attempt { problems, too_busy, .. } = &self.attempt;
        let is_excused = (too_busy.is_some() || !problems.is_empty())
            && self.mistakes.keys().all(|mistake| mistake.needs_whole_run())
            && problems.iter().all(|problem| problem.is_excusable);
        if is_excused { Verdict::Unknown } else { Verdict::Fail }
    }
}

/// Why the trials of an exercise end early.
enum Stop {
    Unsolved(Box<FailedTrial>),
    Error(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        Stop::Error(failure)
    }
}

/// The runs of the samples of an exercise.
type SampleRuns = Vec<(Trial, Attempt)>;

/// Grades one program.
pub(crate) struct Grader<'a> {
    /// The number of peers to which a node must forward a new value.
    pub(crate) fanout: u32,
    pub(crate) run: &'a dyn Fn(&Trial) -> Result<Attempt, Failure>,
}

impl Grader<'_> {
    /// Grades those of the exercises whose requests the program knows. If it knows none, grades the first.
    pub(crate) fn grade(&self, exercises: &[Exercise]) -> Result<Vec<(Exercise, Grade)>, Failure> {
        let mut known = Vec::new();
        let mut unknown = Vec::new();
        for &exercise in exercises {
            let mut runs = SampleRuns::new();
            for trial in samples::list_samples(exercise) {
                let attempt = (self.run)(&trial)?;
                runs.push((trial, attempt));
            }

            if samples::knows_requests(&runs, self.run)? {
                known.push((exercise, runs));
            } else {
                unknown.push((exercise, runs));
            }
        }

        if known.is_empty() {
            known.extend(unknown.into_iter().next());
        }

        let grade = |(exercise, runs)| match self.check(exercise, runs) {
            Ok(solution) => Ok((exercise, Grade::Solved(solution))),
            Err(Stop::Unsolved(trial)) => Ok((exercise, Grade::Unsolved(trial))),
            Err(Stop::Error(failure)) => Err(failure),
        };
        known.into_iter().map(grade).collect()
    }

    fn check(&self, exercise: Exercise, sample_runs: SampleRuns) -> Result<Solution, Stop> {
        let mut difference = None;
        for (trial, attempt) in sample_runs {
            let conduct = require_pass(&trial, attempt, Vec::new())?;
            difference = difference.or(samples::find_difference(&trial, &conduct));
        }

        let mut solution = match exercise {
            Exercise::Gossip => self.check_gossip()?,
            Exercise::Probability => self.check_probability()?,
        };
        solution.warnings.extend(difference);
        Ok(solution)
    }

    fn check_gossip(&self) -> Result<Solution, Stop> {
        // The large cluster comes first, because only there each mistake differs from all others.
        let large = Trial::of_large_cluster(self.fanout);
        let attempt = (self.run)(&large)?;
        let repetition = Repetition::of(&attempt.conduct, self.fanout);
        let rules = forwarding::Rules { fanout: self.fanout as usize, repetition };
        let findings = rules.check(&large, &attempt.conduct);
        let incomplete = require_pass(&large, attempt, findings)?.count_incomplete_values(&large);

        let mut sizes = Vec::new();
        for trial in Trial::list_small_clusters(self.fanout) {
            let attempt = (self.run)(&trial)?;
            let findings = rules.check(&trial, &attempt.conduct);
            require_pass(&trial, attempt, findings)?;
            sizes.push(trial.nodes.len().to_string());
        }

        let peers = format_count(self.fanout.into(), "random peer");
        let mut solution = Solution {
            scope: format!("2 samples · {} and {}", sizes.join(", "), large.name),
            behaviour: format!("each node forwards a new value once, to {peers}"),
            ..Solution::default()
        };

        if repetition == Repetition::InLaterRounds {
            solution.behaviour = format!("each node forwards a new value to {peers}");
            let warning = "The nodes send a value again in later rounds. Hint 1 allows rounds, but hint 5 advises \
                           against such repeats. Only the first round of each value was checked.";
            solution.warnings.push(warning.to_owned());
        } else if incomplete > 0 {
            let total = trial::VALUES.len();
            solution.notes.push(format!(
                "{incomplete} of {total} values missed a node by chance. That is no mistake: such gossip has no repairs."
            ));
        }
        Ok(solution)
    }

    fn check_probability(&self) -> Result<Solution, Stop> {
        let questions = formula::list_requests().chain(simulation::list_requests());
        let trial = Trial::of_questions(questions.collect());
        let attempt = (self.run)(&trial)?;
        let mut notes = Vec::new();
        let mut findings = Vec::new();
        for reading in [formula::find_reading(&attempt.conduct), simulation::find_reading(&attempt.conduct)] {
            match reading {
                Ok(description) => notes.push(description),
                Err(finding) => findings.push(finding),
            }
        }

        require_pass(&trial, attempt, findings)?;

        let open_cases = (self.run)(&Trial::of_open_cases())?;
        let unanswered = open_cases.conduct.requests.iter().find(|request| request.response.is_none());
        let warning = unanswered.map(|request| {
            format!("The node does not answer {request}. The exercise leaves this case open.")
        });

        Ok(Solution {
            scope: format!("2 samples · {}", trial.name),
            behaviour: "the fanouts follow the formula, and the simulation agrees with ours".to_owned(),
            notes,
            warnings: warning.into_iter().collect(),
        })
    }
}

/// Returns what the nodes did, unless the run has a problem, a wrong response or one of `findings`.
fn require_pass(trial: &Trial, mut attempt: Attempt, findings: Vec<Finding>) -> Result<Conduct, Stop> {
    let mut mistakes = BTreeMap::new();
    for (mistake, example) in findings.into_iter().chain(responses::check(trial, &attempt.conduct)) {
        if attempt.problems.is_empty() || !mistake.needs_whole_run() {
            mistakes.entry(mistake).or_insert(example);
        }
    }

    if mistakes.contains_key(&Mistake::ForwardsTwice) {
        attempt.problems.retain(|problem| !problem.is_storm);
    }

    if mistakes.is_empty() && attempt.problems.is_empty() {
        return Ok(attempt.conduct);
    }

    Err(Stop::Unsolved(Box::new(FailedTrial { name: trial.name.clone(), attempt, mistakes })))
}
