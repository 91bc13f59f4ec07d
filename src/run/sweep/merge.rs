//! Merging of the shards of a sweep into one folder.
//!
//! Shards that are missing, overlap or belong to another sweep are reported by name. Their lines are copied unchanged.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use super::folder::{self, Folder, FolderError, FolderState, Line};
use super::manifest::{FORMAT, Manifest, format_seeds};
use super::run_reader::RunReader;
use super::shard::Shard;
use super::vary::Point;
use crate::base::sort;
pub use crate::former_names::merge::*;

/// Error for shards that cannot be merged.
#[derive(Debug, thiserror::Error)]
pub enum MergeError {
    /// A folder cannot be used.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// A folder does not hold a sweep.
    #[error("{0}: there is no {MANIFEST} here; give folders that `sweep --out` wrote", MANIFEST = folder::MANIFEST)]
    NoSweep(String),
    /// Two folders hold parts of different sweeps.
    #[error(
        "{one} and {other} are not parts of the same sweep\n  {differences}\n  \
         (there: {one}, here: {other}); merge only parts of one sweep",
        differences = .differences.join("\n  ")
    )]
    Foreign {
        /// Path of the first folder.
        one: String,
        /// Path of the second folder.
        other: String,
        /// The differences between the two sweeps, one per line.
        differences: Vec<String>,
    },
    /// Two folders hold the same seeds.
    #[error("{one} and {other} both hold the seeds {seeds}; leave one of them out")]
    Overlap {
        /// Path of the first folder.
        one: String,
        /// Path of the second folder.
        other: String,
        /// The seeds in both folders.
        seeds: String,
    },
    /// Some runs are in none of the folders.
    #[error(
        "some runs are missing\n  {missing}\n  {todo}",
        missing = .missing.join("\n  ")
    )]
    Missing {
        /// What is missing, one entry per line.
        missing: Vec<String>,
        /// What the user should do.
        todo: String,
    },
}

/// One of the folders to merge.
#[derive(Debug)]
pub struct Part {
    path: PathBuf,
    manifest: Manifest,
    state: ShardState,
}

/// Whether a folder has all of its runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ShardState {
    Complete,
    Incomplete,
}

impl Part {
    fn name(&self) -> String {
        self.path.display().to_string()
    }
}

/// Reads the manifests of the folders. Returns the manifest of the whole sweep, and the folders in the order of their seeds.
///
/// # Errors
/// Fails if the folders do not form one complete sweep.
pub fn read_parts(folders: &[PathBuf]) -> Result<(Manifest, Vec<Part>), MergeError> {
    let mut parts = folders.iter().map(|path| read_part(path)).collect::<Result<Vec<Part>, MergeError>>()?;
    sort::by_key(&mut parts, |part| (part.manifest.share().start, part.manifest.share().end));
    let first = parts.first().expect("at least one folder is given");
    for other in &parts[1..] {
        let differences = first.manifest.differences_ignoring_shards(&other.manifest);
        if !differences.is_empty() {
            return Err(MergeError::Foreign { one: first.name(), other: other.name(), differences });
        }
    }
    for pair in parts.windows(2) {
        let (earlier, later) = (pair[0].manifest.share(), pair[1].manifest.share());
        if later.start < earlier.end {
            let seeds = format_seeds(&(later.start..earlier.end.min(later.end)));
            return Err(MergeError::Overlap { one: pair[0].name(), other: pair[1].name(), seeds });
        }
    }
    let missing = describe_missing(&first.manifest.seeds, &parts);
    if !missing.is_empty() {
        return Err(MergeError::Missing { missing, todo: advice(&parts) });
    }
    let engines: BTreeSet<u32> = parts.iter().flat_map(|part| part.manifest.engines.clone()).collect();
    let engines = engines.into_iter().collect();
    Ok((Manifest { shard: None, format: FORMAT, engines, ..first.manifest.clone() }, parts))
}

/// Returns the seeds that are in none of the ranges. The ranges must be sorted and must not overlap.
fn gaps(seeds: &Range<u64>, ranges: impl Iterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let (mut gaps, mut covered_until) = (Vec::new(), seeds.start);
    for range in ranges {
        gaps.push(covered_until..range.start);
        covered_until = range.end;
    }
    gaps.push(covered_until..seeds.end);
    gaps.retain(|gap| !gap.is_empty());
    gaps
}

fn read_part(path: &Path) -> Result<Part, MergeError> {
    let name = || path.display().to_string();
    let manifest = folder::manifest(path)?.ok_or_else(|| MergeError::NoSweep(name()))?;
    let state = if path.join(folder::RUNS).exists() { ShardState::Complete } else { ShardState::Incomplete };
    Ok(Part { path: path.to_owned(), manifest, state })
}

/// Describes the missing runs, one entry per line.
fn describe_missing(seeds: &Range<u64>, parts: &[Part]) -> Vec<String> {
    let incomplete = parts.iter().filter(|part| part.state == ShardState::Incomplete);
    let incomplete = incomplete.map(|part| format!("{} is not complete", part.name()));
    let gaps = gaps(seeds, parts.iter().map(|part| part.manifest.share()));
    incomplete
        .chain(gaps.iter().map(|gap| format!("the seeds {} are in none of the folders", format_seeds(gap))))
        .collect()
}

/// Returns advice on how to get the missing runs. It names the missing shards if all folders agree on the number of shards.
fn advice(parts: &[Part]) -> String {
    let shard = |part: &Part| part.manifest.shard;
    let Some(count) = parts.iter().find_map(shard).map(Shard::count) else {
        return "repeat the command that started this sweep: the sweep continues where it stopped".to_owned();
    };
    if parts.iter().any(|part| shard(part).is_none_or(|shard| shard.count() != count)) {
        return "also give the folders that hold these seeds, or run these seeds first".to_owned();
    }
    let is_done = |wanted: Shard| {
        parts.iter().any(|part| part.state == ShardState::Complete && shard(part) == Some(wanted))
    };
    let missing = Shard::all(count).filter(|shard| !is_done(*shard)).map(|shard| shard.number().to_string());
    let missing: Vec<String> = missing.collect();
    format!(
        "run the commands of these shards again: {0} of {count} (in Slurm: --array={0}); interrupted shards continue where they stopped",
        missing.join(",")
    )
}

/// How a merge ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Merged {
    /// All runs were copied.
    Whole,
    /// The merge was stopped after this number of runs. The next merge continues there.
    Stopped(u64),
}

/// Copies the runs of all folders to the folder `target`, and passes them to `visit`, each with the index of its point. Ends early once `stop`
/// is set.
///
/// # Errors
/// Fails if a run is missing or damaged, or if a folder cannot be used.
pub fn merge<L: Line>(
    manifest: &Manifest,
    parts: &[Part],
    points: &[Point],
    target: &Path,
    stop: &AtomicBool,
    mut visit: impl FnMut(usize, &L),
) -> Result<Merged, FolderError> {
    let FolderState::Open(mut folder) = Folder::open(target, manifest, points, &mut visit)? else {
        return Ok(Merged::Whole);
    };
    let already_merged = folder.runs;
    let open = |part: &Part| {
        Ok((part.manifest.share(), RunReader::open(&part.path.join(folder::RUNS), part.manifest.format)?))
    };
    let mut sources = parts.iter().map(open).collect::<Result<Vec<_>, FolderError>>()?;
    let mut runs_read = 0;
    for (point_index, point) in points.iter().enumerate() {
        for (seeds, reader) in &mut sources {
            for seed in seeds.clone() {
                if stop.load(Ordering::Relaxed) {
                    return Ok(Merged::Stopped(folder.runs));
                }
                let record: L = reader.expect_run(seed, point)?;
                runs_read += 1;
                if runs_read > already_merged {
                    folder.append(&record)?;
                    visit(point_index, &record);
                }
            }
        }
    }
    sources.into_iter().try_for_each(|(_, reader)| reader.expect_end())?;
    folder.finish().map(|()| Merged::Whole)
}
