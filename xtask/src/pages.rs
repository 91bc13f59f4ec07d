//! The generators of the pages with measurements.
//! Except for `fidelity-real`, each gives the same text on every machine.

mod demers;
mod explore;
mod fidelity;
mod fidelity_real;
pub mod frontier;
pub mod gossipsub;
pub mod membership;
pub mod overlays;
pub(crate) mod section;
pub mod seeded_runs;
mod shrinking;

/// The page on which four generators have a section each.
const PUBLISHED_FIGURES: &str = "xtask/results/published-figures.md";

/// A generated page, or a generated section of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Page {
    /// Rumour mongering, compared with the tables of 1987 (half a minute).
    Demers,
    /// How many faults each protocol tolerates (half a minute).
    Explore,
    /// The profile `maelstrom`, compared with measurements of Maelstrom.
    Fidelity,
    /// The simulator, compared with real processes (ten minutes; needs the program in the same profile).
    FidelityReal,
    /// Messages and latency of gossip, flood and relay (eleven minutes of CPU time).
    Frontier,
    /// GossipSub, compared with published figures (three minutes of CPU time).
    Gossipsub,
    /// Failure detectors, compared with published figures.
    Membership,
    /// Overlays, trees and push-pull, compared with published figures (two minutes).
    Overlays,
    /// How much `shrink` simulates for 30 failures, and how small they become.
    Shrinking,
}

/// How much a generator simulates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    /// What the page states.
    Full,
    /// Just enough to run all code of the generator.
    Tiny,
}

impl Scale {
    /// Returns the value for this scale.
    pub fn choose<T>(self, full: T, tiny: T) -> T {
        match self {
            Scale::Full => full,
            Scale::Tiny => tiny,
        }
    }

    /// Returns the number of seeds for a row that has `full` on the page.
    pub fn seeds(self, full: u64) -> u64 {
        self.choose(full, 1)
    }

    /// Returns the number of nodes for a row that has `full` on the page.
    pub fn nodes(self, full: u32) -> u32 {
        self.choose(full, full.min(60))
    }
}

/// The result of a generator.
pub struct Generated {
    /// The path of each file in the repository, and its text.
    pub files: Vec<(&'static str, String)>,
    /// The number of figures that miss a goal which they must meet.
    pub missed_goals: usize,
}

impl Generated {
    fn new(file: &'static str, text: String) -> Generated {
        Generated { files: vec![(file, text)], missed_goals: 0 }
    }

    /// Returns the committed page, with `text` as the section of `cargo xtask page {generator}`.
    fn from_section(file: &'static str, generator: &str, text: &str) -> Generated {
        Generated::new(file, section::replace(&committed(file), generator, text))
    }
}

impl Page {
    /// Runs the experiments of the page.
    pub fn generate(self, scale: Scale) -> Generated {
        match self {
            Page::Demers => demers::generate(scale),
            Page::Explore => explore::generate(scale),
            Page::Fidelity => fidelity::generate(scale),
            Page::FidelityReal => fidelity_real::generate(scale),
            Page::Frontier => frontier::generate(scale),
            Page::Gossipsub => gossipsub::generate(scale),
            Page::Membership => membership::generate(scale),
            Page::Overlays => overlays::generate(scale),
            Page::Shrinking => shrinking::generate(scale),
        }
    }
}

/// Returns the text of a page whose tables are generated and whose prose is not.
fn committed(file: &str) -> String {
    let path = crate::root().join(file);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
