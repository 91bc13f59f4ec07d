//! Finds the functions of the user and of libraries on a stack.
//! The standard library offers the frames only as text.

use std::collections::BTreeMap;

/// Maximum number of functions that a report names.
const MAX_CALLERS: usize = 10;
/// The same for each crate, so that the innermost libraries leave room for the one that the user has chosen.
const MAX_CALLERS_PER_CRATE: usize = 2;

/// Returns the innermost functions that belong to the user or to a library, with their lines if the build has
/// any. `stack` is the text of a `Backtrace`.
pub fn list_callers_in(stack: &str) -> Vec<String> {
    const PLUMBING: [&str; 8] =
        ["std::", "core::", "alloc::", "tokio::", "mio::", "socket2::", "rumormill_", "__rust"];

    let mut lines = stack.lines().map(str::trim).peekable();
    let mut callers = Vec::new();
    while let Some(line) = lines.next() {
        let place = lines.next_if(|next| next.starts_with("at "));
        let function = line.split_once(": ").map_or(line, |(_, function)| function);
        let mut paths = function.split(['<', '&', ' ']).filter(|part| part.contains("::"));
        if paths.next().is_some_and(|path| !PLUMBING.iter().any(|prefix| path.starts_with(prefix))) {
            let function = function.trim_end_matches("::{{closure}}");
            callers.push(place.map_or(function.to_owned(), |place| format!("{function} {place}")));
        }
    }

    callers.dedup();
    let mut counts = BTreeMap::new();
    callers.retain(|caller| {
        let crate_name = caller.trim_start_matches(['<', '&']).split("::").next().map(str::to_owned);
        let count = counts.entry(crate_name).or_insert(0);
        *count += 1;
        *count <= MAX_CALLERS_PER_CRATE
    });
    callers.truncate(MAX_CALLERS);
    callers
}
