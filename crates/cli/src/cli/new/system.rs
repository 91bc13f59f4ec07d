//! Writes a system file with a tiny server that passes, and the schema for editors.

use std::path::Path;

use super::examples::program_from_anywhere;
use super::folder::{write_new_files, write_new_folder};
use crate::cli::{Failure, shell_word};
use crate::deployment::{FILE_NAME, schema};
use crate::report::commands::program_path;

macro_rules! files {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("../../../template/system/", $name)))),*]
    };
}

const FILES: [(&str, &str); 2] = files!["rumormill.toml", "server.py"];

/// Writes the files into a new folder, or else into the working directory.
/// Returns the next steps for the user.
pub(super) fn write(folder: Option<&str>) -> Result<String, Failure> {
    let folder = folder.filter(|name| !["", "."].contains(name));
    let schema = schema();
    let files = FILES.into_iter().chain([("rumormill.schema.json", schema.as_str())]);
    let files = files.map(|(name, text)| (Path::new(folder.unwrap_or_default()).join(name), text));
    let (change_folder, program) = match folder {
        Some(name) => {
            write_new_folder(Path::new(name), files)?;
            (format!("  cd {}\n", shell_word(name)), program_from_anywhere())
        }
        None => {
            write_new_files(files)?;
            (String::new(), program_path())
        }
    };

    Ok(format!(
        "{FILE_NAME} is written, with a small web server in Python to test. Next steps:\n\n{change_folder}  \
         {program} test\n  \
         {program} hunt --for 1m\n"
    ))
}
