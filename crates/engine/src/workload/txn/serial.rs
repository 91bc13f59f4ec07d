//! A store that executes one transaction after the other.
//! Every correct store must look like this to its clients.

use super::step::{Step, Store};
use crate::base::hash::IndexMap;
use crate::base::value::Value;

/// A store without concurrency: a map from each key to its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Serial<S: Store>(IndexMap<Value, S::Held>);

impl<S: Store> Default for Serial<S> {
    fn default() -> Serial<S> {
        Serial(IndexMap::default())
    }
}

impl<S: Store> Serial<S> {
    /// Executes the steps in order. Returns them with the results of the reads.
    pub fn run(&mut self, steps: &[Step<S>]) -> Vec<Step<S>> {
        steps.iter().map(|step| self.apply_step(step)).collect()
    }

    fn apply_step(&mut self, step: &Step<S>) -> Step<S> {
        match step {
            Step::Read { key, .. } => Step::Read { key: key.clone(), seen: self.0.get(key).cloned() },
            Step::Write { key, value } => {
                let content = S::written(self.0.swap_remove(key), value.clone());
                self.0.insert(key.clone(), content);
                step.clone()
            }
        }
    }
}
