//! Searches an order of each key's versions that closes no cycle.
//! The problem is NP-complete, so the search has a budget of steps.
//!
//! It starts from the order of the responses, and looks only at pairs of versions that the current order gets
//! wrong. First it adds each pair whose reverse would close a cycle, until nothing changes. Then it guesses.
//! After a wrong guess it undoes only what depends on that guess (Ginsberg, "Dynamic Backtracking", 1993), so
//! independent parts of a history are not searched again.

use std::collections::{BTreeSet, VecDeque};

use super::constraints::{Constraints, EdgeCause, VersionPair};
use super::ordered_graph::{Edge, OrderedGraph};

/// Why a search found no order.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NoOrder {
    /// There is none, not even for these transactions alone. They are sorted.
    Impossible(Vec<usize>),
    /// The budget ran out.
    Undecided,
}

/// Searches an order that satisfies `constraints`. Subtracts the steps that it took from `budget`.
/// It first adds only the version orders that are forced, and then guesses the rest. If the known edges alone
/// form a cycle, the transactions of that cycle are the proof that there is no order.
pub(super) fn find_order(constraints: &Constraints<'_>, budget: &mut u64) -> Result<(), NoOrder> {
    let graph = match constraints.known_graph() {
        Ok(graph) => graph,
        Err(cycle) => {
            *budget = budget.saturating_sub(constraints.txn_count() as u64);
            let txns: BTreeSet<usize> =
                cycle.iter().filter_map(|edge| constraints.txn_of(edge.from)).collect();
            return Err(NoOrder::Impossible(txns.into_iter().collect()));
        }
    };

    let mut search = Search::new(constraints, graph, *budget);
    let result = search.repair(Mode::Infer).and_then(|()| search.repair(Mode::Guess));
    *budget = budget.saturating_sub(search.graph.steps);
    result
}

/// What to do with two versions that may still have either order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Infer,
    Guess,
}

/// An order of two versions that was guessed or inferred.
struct Choice {
    pair: VersionPair,
    /// Why the reverse order is impossible. A guess rests only on itself.
    basis: Basis,
    /// For a guess, the choices that rest on it, including itself.
    dependents: Vec<usize>,
    is_undone: bool,
}

/// What a cycle rests on.
#[derive(Default)]
struct Basis {
    txns: Vec<usize>,
    /// The choices whose edges are in the cycle.
    choices: Vec<usize>,
    /// The guesses that these choices rest on.
    guesses: BTreeSet<usize>,
}

struct Search<'c, 'a> {
    constraints: &'c Constraints<'a>,
    graph: OrderedGraph<EdgeCause>,
    budget: u64,
    /// All choices so far, also those that were undone: later choices may name them in their basis.
    choices: Vec<Choice>,
    keys_by_txn: Vec<Vec<usize>>,
    /// The keys to check, because one of their transactions has moved.
    queue: VecDeque<usize>,
    is_queued: Vec<bool>,
}

impl<'c, 'a> Search<'c, 'a> {
    /// Prepares a search of at most `budget` steps, and indexes the keys that each transaction reads or
    /// writes.
    fn new(constraints: &'c Constraints<'a>, graph: OrderedGraph<EdgeCause>, budget: u64) -> Self {
        let mut keys_by_txn = vec![Vec::new(); constraints.txn_count()];
        for (key, known) in constraints.keys.iter().enumerate() {
            for version in &known.versions {
                for txn in version.readers.iter().chain([&version.writer]) {
                    keys_by_txn[*txn].push(key);
                }
            }
        }

        let queue = VecDeque::new();
        let is_queued = vec![false; constraints.keys.len()];
        Search { constraints, graph, budget, choices: Vec::new(), keys_by_txn, queue, is_queued }
    }

    fn enqueue(&mut self, key: usize) {
        if !self.is_queued[key] {
            self.is_queued[key] = true;
            self.queue.push_back(key);
        }
    }

    /// Orders the pairs of versions for which the graph's current order satisfies neither direction.
    /// Checks all keys, and checks a key again when one of its transactions moves. It is enough to check
    /// versions whose writers are neighbours in the order. `Mode::Infer` leaves a pair open if both
    /// directions are possible.
    fn repair(&mut self, mode: Mode) -> Result<(), NoOrder> {
        let constraints = self.constraints;
        for key in 0..constraints.keys.len() {
            self.enqueue(key);
        }

        while let Some(key) = self.queue.pop_front() {
            self.is_queued[key] = false;
            let versions = &constraints.keys[key].versions;
            let mut sorted: Vec<usize> = (0..versions.len()).collect();
            sorted.sort_by_key(|version| self.graph.label(versions[*version].writer));

            for &[older, newer] in sorted.array_windows() {
                let pair = VersionPair { key, older, newer };
                self.spend(1 + versions[pair.older].readers.len())?;
                // Choices in this loop move writers, so `sorted` may be outdated. Check both directions.
                if !constraints.is_satisfied(pair, &self.graph)
                    && !constraints.is_satisfied(pair.reversed(), &self.graph)
                {
                    self.choose(pair, mode)?;
                }
            }
        }
        Ok(())
    }

    /// Counts `steps`, and fails if the budget is exceeded.
    fn spend(&mut self, steps: usize) -> Result<(), NoOrder> {
        self.graph.steps += steps as u64;
        if self.graph.steps > self.budget { Err(NoOrder::Undecided) } else { Ok(()) }
    }

    /// Decides the order of the two versions of `pair`, and adds its edges to the graph.
    /// If one order would close a cycle, takes the other. If both are possible, `Mode::Infer` does nothing,
    /// and `Mode::Guess` takes the one that moves fewer vertices.
    fn choose(&mut self, pair: VersionPair, mode: Mode) -> Result<(), NoOrder> {
        // The number that `record` will give to this choice.
        let id = self.choices.len();
        let (pair, basis) = match self.constraints.probe((pair, id), &mut self.graph) {
            Err(cycle) => (pair.reversed(), self.basis_of(&cycle)),
            Ok(moves) => match self.constraints.probe((pair.reversed(), id), &mut self.graph) {
                Err(cycle) => (pair, self.basis_of(&cycle)),
                Ok(_) if mode == Mode::Infer => return Ok(()),
                Ok(reversed_moves) => {
                    let guess = if reversed_moves < moves { pair.reversed() } else { pair };
                    // A guess rests only on itself.
                    (guess, Basis { guesses: BTreeSet::from([id]), ..Basis::default() })
                }
            },
        };

        let id = self.record(pair, basis);
        self.apply_choice(id)
    }

    /// Adds the edges of a recorded choice, and reverses guesses for as long as the edges close a cycle.
    /// Fails if a cycle rests on no guess, which proves that there is no order, or if the budget runs out.
    fn apply_choice(&mut self, id: usize) -> Result<(), NoOrder> {
        let mut pending = vec![id];
        while let Some(id) = pending.pop() {
            self.spend(1)?;
            if self.choices[id].is_undone {
                continue;
            }

            let Err(cycle) = self.add_edges(id) else { continue };
            // The edges are added in two groups, and the first may already be in the graph.
            self.remove_edges(id);

            // Reverse the latest guess that the cycle rests on.
            // Then try this choice again, unless it rested on that guess.
            let mut basis = self.basis_of(&cycle);
            let Some(guess) = basis.guesses.pop_last() else {
                return Err(NoOrder::Impossible(self.txns_behind(&basis)));
            };

            // A guess is among its own dependents, so this undoes the guess, too.
            for dependent in std::mem::take(&mut self.choices[guess].dependents) {
                self.choices[dependent].is_undone = true;
                self.remove_edges(dependent);
            }

            let reversal = self.record(self.choices[guess].pair.reversed(), basis);
            pending.push(id);
            pending.push(reversal);
        }
        Ok(())
    }

    /// Returns what `cycle` rests on: its transactions, the choices that added its edges, and their guesses.
    /// The edges of a choice that is only being probed contribute no choice. The work counts as steps of the
    /// search.
    fn basis_of(&mut self, cycle: &[Edge<EdgeCause>]) -> Basis {
        let mut basis = Basis::default();
        for edge in cycle {
            if let Some(txn) = self.constraints.txn_of(edge.from) {
                basis.txns.push(txn);
            }
            if let EdgeCause::Pair(id, _) = edge.cause
                && let Some(choice) = self.choices.get(id)
            {
                basis.choices.push(id);
                basis.guesses.extend(&choice.basis.guesses);
                self.graph.steps += choice.basis.guesses.len() as u64;
            }
        }
        basis
    }

    /// Records a choice without adding its edges, and returns its number.
    /// The choice becomes a dependent of each guess in `basis`, and its key is queued for another check.
    fn record(&mut self, pair: VersionPair, basis: Basis) -> usize {
        // Choices are kept until the end. Their price in steps limits the memory of a search.
        const STEPS_PER_CHOICE: u64 = 100;
        self.graph.steps += STEPS_PER_CHOICE;
        let id = self.choices.len();
        let guesses = basis.guesses.clone();
        self.choices.push(Choice { pair, basis, dependents: Vec::new(), is_undone: false });
        for guess in guesses {
            self.choices[guess].dependents.push(id);
        }

        self.enqueue(pair.key);
        id
    }

    /// Adds the edges of a choice, and queues the keys of the transactions that move.
    /// Fails with the cycle that the edges would close.
    fn add_edges(&mut self, id: usize) -> Result<(), Vec<Edge<EdgeCause>>> {
        for edges in self.constraints.edges(self.choices[id].pair, id) {
            for vertex in self.graph.add(&edges)? {
                let Some(txn) = self.constraints.txn_of(vertex) else { continue };
                for index in 0..self.keys_by_txn[txn].len() {
                    self.enqueue(self.keys_by_txn[txn][index]);
                }
            }
        }
        Ok(())
    }

    fn remove_edges(&mut self, id: usize) {
        for edges in self.constraints.edges(self.choices[id].pair, id) {
            if let Some(edge) = edges.first() {
                self.graph.remove(edge.to, |cause| cause == edge.cause);
            }
        }
    }

    /// Returns the transactions of `basis`, and of all choices that led to it.
    fn txns_behind(&self, basis: &Basis) -> Vec<usize> {
        let mut txns: BTreeSet<usize> = basis.txns.iter().copied().collect();
        let mut pending = basis.choices.clone();
        let mut visited = BTreeSet::new();
        while let Some(id) = pending.pop() {
            if visited.insert(id) {
                let Choice { pair, basis, .. } = &self.choices[id];
                let (older, newer) = self.constraints.versions(*pair);
                txns.extend(basis.txns.iter().chain([&older.writer, &newer.writer]));
                pending.extend(&basis.choices);
            }
        }
        txns.into_iter().collect()
    }
}
