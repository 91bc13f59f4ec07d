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
pub(crate) const MAX_CRASH_STATES: u32 = 256;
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

impl<D: Data> CrashStates<D> {
    pub(crate) fn new(versions: Vec<D>, durability: Durability) -> CrashStates<D> {
        let mut hashes = IndexSet::default();
        let distinct: Vec<usize> =
            (0..versions.len()).filter(|index| hashes.insert(hash_of(&versions[*index]))).collect();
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
    /// The number [`MAX_CRASH_STATES`] stands for the state with all writes.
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
        let whole = |version: usize| files.iter().map(|file| file.by_version[version]).collect::<Vec<_>>();
        let oldest = whole(0);
        let newest = whole(versions.len() - 1);
        let with_one_other_file = files.iter().enumerate().flat_map(|(index, file)| {
            let others =
                (0..file.contents.len()).flat_map(|content| [(&oldest, content), (&newest, content)]);
            others.filter(move |(pick, content)| pick[index] != *content).map(move |(pick, content)| {
                let mut pick = pick.clone();
                pick[index] = content;
                pick
            })
        });

        let all = std::iter::successors(Some(oldest.clone()), |pick| next_pick(pick, &files));
        let mut picks = IndexSet::default();
        for pick in (0..versions.len()).map(whole).chain(with_one_other_file).chain(all) {
            picks.insert(pick);
            if picks.len() > MAX_STATES {
                break;
            }
        }
        Mixes { versions, files, picks }
    }

    fn to_json(&self, number: usize) -> Json {
        let mut fields = serde_json::Map::new();
        for (file, pick) in self.files.iter().zip(&self.picks[number]) {
            let Content { version, torn_len } = file.contents[*pick];
            let content = match (file.read(&self.versions[version]), torn_len) {
                (Some(Json::Array(entries)), Some(len)) => entries[..len].into(),
                (Some(content), _) => content.clone(),
                (None, _) => continue,
            };
            let Some(name) = &file.name else { return content };
            fields.insert(name.clone(), content);
        }
        Json::Object(fields)
    }
}

/// Returns the combination after `pick`, counting with one digit for each file.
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
        for version in 0..versions.len() {
            let known = file.contents.iter().position(|content| whole[content.version] == whole[version]);
            file.by_version.push(known.unwrap_or(file.contents.len()));
            if known.is_none() {
                file.contents.push(Content { version, torn_len: None });
            }
        }

        for version in 1..versions.len() {
            let Some((synced_len, entries)) = torn_append(whole[0], whole[version]) else { continue };
            for len in synced_len + 1..entries.len() {
                if file.contents.len() > MAX_STATES {
                    return file;
                }

                let is_same = |content: &Content| {
                    let other = whole[content.version].and_then(Json::as_array);
                    other.is_some_and(|other| {
                        other[..content.torn_len.unwrap_or(other.len())] == entries[..len]
                    })
                };

                if !file.contents.iter().any(is_same) {
                    file.contents.push(Content { version, torn_len: Some(len) });
                }
            }
        }
        file
    }

    /// Returns the content of this file in a version, or `None` if the file does not exist there.
    fn read<'a>(&self, version: &'a Json) -> Option<&'a Json> {
        self.name.as_ref().map_or(Some(version), |name| version.get(name))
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
