//! Finds the functions of the user and of libraries on a stack.
//! The standard library offers the frames only as text.

use std::collections::BTreeMap;

/// Maximum number of functions that a report names.
const MAX_CALLERS: usize = 10;
/// The same for each crate, so that the innermost libraries leave room for the one that the user has chosen.
const MAX_CALLERS_PER_CRATE: usize = 2;

/// Returns the innermost functions that belong to the user or to a library, with their lines if the build has
/// any. `stack` is a result of `format_stack`.
pub fn list_callers_in(stack: &str) -> Vec<String> {
    // A frame is a line "12: function", which a line "at file:line" may follow.
    let mut lines = stack.lines().map(str::trim).peekable();
    let mut callers = Vec::new();
    while let Some(line) = lines.next() {
        let place = lines.next_if(|next| next.starts_with("at "));
        let function = line.split_once(": ").map_or(line, |(_, function)| function);
        if is_reported(function) {
            let function = function.trim_end_matches("::{{closure}}");
            callers.push(place.map_or(function.to_owned(), |place| format!("{function} {place}")));
        }
    }

    callers.dedup();
    keep_few_of_each_crate(&mut callers);
    callers.truncate(MAX_CALLERS);
    callers
}

/// Returns whether the name of a function has a path, and its first path is not that of the standard library,
/// a runtime or the simulator.
fn is_reported(function: &str) -> bool {
    const HIDDEN_PREFIXES: [&str; 8] =
        ["std::", "core::", "alloc::", "tokio::", "mio::", "socket2::", "rumormill_", "__rust"];

    let first_path = function.split(['<', '&', ' ']).find(|part| part.contains("::"));
    first_path.is_some_and(|path| !HIDDEN_PREFIXES.iter().any(|prefix| path.starts_with(prefix)))
}

/// Keeps the first `MAX_CALLERS_PER_CRATE` callers of each crate, so that one library leaves room for others.
fn keep_few_of_each_crate(callers: &mut Vec<String>) {
    let mut counts = BTreeMap::new();
    callers.retain(|caller| {
        let crate_name = caller.trim_start_matches(['<', '&']).split("::").next().map(str::to_owned);
        let count = counts.entry(crate_name).or_insert(0);
        *count += 1;
        *count <= MAX_CALLERS_PER_CRATE
    });
}
