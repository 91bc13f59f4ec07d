//! Tells the user if Python compiles many modules at each start. On a simulated disk it cannot save the
//! results, so that can take half the time of a short run.

use std::io::{self, Write as _};
use std::sync::Once;

use rumormill_linux::Tracer;
use rumormill_node::base::text::printable;

use crate::report::ci_log::escape_commands;
use crate::test_mode;

/// Number of source files that the programs of one host may read without a note.
const MAX_QUIET_SOURCES: usize = 40;

/// Prints the note once for each command. It is no warning of a run, because it depends on the machine.
pub(super) fn note_compilation(tracer: &Tracer) {
    static NOTE: Once = Once::new();
    let Some(example) = tracer.find_python_source(MAX_QUIET_SOURCES) else { return };
    NOTE.call_once(|| {
        if test_mode::is_on() {
            return;
        }

        let note = format!(
            "note: Python compiles more than {MAX_QUIET_SOURCES} modules at each start, such as {}. For faster \
             runs, use `python3 -m compileall FOLDER` once on your code and its libraries",
            printable(&example.to_string_lossy())
        );

        // A failed write to stderr cannot be reported anywhere.
        _ = writeln!(io::stderr(), "{}", escape_commands(&note));
    });
}
