//! Lists the states that a crash can leave on a disk, so that `explore` can try each one that the parent
//! module can draw.
//!
//! Scenario files name a state by its number, so the order of the list must not change.
//! State 0 is that of the last finished sync.

use serde_json::Value as Json;

use super::{field_names, from_files, to_files, torn_append};
use crate::base::hash::{IndexSet, hash_of};
use crate::node::{Data, Durability};

/// Maximum number of states of a disk that are tried for a crash after one write.
pub const MAX_CRASH_STATES: u32 = 256;
const MAX_STATES: usize = MAX_CRASH_STATES as usize;

/// The states that a crash can leave on one disk at one moment.
pub(crate) struct CrashStates<D> {
    /// The synced version of the durable state, then the unsynced ones, oldest first.
    versions: Vec<D>,
    states: States,
}

enum States {
    /// The indices of the versions that differ from all earlier ones.
    Whole(Vec<usize>),
    Mixed(Mixes),
}

/// Combinations of old and new files.
struct Mixes {
    versions: Vec<Json>,
    files: Vec<File>,
    /// For each combination, an index into the contents of each file.
    picks: IndexSet<Vec<usize>>,
}

struct File {
    /// The name of the field, or `None` if the whole state is one file.
    name: Option<String>,
    /// The different contents that a crash can leave, the synced one first.
    contents: Vec<Content>,
    /// For each version, the index of its content.
    by_version: Vec<usize>,
}

#[derive(Clone, Copy)]
struct Content {
    version: usize,
    /// The number of entries that are left of a list whose append was torn.
    torn_len: Option<usize>,
}

impl Content {
    /// Returns the entries of this content, if it is a list. `whole` has the file in each version.
    fn entries<'a>(self, whole: &[Option<&'a Json>]) -> Option<&'a [Json]> {
        let entries = whole[self.version]?.as_array()?;
        Some(&entries[..self.torn_len.unwrap_or(entries.len())])
    }
}

impl<D: Data> CrashStates<D> {
    /// Lists the states that a crash can leave. `versions` has the synced state, then the unsynced ones.
    /// With `FilesOnSync`, a state may mix the files of several versions. Otherwise it is one whole version.
    pub(crate) fn new(versions: Vec<D>, durability: Durability) -> CrashStates<D> {
        let mut hashes = IndexSet::default();
        let mut distinct = Vec::new();
        for (index, version) in versions.iter().enumerate() {
            if hashes.insert(hash_of(version)) {
                distinct.push(index);
            }
        }

        let states = if durability == Durability::FilesOnSync && distinct.len() > 1 {
            States::Mixed(Mixes::new(distinct.iter().map(|index| to_files(&versions[*index])).collect()))
        } else {
            States::Whole(distinct)
        };
        CrashStates { versions, states }
    }

    /// Returns the highest number of a state.
    /// It is [`MAX_CRASH_STATES`] only if the list may lack some states.
    pub(crate) fn last_number(&self) -> u32 {
        let count = match &self.states {
            States::Whole(distinct) => distinct.len(),
            States::Mixed(mixes) => mixes.picks.len(),
        };
        (count - 1).min(MAX_STATES) as u32
    }

    /// Returns the state with this number.
    /// The highest possible number, `MAX_STATES`, always stands for the state with all writes.
    pub(crate) fn get(&self, number: u32) -> D {
        let number = number as usize;
        match &self.states {
            _ if number == MAX_STATES => self.versions[self.versions.len() - 1].clone(),
            States::Whole(distinct) => self.versions[distinct[number]].clone(),
            States::Mixed(mixes) => from_files(&mixes.to_json(number), &self.versions[0]),
        }
    }
}

impl Mixes {
    /// Lists the combinations. If there are too many, those that differ least from a whole version are kept.
    fn new(versions: Vec<Json>) -> Mixes {
        let files: Vec<File> = match field_names(&versions) {
            Some(names) => names.into_iter().map(|name| File::new(Some(name.clone()), &versions)).collect(),
            None => vec![File::new(None, &versions)],
        };
        let picks = list_picks(&files, versions.len());
        Mixes { versions, files, picks }
    }

    /// Returns the state that the combination with this number leaves on the disk.
    fn to_json(&self, number: usize) -> Json {
        let mut fields = serde_json::Map::new();
        for (file, pick) in self.files.iter().zip(&self.picks[number]) {
            let Content { version, torn_len } = file.contents[*pick];
            let content = match (file.read(&self.versions[version]), torn_len) {
                (Some(Json::Array(entries)), Some(len)) => entries[..len].into(),
                (Some(content), _) => content.clone(),
                (None, _) => continue,
            };
            // A file without a name is the whole state.
            let Some(name) = &file.name else { return content };
            fields.insert(name.clone(), content);
        }
        Json::Object(fields)
    }
}

/// Lists combinations of file contents, and stops once there are more than [`MAX_STATES`].
///
/// A combination has an index into the contents of each file. The whole versions come first. Next come the
/// oldest and the newest version with the content of one file replaced, and then all other combinations.
fn list_picks(files: &[File], version_count: usize) -> IndexSet<Vec<usize>> {
    let mut picks = IndexSet::default();
    for version in 0..version_count {
        picks.insert(pick_whole(files, version));
        if picks.len() > MAX_STATES {
            return picks;
        }
    }

    let oldest = pick_whole(files, 0);
    let newest = pick_whole(files, version_count - 1);
    for (index, file) in files.iter().enumerate() {
        for content in 0..file.contents.len() {
            for whole in [&oldest, &newest] {
                let mut pick = whole.clone();
                pick[index] = content;
                picks.insert(pick);
                if picks.len() > MAX_STATES {
                    return picks;
                }
            }
        }
    }

    let mut pick = oldest;
    while picks.len() <= MAX_STATES
        && let Some(next) = next_pick(&pick, files)
    {
        picks.insert(next.clone());
        pick = next;
    }
    picks
}

/// Returns the combination in which all files are of one version.
fn pick_whole(files: &[File], version: usize) -> Vec<usize> {
    files.iter().map(|file| file.by_version[version]).collect()
}

/// Returns the combination after `pick`, or `None` after the last one.
/// It counts as with the digits of a number: each file is one digit, and the first file changes fastest.
fn next_pick(pick: &[usize], files: &[File]) -> Option<Vec<usize>> {
    let index = (0..files.len()).find(|index| pick[*index] + 1 < files[*index].contents.len())?;
    let mut next = pick.to_vec();
    next[..index].fill(0);
    next[index] += 1;
    Some(next)
}

impl File {
    fn new(name: Option<String>, versions: &[Json]) -> File {
        let mut file = File { name, contents: Vec::new(), by_version: Vec::new() };
        let whole: Vec<Option<&Json>> = versions.iter().map(|version| file.read(version)).collect();
        file.add_whole_contents(&whole);
        file.add_torn_contents(&whole);
        file
    }

    /// Adds each distinct content of this file to `contents`, and records in `by_version` which content each
    /// version has. `whole` has this file in each version.
    fn add_whole_contents(&mut self, whole: &[Option<&Json>]) {
        for version in 0..whole.len() {
            match self.contents.iter().position(|content| whole[content.version] == whole[version]) {
                Some(index) => self.by_version.push(index),
                None => {
                    self.by_version.push(self.contents.len());
                    self.contents.push(Content { version, torn_len: None });
                }
            }
        }
    }

    /// Adds the different prefixes that a torn append can leave. `whole` has this file in each version.
    /// Stops once the file has more than `MAX_STATES` contents.
    fn add_torn_contents(&mut self, whole: &[Option<&Json>]) {
        for version in 1..whole.len() {
            let Some((synced_len, entries)) = torn_append(whole[0], whole[version]) else { continue };
            for len in synced_len + 1..entries.len() {
                if self.contents.len() > MAX_STATES {
                    return;
                }

                let is_known =
                    self.contents.iter().any(|content| content.entries(whole) == Some(&entries[..len]));
                if !is_known {
                    self.contents.push(Content { version, torn_len: Some(len) });
                }
            }
        }
    }

    /// Returns the content of this file in a version, or `None` if the file does not exist there.
    fn read<'a>(&self, version: &'a Json) -> Option<&'a Json> {
        match &self.name {
            Some(name) => version.get(name),
            None => Some(version),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::base::rng::Key;
    use crate::node::torn_writes::mix_files;

    type Files = BTreeMap<String, Vec<u64>>;

    #[test]
    fn the_listed_states_are_those_that_a_crash_can_draw() {
        for seed in 0..20 {
            let stream = &mut Key::new(seed, "test").stream();
            let mut versions = vec![Files::from([("a".to_owned(), vec![0])])];
            for _ in 0..2 {
                let mut files = versions[versions.len() - 1].clone();
                for name in ["a", "b"] {
                    match stream.below(5) {
                        0 => _ = files.remove(name),
                        1 => _ = files.insert(name.to_owned(), vec![9]),
                        count => files.entry(name.to_owned()).or_default().extend(2..count),
                    }
                }

                versions.push(files);
            }

            let drawn: BTreeSet<Files> = (0..600).map(|_| mix_files(&versions, stream)).collect();
            let states = CrashStates::new(versions.clone(), Durability::FilesOnSync);
            let mut listed: Vec<Files> =
                (0..=states.last_number()).map(|number| states.get(number)).collect();
            assert_eq!(listed[0], versions[0]);
            listed.sort();
            assert_eq!(listed, drawn.into_iter().collect::<Vec<_>>(), "{versions:?}");
        }
    }

    #[test]
    fn of_too_many_mixes_those_with_one_odd_file_are_listed() {
        let files =
            |count: u32, value| (0..count).map(|name| (name.to_string(), vec![value])).collect::<Files>();
        let states =
            |count| CrashStates::new(vec![files(count, 0), files(count, 1)], Durability::FilesOnSync);
        assert_eq!(states(8).last_number(), 255);
        let many = states(40);
        assert_eq!(many.last_number(), MAX_CRASH_STATES);
        let new_files = |number| many.get(number).values().filter(|file| file[0] == 1).count();
        assert_eq!((0..MAX_CRASH_STATES).filter(|number| [1, 39].contains(&new_files(*number))).count(), 80);
    }
}
