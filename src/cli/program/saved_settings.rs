//! The options that a saved failure supplies where the command line is silent, and those that it can only ask for.
//!
//! A scenario file starts no program. So it supplies only settings of the simulated machine, and no variable, which could name one.

use std::path::{Component, Path};

use rumormill_core::internal::{SavedDisk, SavedProgram};

use super::ExternalProgramArgs;
use crate::base::text::file_names::to_path;
use crate::cli::system_file::read_document;
use crate::cli::tested_program::saved_program;
use crate::deployment::Deployment;

/// The settings of the nodes' machines with which a failure was saved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::cli) struct SavedSettings {
    disk: Option<SavedDisk>,
    has_clean_env: bool,
}

impl SavedSettings {
    /// Returns the settings of the scenario with this name. They are empty if it has none, or cannot be read.
    pub(in crate::cli) fn of_scenario(name: &str) -> SavedSettings {
        let Some(mut program) = read_document(name).as_ref().and_then(saved_program) else {
            return SavedSettings::default();
        };
        if let Some(disk) = &mut program.disk {
            disk.from.take_if(|folder| !is_below_working_directory(&to_path(folder)));
        }
        SavedSettings { disk: program.disk, has_clean_env: program.clean_env }
    }
}

/// Returns whether a path names nothing but folders of the project. A file from someone else must not copy others to a node.
fn is_below_working_directory(path: &Path) -> bool {
    path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

impl ExternalProgramArgs {
    /// Returns the options with the saved settings that they leave open.
    pub(in crate::cli) fn with_saved(&self, saved: &SavedSettings) -> ExternalProgramArgs {
        let mut args = self.clone();
        if let Some(disk) = &saved.disk
            && self.has_disks()
        {
            args.disk.fill_from(disk);
        }
        args.environment.clean_env |= saved.has_clean_env && self.is_given();
        args
    }

    /// Returns the options for running the scenario with this name.
    pub(in crate::cli) fn for_scenario(&self, name: &str) -> ExternalProgramArgs {
        self.with_saved(&SavedSettings::of_scenario(name))
    }
}

/// Returns the options of a saved run about which neither the `given` ones nor the system file say anything now, as words of a command line.
pub(in crate::cli) fn list_missing_options(
    saved: &SavedProgram,
    given: &SavedProgram,
    file: &Deployment,
) -> Vec<String> {
    let mut words = Vec::new();
    for variable in &saved.env {
        let name = variable.split('=').next();
        let is_given = given.env.iter().any(|other| other.split('=').next() == name);
        let is_in_file = file.env.iter().any(|(name, value)| *variable == format!("{name}={value}"));
        // The scenario itself has the value of a varied one.
        let is_varied = name.is_some_and(|name| file.vary.contains_key(name));
        if !is_given && !is_in_file && !is_varied {
            words.extend(["--env".to_owned(), variable.clone()]);
        }
    }

    let folder_of = |program: &SavedProgram| program.disk.as_ref()?.from.clone();
    if folder_of(given).is_none() {
        words.extend(folder_of(saved).map(|folder| format!("--disk-from={folder}")));
    }
    words
}
