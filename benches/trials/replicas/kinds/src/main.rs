//! Runs one test of a model. The variables of proptest set its seed and its number of cases.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use rumormill::replicas::types::{AddWinsSet, LastWriterMap, SetEdit, Text};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[path = "../../../../../tests/it/crdts"]
mod crdts {
    pub mod models;
}

use crdts::models::last_writer::Writes;
use crdts::models::orswot::Orswot;
use crdts::models::rga::Rga;
use crdts::models::{Code, MODELS};

const BUDGET: Budget = Budget::Cases(200);

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let find = |name| MODELS.iter().find(|model| model.name == name).expect("no model has this name");
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["list"] => {
            for model in MODELS {
                println!("{}\t{}", model.name, model.verdict);
            }
        }
        ["broken", name] => (find(name).test)(Code::Broken, BUDGET),
        ["repaired", name] => (find(name).test)(Code::Repaired, BUDGET),
        ["proptest"] => test_riak_set_by_proptest(),
        ["ready-made", name] => test_ready_made(name),
        ["own-edits", name] => test_own_edits(name),
        _ => panic!(
            "write `list`, `proptest`, `broken MODEL`, `repaired MODEL`, `ready-made TYPE` or `own-edits TYPE`"
        ),
    }
}

#[derive(Clone, Debug)]
enum SetStep {
    Edit(usize, SetEdit),
    Merge(usize, usize),
}

/// Makes up to 59 steps on three replicas with four elements. Each replica then merges the last states of the
/// others, and all must agree.
fn test_riak_set_by_proptest() {
    let step = prop_oneof![
        (0..3usize, 0..4i64).prop_map(|(at, element)| SetStep::Edit(at, SetEdit::Add(element))),
        (0..3usize, 0..4i64).prop_map(|(at, element)| SetStep::Edit(at, SetEdit::Remove(element))),
        (0..3usize, 0..3usize).prop_map(|(to, from)| SetStep::Merge(to, from)),
    ];
    let mut runner = TestRunner::new(ProptestConfig { failure_persistence: None, ..Default::default() });
    let result = runner.run(&prop::collection::vec(step, 0..60), |steps| {
        let mut sets = [1, 2, 3].map(|id| Orswot::new(NodeId(id)));
        for step in steps {
            match step {
                SetStep::Edit(at, edit) => sets[at].edit(&edit),
                SetStep::Merge(to, from) => {
                    if let Ok([ours, theirs]) = sets.get_disjoint_mut([to, from]) {
                        ours.merge(theirs, Code::Broken);
                    }
                }
            }
        }

        let merge_from = |first: usize| {
            let mut merged = Orswot::new(NodeId(4));
            for offset in 0..3 {
                merged.merge(&sets[(first + offset) % 3], Code::Broken);
            }
            merged.read()
        };
        prop_assert_eq!((0..3).map(merge_from).collect::<BTreeSet<_>>().len(), 1);
        Ok(())
    });
    result.unwrap();
}

fn test_ready_made(name: &str) {
    match name {
        "set" => Replicas::of(AddWinsSet, name, Orswot::new, Orswot::edit, |set| set.read())
            .pull(|to, from| to.merge(from, Code::Repaired))
            .assert_pass_within(BUDGET),
        "map" => Replicas::of(LastWriterMap, name, Writes::new, Writes::edit, |map| map.read())
            .updates(Order::Any, Writes::merge)
            .assert_pass_within(BUDGET),
        _ => Replicas::of(
            Text,
            name,
            Rga::new,
            |text, edit| text.splice(edit.chars(), edit.inserted().chars()),
            read,
        )
        .updates(Order::Causal, Rga::receive)
        .assert_pass_within(BUDGET),
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Put(u16, char),
    Remove(u16),
}
impl Update for Edit {}

fn read(text: &mut Rga<char>) -> String {
    text.read().into_iter().collect()
}

/// Tests the same CRDTs for agreement only.
fn test_own_edits(name: &str) {
    let edit_set = |set: &mut Orswot, edit: &Edit| match *edit {
        Edit::Put(element, _) => set.edit(&SetEdit::Add(element.into())),
        Edit::Remove(element) => set.edit(&SetEdit::Remove(element.into())),
    };
    let edit_map = |map: &mut Writes, edit: &Edit| match *edit {
        Edit::Put(key, value) => map.write(&key.to_string(), Some(value as i64)),
        Edit::Remove(key) => map.write(&key.to_string(), None),
    };
    let edit_text = |text: &mut Rga<char>, edit: &Edit| {
        let length = text.read().len();
        let (Edit::Put(position, _) | Edit::Remove(position)) = *edit;
        let index = usize::from(position) % (length + 1);
        match *edit {
            Edit::Put(_, letter) => text.splice(index..index, [letter; 2].into_iter()),
            Edit::Remove(_) => text.splice(index..length.min(index + 2), [].into_iter()),
        }
    };

    match name {
        "set" => Replicas::new(name, Orswot::new, edit_set, |set| set.read())
            .pull(|to, from| to.merge(from, Code::Repaired))
            .assert_pass_within(BUDGET),
        "map" => Replicas::new(name, Writes::new, edit_map, |map| map.read())
            .updates(Order::Any, Writes::merge)
            .assert_pass_within(BUDGET),
        _ => Replicas::new(name, Rga::new, edit_text, read)
            .updates(Order::Causal, Rga::receive)
            .assert_pass_within(BUDGET),
    }
}
