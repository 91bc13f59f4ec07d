//! Random disk contents after a crash.
//! In each function, `versions[0]` is the synced state, followed by unsynced states, oldest first.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use crate::base::rng::Stream;
use crate::node::Data;

mod crash_states;

pub(crate) use crash_states::CrashStates;
pub use crash_states::MAX_CRASH_STATES;

/// Picks the version that survives a crash.
/// The synced version has probability 1/2, because losing all unsynced writes reveals the most bugs.
pub(crate) fn pick_version<'a, T>(versions: &'a [T], stream: &mut Stream) -> &'a T {
    let unsynced_count = versions.len() as u64 - 1;
    if unsynced_count == 0 || stream.below(2) == 0 {
        return &versions[0];
    }
    &versions[1 + stream.below(unsynced_count) as usize]
}

/// Treats each field as a file, and picks its surviving version independently.
/// Returns the synced state if the mix is not a valid `D`.
pub(crate) fn mix_files<D: Data>(versions: &[D], stream: &mut Stream) -> D {
    let files: Vec<Json> = versions.iter().map(to_files).collect();
    from_files(&mix_fields(&files, stream), &versions[0])
}

/// Returns a durable state as JSON, whose fields are the files.
fn to_files<D: Data>(state: &D) -> Json {
    serde_json::to_value(state).expect("with `FilesOnSync`, the durable state must be serializable as JSON")
}

/// Reads a durable state from a mix of files. Returns `synced` if the mix is not a valid `D`.
fn from_files<D: Data>(files: &Json, synced: &D) -> D {
    serde_json::from_str(&files.to_string()).unwrap_or_else(|_| synced.clone())
}

/// Returns the names of the files of all versions, or `None` if the state is one file because a version is no
/// object.
fn field_names(versions: &[Json]) -> Option<BTreeSet<&String>> {
    let mut names = BTreeSet::new();
    for version in versions {
        names.extend(version.as_object()?.keys());
    }
    Some(names)
}

/// Returns the synced length and all entries of a file, if it is a list that has only grown since.
/// For example, `[a]` and `[a, b, c]` give 1 and `[a, b, c]`. A crash may leave only a part of such an
/// append.
fn torn_append<'a>(synced: Option<&Json>, new: Option<&'a Json>) -> Option<(usize, &'a [Json])> {
    let synced = synced?.as_array()?;
    let new = new?.as_array()?;
    let has_only_grown = new.len() > synced.len() && new.starts_with(synced);
    if has_only_grown { Some((synced.len(), new)) } else { None }
}

/// Builds a JSON object in which each field comes from an independently picked version.
/// Any other value is treated as one file.
fn mix_fields(versions: &[Json], stream: &mut Stream) -> Json {
    let Some(names) = field_names(versions) else {
        let file_versions: Vec<_> = versions.iter().map(Some).collect();
        return pick_file(&file_versions, stream).unwrap_or_default();
    };

    let mut fields = serde_json::Map::new();
    for name in names {
        let file_versions: Vec<_> = versions.iter().map(|version| version.get(name)).collect();
        if let Some(content) = pick_file(&file_versions, stream) {
            fields.insert(name.clone(), content);
        }
    }
    Json::Object(fields)
}

/// Picks a version of one file; `None` means that it does not exist.
/// An append to a list may be torn, so that only a prefix is left.
fn pick_file(versions: &[Option<&Json>], stream: &mut Stream) -> Option<Json> {
    let picked = *pick_version(versions, stream);
    let Some((synced_len, entries)) = torn_append(versions[0], picked) else { return picked.cloned() };
    let lost_count = stream.below((entries.len() - synced_len) as u64) as usize;
    Some(entries[..entries.len() - lost_count].into())
}
