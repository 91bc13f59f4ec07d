//! Reads a stored sweep from its folder, to continue, show or compare it.

use std::path::Path;

use super::load::{Loaded, Overrides, assign, builtin_text, load_document};
use super::{Failure, summary};
use crate::protocol::Protocols;
use crate::run::sweep::folder::{MANIFEST, manifest, read_available};
use crate::run::sweep::manifest::{Manifest, id};
use crate::run::sweep::run_line::RunLine;
use crate::run::sweep::vary::Point;
use crate::scenario::document::Document;

/// Loads the scenario in a manifest; `None` if this program cannot run it.
fn load_if_runnable<'a>(
    protocols: &'a Protocols,
    folder: &Path,
    manifest: &Manifest,
) -> Result<Option<Loaded<'a>>, Failure> {
    let name = folder.join(MANIFEST).display().to_string();
    Ok(load_stored(protocols, &name, manifest)?.ok())
}

/// Loads the scenario in a manifest, and restores the name of its external program, if any.
///
/// The outer error means invalid JSON. The inner error means that this build cannot run the scenario.
pub(super) fn load_stored<'a>(
    protocols: &'a Protocols,
    name: &str,
    manifest: &Manifest,
) -> Result<Result<Loaded<'a>, Failure>, Failure> {
    let document = Document::parse(name, &manifest.scenario.0).map_err(Failure::bad_scenario)?;
    Ok(load_document(protocols, name, document, &Overrides::default()).map(|mut loaded| {
        let scenario = &mut loaded.scenario;
        if scenario.program.is_none() {
            scenario.program = manifest.protocol.clone().filter(|name| *name != scenario.protocol.name);
        }
        loaded
    }))
}

/// Returns the stored version of a built-in scenario, if the scenario has changed since the sweep in `folder` began. Returns `None`
/// otherwise, or if the folder holds another sweep.
pub(super) fn original_scenario<'a>(
    protocols: &'a Protocols,
    folder: &Path,
    name: &str,
    current: &Loaded<'_>,
    overrides: &Overrides,
) -> Result<Option<Loaded<'a>>, Failure> {
    let on_disk = manifest(folder).map_err(summary::folder_failure)?.filter(|_| builtin_text(name).is_some());
    let Some(on_disk) = on_disk else { return Ok(None) };
    let Some(original) = load_if_runnable(protocols, folder, &on_disk)? else { return Ok(None) };
    // The stored scenario includes the values of `--set`. If they differ from those of this command, this is another sweep.
    let mut patched = original.document.clone();
    let same_overrides = overrides.set.iter().all(|assignment| assign(&mut patched, assignment).is_ok())
        && patched.root().json() == original.document.root().json();
    let has_changed = id(&original.scenario) != id(&current.scenario);
    Ok((same_overrides && has_changed && original.scenario.name == current.scenario.name).then_some(original))
}

/// Returns `current` adapted for resuming the sweep in `folder`: it lists the engines of the stored runs. If the stored scenario is the
/// same but another version serialized it differently, the stored text and id are kept.
pub(super) fn resume_manifest(
    protocols: &Protocols,
    folder: &Path,
    current: Manifest,
) -> Result<Manifest, Failure> {
    let Some(on_disk) = manifest(folder).map_err(summary::folder_failure)? else { return Ok(current) };
    let is_same = on_disk.id == current.id
        || load_if_runnable(protocols, folder, &on_disk)?
            .is_some_and(|stored| id(&stored.scenario) == current.id);
    let current = Manifest { engines: on_disk.engines, ..current };
    Ok(if is_same { Manifest { id: on_disk.id, scenario: on_disk.scenario, ..current } } else { current })
}

/// A stored sweep: its scenario, manifest and points.
pub(super) struct StoredSweep<'a> {
    pub(super) base: Loaded<'a>,
    pub(super) manifest: Manifest,
    pub(super) points: Vec<Point>,
}

impl<'a> StoredSweep<'a> {
    /// Opens the sweep in a folder.
    pub(super) fn open(protocols: &'a Protocols, folder: &Path) -> Result<StoredSweep<'a>, Failure> {
        let manifest = manifest(folder).map_err(summary::folder_failure)?.ok_or_else(|| {
            let text = format!(
                "{}: this folder contains no sweep; `sweep ... --out DIR` writes one",
                folder.display()
            );
            Failure::usage(text)
        })?;
        if manifest.explore.is_some() {
            let text = format!(
                "{0}: this is an exploration, not a sweep; `merge {0} --out DIR` prints its result",
                folder.display()
            );
            return Err(Failure::usage(text));
        }
        let name = folder.join(MANIFEST).display().to_string();
        let points = manifest.points().map_err(|error| Failure::bad_scenario(format!("{name}: {error}")))?;
        let base = load_stored(protocols, &name, &manifest)??;
        Ok(StoredSweep { base, manifest, points })
    }

    /// Calls `visit` for each stored run, with the index of its combination of varied settings.
    pub(super) fn for_each_run(
        &self,
        folder: &Path,
        visit: &mut dyn FnMut(usize, &RunLine),
    ) -> Result<(), Failure> {
        read_available(folder, &self.manifest, &self.points, visit).map_err(summary::folder_failure)
    }
}
