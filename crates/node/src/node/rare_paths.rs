//! Decides whether a handler takes a [rare path](super::Context::rare_path), and counts how often each is
//! taken.
//!
//! Only the simulator has such a switch. It knows no scenario, and its draws change no other random number.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::adapters::EVEN_PATHS;
use super::{Node, Outbox};
use crate::base::hash::stable_hash;
use crate::base::ratio::Chance;
use crate::base::rng::Key;
use crate::base::time::Time;

/// The probabilities of which a seed draws one for each path. Half are 0, because one path can hide the bug
/// of another. None is 1, so that a node that retries makes progress.
const DRAWN_CHANCES: [f64; 6] = [0.0, 0.0, 0.0, 0.03, 0.25, MAX_LASTING_CHANCE];

/// The probability of the [`EVEN_PATHS`] in each run.
const EVEN_CHANCE: f64 = 0.5;

/// Maximum probability of a path that has been taken [`MAX_FORCED_USES`] times. So every retry ends, whether
/// it is a loop in a handler or an exchange of messages.
const MAX_LASTING_CHANCE: f64 = 0.75;

/// Maximum number of times in a run that a path is taken with a probability above [`MAX_LASTING_CHANCE`].
const MAX_FORCED_USES: u64 = 20;

/// The probabilities of the rare paths in a run.
#[derive(Clone, Debug, PartialEq)]
pub enum RarePathChances {
    /// The seed draws one for each path.
    Drawn,
    /// By name. Other paths are never taken.
    Listed(BTreeMap<String, Chance>),
}

/// A path about which a node has asked.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct RarePathUse {
    /// The name in the node's code.
    pub name: &'static str,
    /// The probability of a yes in this run.
    pub chance: Chance,
    /// How often the answer was yes.
    pub taken_count: u64,
    name_hash: u64,
    /// A random word that identifies the handler that asked last.
    last_handler: u64,
    /// How often that handler has asked.
    question_count: u64,
}

impl RarePathUse {
    /// Returns the probability of the next yes, which is limited once the path has been taken often.
    fn current_chance(&self) -> Chance {
        match Chance::new(MAX_LASTING_CHANCE) {
            Some(limit) if self.taken_count >= MAX_FORCED_USES => self.chance.min(limit),
            Some(_) | None => self.chance,
        }
    }
}

#[derive(Clone)]
struct SwitchState {
    chances: RarePathChances,
    seed: u64,
    until: Time,
    uses: Vec<RarePathUse>,
}

/// The rare paths of one run. Clones share their counts, which so survive the panic of a handler.
#[derive(Clone)]
pub struct RarePathSwitch(Arc<Mutex<SwitchState>>);

impl RarePathSwitch {
    /// Creates a switch that always says no after `until`.
    pub fn new(chances: RarePathChances, seed: u64, until: Time) -> RarePathSwitch {
        RarePathSwitch(Arc::new(Mutex::new(SwitchState { chances, seed, until, uses: Vec::new() })))
    }

    /// Returns a copy that shares nothing with this switch.
    #[must_use]
    pub fn snapshot(&self) -> RarePathSwitch {
        RarePathSwitch(Arc::new(Mutex::new(self.lock().clone())))
    }

    /// Returns the paths about which nodes have asked, ordered by name.
    pub fn list_uses(&self) -> Vec<RarePathUse> {
        self.lock().uses.clone()
    }

    /// Returns whether the current handler takes the rare path `name`, and counts the use if so.
    /// The path is listed for `list_uses` even if the answer is no. `identify` returns a random word that is
    /// the same throughout the handler.
    pub fn decide(&self, name: &'static str, host_time: Time, identify: &mut dyn FnMut() -> u64) -> bool {
        let mut state = self.lock();
        let is_over = host_time > state.until;
        let path = state.find_or_add(name);
        if is_over || path.chance == Chance::NEVER {
            return false;
        }

        // A handler may ask several times, and each of its questions gets a draw of its own.
        let handler = identify();
        if path.last_handler != handler {
            path.last_handler = handler;
            path.question_count = 0;
        }
        path.question_count += 1;

        let key = Key::new(handler, "rare").with(path.name_hash).with(path.question_count);
        let is_taken = key.stream().chance(path.current_chance());
        if is_taken {
            path.taken_count += 1;
        }
        is_taken
    }

    fn lock(&self) -> MutexGuard<'_, SwitchState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SwitchState {
    /// Returns the record of a path. On first use, it chooses the path's probability for this run, and
    /// inserts the record in the order of names.
    fn find_or_add(&mut self, name: &'static str) -> &mut RarePathUse {
        // Each write to a stream asks. Most names differ in length, so this is faster than a binary search.
        if let Some(index) = self.uses.iter().position(|path| path.name == name) {
            return &mut self.uses[index];
        }

        let name_hash = stable_hash(name);
        let chance = match &self.chances {
            RarePathChances::Drawn if EVEN_PATHS.contains(&name) => Chance::new(EVEN_CHANCE),
            RarePathChances::Drawn => {
                let mut stream = Key::new(self.seed, "paths").with(name_hash).stream();
                Chance::new(stream.pick_one(&DRAWN_CHANCES))
            }
            RarePathChances::Listed(chances) => chances.get(name).copied(),
        };

        // If the chances are listed, a path that the list lacks is never taken.
        let chance = chance.unwrap_or(Chance::NEVER);
        let path =
            RarePathUse { name, chance, taken_count: 0, name_hash, last_handler: 0, question_count: 0 };
        let index = self.uses.partition_point(|path| path.name < name);
        self.uses.insert(index, path);
        &mut self.uses[index]
    }
}

/// The switch of an outbox, if its run has one.
#[derive(Clone)]
pub(crate) struct SwitchSlot(pub(crate) Option<RarePathSwitch>);

/// Prints the same in all runs, because a node can print its context, and a saved failure must repeat.
impl fmt::Debug for SwitchSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SwitchSlot").finish_non_exhaustive()
    }
}

/// Returns an outbox whose handlers ask this switch about rare paths.
pub fn with_rare_paths<N: Node>(mut outbox: Outbox<N>, switch: Option<RarePathSwitch>) -> Outbox<N> {
    outbox.rare_paths.0 = switch;
    outbox
}
