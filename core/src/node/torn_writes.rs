//! Random disk contents after a crash. In each function, `versions[0]` is the synced state, followed by unsynced states, oldest first.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use crate::base::rng::Stream;
use crate::node::Data;

/// Picks the version that survives a crash. The synced version has probability 1/2, because losing all unsynced writes reveals the most bugs.
pub(crate) fn pick_version<'a, T>(versions: &'a [T], stream: &mut Stream) -> &'a T {
    let unsynced_count = versions.len() as u64 - 1;
    let keeps_unsynced = unsynced_count > 0 && stream.below(2) == 1;
    &versions[if keeps_unsynced { 1 + stream.below(unsynced_count) as usize } else { 0 }]
}

/// Treats each field as a file, and picks its surviving version independently. Returns the synced state if the mix is not a valid `D`.
pub(crate) fn mix_files<D: Data>(versions: &[D], stream: &mut Stream) -> D {
    let to_json = |state| {
        serde_json::to_value(state)
            .expect("with `FilesOnSync`, the durable state must be serializable as JSON")
    };
    let mixed = mix_fields(&versions.iter().map(to_json).collect::<Vec<_>>(), stream);
    serde_json::from_str(&mixed.to_string()).unwrap_or_else(|_| versions[0].clone())
}

/// Builds a JSON object in which each field comes from an independently picked version. Any other value is treated as one file.
fn mix_fields(versions: &[Json], stream: &mut Stream) -> Json {
    if !versions.iter().all(Json::is_object) {
        return pick_file(&versions.iter().map(Some).collect::<Vec<_>>(), stream).unwrap_or_default();
    }
    let objects = versions.iter().filter_map(Json::as_object);
    let names: BTreeSet<&String> = objects.flat_map(|object| object.keys()).collect();
    let pick_field = |name: &String| {
        let file_versions: Vec<_> = versions.iter().map(|version| version.get(name)).collect();
        Some((name.clone(), pick_file(&file_versions, stream)?))
    };
    Json::Object(names.into_iter().filter_map(pick_field).collect())
}

/// Picks a version of one file; `None` means that it does not exist. An append to a list may be torn, so that only a prefix is left.
fn pick_file(versions: &[Option<&Json>], stream: &mut Stream) -> Option<Json> {
    match (versions[0], *pick_version(versions, stream)) {
        (Some(Json::Array(old)), Some(Json::Array(new))) if new.len() > old.len() && new.starts_with(old) => {
            let lost_count = stream.below((new.len() - old.len()) as u64) as usize;
            Some(new[..new.len() - lost_count].into())
        }
        (_, picked) => picked.cloned(),
    }
}
