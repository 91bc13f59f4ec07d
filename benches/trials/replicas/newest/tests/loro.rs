//! loro promises that updates may arrive in any order, and more than once.

use std::collections::BTreeMap;

use loro::{Container, ContainerTrait, ExportMode, LoroDoc, LoroList, LoroMap, LoroText};
use newest::{Action, Edit, Kind, View};
use rumormill::prelude::*;
use rumormill::replicas::{Budget, Order, Replicas};

#[test]
fn replicas() {
    Replicas::new("loro", create, edit, |doc| View::new(doc.get_deep_value()))
        .updates(Order::Any, |doc, update| _ = doc.import(update).unwrap())
        .duplicates()
        .pull(|to, from| _ = to.import(&from.export(ExportMode::updates(&to.oplog_vv())).unwrap()).unwrap())
        .reload(reload)
        .keep_going()
        .assert_pass_within(Budget::Seconds(300));
}

fn create(id: NodeId) -> LoroDoc {
    open(LoroDoc::new(), id)
}

/// Sets the peer, and opens the objects at the root, so that all views have them.
fn open(doc: LoroDoc, id: NodeId) -> LoroDoc {
    doc.set_peer_id(id.0.into()).unwrap();
    for kind in [Kind::Map, Kind::List, Kind::Text] {
        open_root(&doc, kind);
    }
    doc
}

fn open_root(doc: &LoroDoc, kind: Kind) -> Container {
    match kind {
        Kind::Map => doc.get_map("map").to_container(),
        Kind::List => doc.get_list("list").to_container(),
        Kind::Text => doc.get_text("text").to_container(),
    }
}

fn create_object(kind: Kind) -> Container {
    match kind {
        Kind::Map => LoroMap::new().to_container(),
        Kind::List => LoroList::new().to_container(),
        Kind::Text => LoroText::new().to_container(),
    }
}

fn list_children(object: &Container) -> Vec<Container> {
    let values = match object {
        Container::Map(map) => {
            let sorted: BTreeMap<_, _> = map.keys().map(|key| (key.to_string(), map.get(&key))).collect();
            sorted.into_values().collect()
        }
        Container::List(list) => (0..list.len()).map(|index| list.get(index)).collect(),
        _ => Vec::new(),
    };
    values.into_iter().filter_map(|value| value?.into_container().ok()).collect()
}

fn edit(doc: &mut LoroDoc, edit: &Edit) -> Vec<u8> {
    let version = doc.oplog_vv();
    match (edit.find_object(open_root(doc, edit.root), list_children), &edit.action) {
        (Container::Map(map), Action::Insert(letters)) => map.insert(&edit.key(), letters.as_str()).unwrap(),
        (Container::Map(map), &Action::InsertObject(kind)) => {
            _ = map.insert_container(&edit.key(), create_object(kind)).unwrap()
        }
        (Container::Map(map), Action::Remove(_)) => map.delete(&edit.key()).unwrap(),
        (Container::List(list), Action::Insert(letters)) => {
            list.insert(edit.index(list.len()), letters.as_str()).unwrap()
        }
        (Container::List(list), &Action::InsertObject(kind)) => {
            _ = list.insert_container(edit.index(list.len()), create_object(kind)).unwrap()
        }
        (Container::List(list), &Action::Remove(count)) => {
            if let Some((index, length)) = edit.range(count, list.len()) {
                list.delete(index, length).unwrap();
            }
        }
        (Container::Text(text), Action::Insert(letters)) => {
            text.insert(edit.index(text.len_unicode()), letters).unwrap()
        }
        (Container::Text(text), &Action::Remove(count)) => {
            if let Some((index, length)) = edit.range(count, text.len_unicode()) {
                text.delete(index, length).unwrap();
            }
        }
        _ => {}
    }
    doc.commit();
    doc.export(ExportMode::updates(&version)).unwrap()
}

fn reload(doc: &mut LoroDoc, id: NodeId) {
    *doc = open(LoroDoc::from_snapshot(&doc.export(ExportMode::Snapshot).unwrap()).unwrap(), id);
}
