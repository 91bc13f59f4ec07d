//! automerge 0.5.10: a saved document cannot be loaded. Fixed in 0.5.11.

use std::collections::BTreeMap;

use automerge::transaction::Transactable;
use automerge::{ActorId, AutoCommit, ROOT, ReadDoc};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Put { key: String, value: i64 },
    Delete { key: String },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new("automerge-load", |id| AutoCommit::new().with_actor(to_actor(id)), edit, view)
        .pull(|to, from| _ = to.merge(from).unwrap())
        .reload(|doc, id| *doc = AutoCommit::load(&doc.save()).unwrap().with_actor(to_actor(id)))
        .assert_pass_within(Budget::Seconds(5));
}

// The library's calls.

fn to_actor(id: NodeId) -> ActorId {
    ActorId::from(&id.0.to_be_bytes()[..])
}

fn edit(doc: &mut AutoCommit, edit: &Edit) {
    match edit {
        Edit::Put { key, value } => doc.put(ROOT, key, *value).unwrap(),
        Edit::Delete { key } => doc.delete(ROOT, key).unwrap(),
    }
    doc.commit();
}

fn view(doc: &mut AutoCommit) -> BTreeMap<String, i64> {
    doc.map_range(ROOT, ..).map(|item| (item.key.to_owned(), item.value.to_i64().unwrap())).collect()
}
