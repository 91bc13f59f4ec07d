//! Writes a system file with a tiny server that passes, and the schema for editors.

use std::path::Path;

use rumormill_examples::read_template;
use rumormill_programs::deployment::{FILE_NAME, schema};

use super::examples::program_from_anywhere;
use super::folder::{write_new_files, write_new_folder};
use crate::cli::{Failure, shell_word};
use crate::report::commands::program_path;

/// Writes the files into a new folder, or else into the working directory.
/// Returns the next steps for the user.
pub(super) fn write(folder: Option<&str>) -> Result<String, Failure> {
    let folder = folder.filter(|name| !["", "."].contains(name));
    let schema = schema();
    let files = [
        (FILE_NAME, read_template("system/rumormill.toml")),
        ("server.py", read_template("system/server.py")),
        ("rumormill.schema.json", &schema),
    ];
    let files =
        files.into_iter().map(|(name, text)| (Path::new(folder.unwrap_or_default()).join(name), text));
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
