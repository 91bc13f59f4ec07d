//! Reads a stored sweep from its folder, to continue, show or compare it.

use std::path::Path;

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::traits::Traits;

use super::Failure;
use super::load::{LoadedScenario, Overrides, apply_assignment, find_builtin_text, load_document};
use crate::registry::Protocols;
use crate::sweep::folder::{MANIFEST, manifest, read_available};
use crate::sweep::manifest::{Manifest, id};
use crate::sweep::run_line::RunLine;
use crate::sweep::vary::Point;

/// Returns the path of a folder's manifest, for errors.
pub(super) fn manifest_name(folder: &Path) -> String {
    folder.join(MANIFEST).display().to_string()
}

/// Returns all combinations of the varied settings in the manifest of `folder`.
pub(super) fn stored_points(folder: &Path, manifest: &Manifest) -> Result<Vec<Point>, Failure> {
    manifest.points().map_err(|error| Failure::bad_scenario(format!("{}: {error}", manifest_name(folder))))
}

/// Loads the scenario in a manifest, and restores the name of its external program, if any.
///
/// The outer error means invalid JSON. The inner error means that this build cannot run the scenario.
pub(super) fn load_stored_scenario<'a>(
    protocols: &'a Protocols,
    folder: &Path,
    manifest: &Manifest,
) -> Result<Result<LoadedScenario<'a>, Failure>, Failure> {
    let name = &manifest_name(folder);
    let document = Document::parse(name, &manifest.scenario.0).map_err(Failure::bad_scenario)?;
    Ok(load_document(protocols, name, document, &Overrides::default()).map(|mut loaded| {
        let scenario = &mut loaded.scenario;
        let program = manifest.protocol.clone().filter(|name| *name != scenario.protocol.name);
        if scenario.program.is_none() && program.is_some() {
            scenario.program = program;
            scenario.traits =
                if scenario.system.is_some() { Traits::OF_SYSTEMS } else { Traits::OF_PROGRAMS };
        }
        loaded
    }))
}

/// Returns the scenario stored in `folder`, if it is an earlier version of the built-in scenario `name` with
/// the same `--set` values.
pub(super) fn load_original_scenario<'a>(
    protocols: &'a Protocols,
    folder: &Path,
    name: &str,
    current: &LoadedScenario<'_>,
    overrides: &Overrides,
) -> Result<Option<LoadedScenario<'a>>, Failure> {
    let stored = manifest(folder)?.filter(|_| find_builtin_text(name).is_some());
    let Some(stored) = stored else { return Ok(None) };
    let Ok(original) = load_stored_scenario(protocols, folder, &stored)? else { return Ok(None) };

    // The stored scenario includes the values of `--set`.
    // If they differ from those of this command, this is another sweep.
    let mut patched = original.document.clone();
    let has_same_overrides =
        overrides.set.iter().all(|assignment| apply_assignment(&mut patched, assignment).is_ok())
            && patched.root().json() == original.document.root().json();

    let has_changed = id(&original.scenario) != id(&current.scenario);
    let has_same_name = original.scenario.name == current.scenario.name;
    Ok((has_same_name && has_same_overrides && has_changed).then_some(original))
}

/// Returns the manifest with which the sweep in `folder` continues.
/// It is `current`, but names the engine versions of runs that are already stored.
///
/// If an earlier release serialized the same scenario differently, the result keeps the stored scenario text
/// and id.
pub(super) fn resume_manifest(
    protocols: &Protocols,
    folder: Option<&Path>,
    current: Manifest,
) -> Result<Manifest, Failure> {
    let Some(folder) = folder else { return Ok(current) };
    let Some(stored) = manifest(folder)? else { return Ok(current) };
    let is_same = stored.id == current.id
        || load_stored_scenario(protocols, folder, &stored)?
            .is_ok_and(|loaded| id(&loaded.scenario) == current.id);
    let current = Manifest { engines: stored.engines, ..current };
    Ok(if is_same { Manifest { id: stored.id, scenario: stored.scenario, ..current } } else { current })
}

/// A stored sweep: its scenario, manifest and points.
pub(super) struct StoredSweep<'a> {
    pub(super) base: LoadedScenario<'a>,
    pub(super) manifest: Manifest,
    pub(super) points: Vec<Point>,
    folder: &'a Path,
}

impl<'a> StoredSweep<'a> {
    pub(super) fn open(protocols: &'a Protocols, folder: &'a Path) -> Result<StoredSweep<'a>, Failure> {
        let name = folder.display();
        let Some(manifest) = manifest(folder)? else {
            let text = format!("{name}: this folder contains no sweep; `sweep ... --out DIR` writes one");
            return Err(Failure::usage(text));
        };

        if manifest.explore.is_some() {
            return Err(Failure::usage(format!(
                "{name}: this is an exploration, not a sweep; `merge {name} --out DIR` prints its result"
            )));
        }

        let points = stored_points(folder, &manifest)?;
        let base = load_stored_scenario(protocols, folder, &manifest)??;
        Ok(StoredSweep { base, manifest, points, folder })
    }

    /// Calls `visit` for each stored run, with the index of its combination of varied settings.
    pub(super) fn for_each_run(&self, visit: &mut dyn FnMut(usize, &RunLine)) -> Result<(), Failure> {
        Ok(read_available(self.folder, &self.manifest, &self.points, visit)?)
    }
}
