//! The searches that run in this process: the property test and the harness.
//! They use only released calls, so that earlier versions of rumormill can be measured, too.

use std::panic::catch_unwind;
use std::path::PathBuf;

use clap::{Parser, ValueEnum};
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rumormill::run::read;
use rumormill::strategy::Budget;
use rumormill::workload::Verdict;
use rumormill_harness::panics::QuietPanics;
use rustix::time::{ClockId, clock_gettime};

use super::rates::Sample;
use crate::Result;
use crate::subjects::{Subject, list_subjects};

/// Search some seeds, and print the finds and the CPU seconds as JSON.
#[derive(Parser)]
pub(crate) struct Sampling {
    search: LocalSearch,
    /// The name of a scenario of the benchmark, which selects the protocol.
    subject: String,
    /// The scenario file.
    scenario: PathBuf,
    first_seed: u64,
    /// The seed after the last one.
    end_seed: u64,
}

#[derive(Clone, Copy, ValueEnum)]
enum LocalSearch {
    Test,
    Harness,
    /// The whole property test, up to its report. It has a case for each seed, and takes its first seed from
    /// `PROPTEST_RNG_SEED`.
    Whole,
}

impl Sampling {
    pub(crate) fn print_sample(&self) -> Result<()> {
        let subject = list_subjects().into_iter().find(|subject| subject.name == self.subject);
        let subject = subject.ok_or("only hunts can measure a scenario from outside the benchmark")?;
        let scenario_text = std::fs::read_to_string(&self.scenario)?;

        let _quiet = QuietPanics::begin();
        let sample = match self.search {
            LocalSearch::Whole => self.run_whole_test(&subject, &scenario_text)?,
            LocalSearch::Test => self.test_property(&subject, &scenario_text)?,
            LocalSearch::Harness => self.run_harness(&subject, &scenario_text)?,
        };
        println!("{}", serde_json::to_string(&sample)?);
        Ok(())
    }

    /// Draws a case for each seed. Drawing also judges it, so the run that shows its verdict is not timed.
    fn test_property(&self, subject: &Subject, scenario_text: &str) -> Result<Sample> {
        let strategy = (subject.storms)(scenario_text).with_walks();
        let mut runner =
            TestRunner::new(Config { rng_seed: RngSeed::Fixed(self.first_seed), ..Config::default() });
        // The first case does not count, because it begins with runs that are the same in every test.
        strategy.new_tree(&mut runner).map_err(|reason| reason.to_string())?;

        let mut sample = Sample::default();
        for _ in self.first_seed..self.end_seed {
            let start = read_cpu_seconds();
            let tree = strategy.new_tree(&mut runner).map_err(|reason| reason.to_string())?;
            sample.seconds += read_cpu_seconds() - start;
            sample.finds += u64::from(tree.current().run().verdict == Verdict::Fail);
        }
        Ok(sample)
    }

    fn run_whole_test(&self, subject: &Subject, scenario_text: &str) -> Result<Sample> {
        let budget = Budget::Cases((self.end_seed - self.first_seed).try_into()?);
        let storms = subject.storms;
        let start = read_cpu_seconds();
        let has_failed = catch_unwind(|| storms(scenario_text).assert_pass_within(budget)).is_err();
        Ok(Sample { finds: has_failed.into(), seconds: read_cpu_seconds() - start })
    }

    fn run_harness(&self, subject: &Subject, scenario_text: &str) -> Result<Sample> {
        let scenario = read(subject.protocol, "the scenario", scenario_text)?;
        let start = read_cpu_seconds();
        let finds = (subject.harness)(&scenario, self.first_seed..self.end_seed);
        Ok(Sample { finds, seconds: read_cpu_seconds() - start })
    }
}

fn read_cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}
