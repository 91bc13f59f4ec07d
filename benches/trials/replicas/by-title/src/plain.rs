//! The plain proptest with which `Replicas` is compared: a random list of steps on three replicas, whose
//! views must be equal at the end. It takes two plain types from rumormill, so that the tests share calls.

use std::fmt::Debug;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use rumormill::prelude::NodeId;
use rumormill::replicas::Order;

#[derive(Clone, Debug)]
enum Step<E> {
    Edit { at: usize, edit: E },
    Deliver { to: usize, from: usize, choice: usize },
    Pull { to: usize, from: usize },
    Reload { at: usize },
}

/// The calls of a library with replicas `R`, edits `E`, updates `U` and views `V`.
pub struct PlainTest<R, E, U, V> {
    pub create: fn(NodeId) -> R,
    pub edit: fn(&mut R, &E) -> U,
    pub view: fn(&mut R) -> V,
    pub receive: fn(&mut R, &U),
    pub pull: Option<fn(&mut R, &mut R)>,
    pub reload: Option<fn(&mut R, NodeId)>,
    pub intention: Option<fn(&V, &E, &V) -> bool>,
}

impl<R, E: Clone + Debug, U, V: PartialEq + Debug> PlainTest<R, E, U, V> {
    /// Tries lists of steps until one fails, and panics with the shrunk list.
    pub fn assert_pass(&self, edits: impl Strategy<Value = E> + 'static, order: Order)
    where
        E: 'static,
    {
        let step = prop_oneof![
            4 => (0..3usize, edits).prop_map(|(at, edit)| Step::Edit { at, edit }),
            4 => (0..3usize, 0..3usize, 0..64usize).prop_map(|(to, from, choice)| Step::Deliver { to, from, choice }),
            self.pull.map_or(0, |_| 2) => (0..3usize, 0..3usize).prop_map(|(to, from)| Step::Pull { to, from }),
            self.reload.map_or(0, |_| 1) => (0..3usize).prop_map(|at| Step::Reload { at }),
        ];
        let mut runner = TestRunner::new(ProptestConfig { failure_persistence: None, ..Default::default() });
        if let Err(error) = runner.run(&prop::collection::vec(step, 0..60), |steps| self.run(&steps, order)) {
            panic!("{error}");
        }
    }

    fn run(&self, steps: &[Step<E>], order: Order) -> Result<(), TestCaseError> {
        let mut replicas = [1, 2, 3].map(|id| (self.create)(NodeId(id)));
        let mut updates = Vec::new();
        // For each replica, the numbers of its updates in the order of their arrival.
        let mut logs = [const { Vec::new() }; 3];

        for (fresh_id, step) in (4..).zip(steps) {
            match *step {
                Step::Edit { at, ref edit } => {
                    logs[at].push(updates.len());
                    let before = self.intention.map(|holds| (holds, (self.view)(&mut replicas[at])));
                    updates.push((self.edit)(&mut replicas[at], edit));
                    if let Some((holds, before)) = before {
                        prop_assert!(holds(&before, edit, &(self.view)(&mut replicas[at])));
                    }
                }
                Step::Deliver { to, from, choice } => {
                    // The oldest missing update keeps the causal order. Otherwise, this is a duplicate.
                    let oldest = logs[from].iter().find(|number| !logs[to].contains(number));
                    let any = logs[from].get(choice % logs[from].len().max(1));
                    if let Some(&number) = if matches!(order, Order::Any) { any } else { oldest.or(any) } {
                        (self.receive)(&mut replicas[to], &updates[number]);
                        logs[to].push(number);
                    }
                }
                Step::Pull { to, from } => {
                    if let (Some(pull), Ok([ours, theirs])) =
                        (self.pull, replicas.get_disjoint_mut([to, from]))
                    {
                        pull(ours, theirs);
                        let missing: Vec<_> =
                            logs[from].iter().copied().filter(|number| !logs[to].contains(number)).collect();
                        logs[to].extend(missing);
                    }
                }
                Step::Reload { at } => {
                    if let Some(reload) = self.reload {
                        reload(&mut replicas[at], NodeId(fresh_id));
                    }
                }
            }
        }

        for (replica, log) in replicas.iter_mut().zip(&logs) {
            for number in (0..updates.len()).filter(|number| !log.contains(number)) {
                (self.receive)(replica, &updates[number]);
            }
        }
        let views = replicas.each_mut().map(self.view);
        prop_assert!(views[0] == views[1] && views[1] == views[2], "{views:?}");
        Ok(())
    }
}
