//! `man`: writes man pages for the program and each command, for use in packages.

use std::io::Write;
use std::path::PathBuf;

use super::{CliResult, Failure, format_row, print};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Folder for the man pages. It is created if it does not exist.
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

const EXAMPLES: &str = "\
Example:
  rumormill man ~/.local/share/man/man1";

pub(super) fn man(command: clap::Command, args: &Args, out: &mut dyn Write) -> CliResult {
    let folder = &args.folder;
    let result = std::fs::create_dir_all(folder).and_then(|()| clap_mangen::generate_to(command, folder));
    result.map_err(|error| Failure::io(&format!("{}: cannot write man pages", folder.display()), &error))?;
    print(out, &format_row("written", &folder.join("rumormill.1").display().to_string()))?;
    Ok(0)
}
