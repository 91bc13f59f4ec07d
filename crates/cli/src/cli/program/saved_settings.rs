//! The options that a saved failure supplies where the command line is silent, and those that it can only ask
//! for.
//!
//! A scenario file starts no program.
//! So it supplies only settings of the simulated machine, and no variable, which could name one.

use std::path::Path;

use rumormill_engine::scenario::saved_program::{SavedDisk, SavedProgram};
use rumormill_engine::scenario::system::SystemChoices;
use rumormill_node::base::text::file_names::to_path;
use rumormill_programs::deployment::Deployment;

use super::ExternalProgramArgs;
use crate::cli::system_file::read_document;
use crate::cli::tested_program::saved_program;
use crate::report::commands::to_public_option;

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

/// Returns whether a folder exists strictly below the working directory, after links are resolved.
/// A file from someone else must not copy others to a node.
fn is_below_working_directory(path: &Path) -> bool {
    let (Ok(folder), Ok(here)) = (path.canonicalize(), Path::new(".").canonicalize()) else { return false };
    folder.is_dir() && folder != here && folder.starts_with(here)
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

/// Returns the options of a saved run about which neither the `given` ones nor the system file say anything
/// now, as words of a command line.
///
/// Variables have only their names, because an old file may have a secret.
pub(in crate::cli) fn list_missing_options(
    saved: &SavedProgram,
    given: &SavedProgram,
    file: Option<&Deployment>,
    choices: Option<&SystemChoices>,
) -> Vec<String> {
    let mut words = Vec::new();
    for variable in &saved.env {
        let name = to_variable_name(variable);
        let is_given = given.env.iter().any(|other| to_variable_name(other) == name);
        let value_in_file = file.and_then(|file| file.env.get(name));
        let is_in_file = value_in_file.is_some_and(|value| *variable == format!("{name}={value}"));
        let is_in_scenario = choices.is_some_and(|choices| choices.settings.contains_key(name));
        if !is_given && !is_in_file && !is_in_scenario {
            words.extend(["--env".to_owned(), name.to_owned()]);
        }
    }

    words.extend((saved.real_files && !given.real_files).then(|| "--real-files".to_owned()));
    let folder_of = |program: &SavedProgram| program.disk.as_ref()?.from.clone();
    if folder_of(given).is_none() {
        words.extend(folder_of(saved).map(|folder| format!("--disk-from={folder}")));
    }
    words
}

/// Returns the saved options without the values of variables that may be secrets: all but those that the
/// `given` options set openly.
pub(in crate::cli) fn without_unknown_values(saved: &SavedProgram, given: &SavedProgram) -> SavedProgram {
    let mut saved = saved.clone();
    for variable in &mut saved.env {
        let name = to_variable_name(variable);
        let is_public =
            given.env.iter().any(|other| to_variable_name(other) == name && to_public_option(other) != name);
        if !is_public {
            *variable = name.to_owned();
        }
    }
    saved
}

fn to_variable_name(option: &str) -> &str {
    option.split_once('=').map_or(option, |(name, _)| name)
}
