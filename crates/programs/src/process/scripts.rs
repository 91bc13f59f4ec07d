//! Advice for a script without `#!`. The system refuses to start it, or takes it for a shell script, with
//! errors such as "import: not found".

use std::io::Read as _;
use std::path::Path;

use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::file_names::from_os;

/// The interpreters of scripts, by the extension of their files.
const INTERPRETERS: [(&str, &str); 7] = [
    ("py", "python3"),
    ("js", "node"),
    ("mjs", "node"),
    ("rb", "ruby"),
    ("pl", "perl"),
    ("php", "php"),
    ("lua", "lua"),
];

/// Returns advice after a semicolon if the file is a script of another language than the shell's, and does
/// not begin with `#!`.
///
/// `format_command` is given the interpreter and the quoted path, and returns what the user can write in
/// place of the path.
pub fn advise_on_script(path: &Path, format_command: impl Fn(&str, &str) -> String) -> Option<String> {
    let (_, interpreter) =
        INTERPRETERS.iter().find(|(extension, _)| path.extension() == Some(extension.as_ref()))?;
    let mut start = [0; 2];
    path.is_file()
        .then(|| std::fs::File::open(path))?
        .and_then(|mut file| file.read_exact(&mut start))
        .ok()?;

    let script = shell_word(&from_os(path.trim_prefix(".").as_os_str()));
    let command = format_command(interpreter, &script);
    (start != *b"#!").then(|| format!("; its first line names no interpreter after #!, so write `{command}`"))
}
