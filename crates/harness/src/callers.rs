//! Finds the functions of the user and of libraries on a stack.
//! The standard library offers the frames only as text.

use std::collections::BTreeMap;

/// Maximum number of functions that a report names.
const MAX_CALLERS: usize = 10;
/// The same for each crate, so that the innermost libraries leave room for the one that the user has chosen.
const MAX_CALLERS_PER_CRATE: usize = 2;

const STANDARD_CRATES: [&str; 4] = ["std", "core", "alloc", "__rustc"];
const RUNTIME_CRATES: [&str; 3] = ["tokio", "mio", "socket2"];

/// Returns the innermost functions that belong to the user or to a library, with their lines if the build has
/// any. `stack` is a result of `format_stack`.
pub fn list_callers_in(stack: &str) -> Vec<String> {
    // A frame is a line "12: function", which a line "at file:line" may follow.
    let mut lines = stack.lines().map(str::trim).peekable();
    let mut callers = Vec::new();
    let mut counts_by_crate = BTreeMap::new();
    while let Some(line) = lines.next() {
        let place = lines.next_if(|next| next.starts_with("at "));
        let function = remove_generics(line.split_once(": ").map_or(line, |(_, function)| function));
        let Some(crate_name) = find_crate(&function).filter(|name| is_reported(name)) else { continue };

        let name = to_source_name(&function);
        let caller = place.map_or(name.clone(), |place| format!("{name} {place}"));
        let count = counts_by_crate.entry(crate_name.to_owned()).or_insert(0);
        if *count < MAX_CALLERS_PER_CRATE && callers.last() != Some(&caller) {
            *count += 1;
            callers.push(caller);
        }
    }

    callers.truncate(MAX_CALLERS);
    callers
}

/// Returns a name without its generic arguments, which can fill a screen and name any other crate.
fn remove_generics(function: &str) -> String {
    let mut name = String::new();
    let mut depth = 0_u32;
    // The arrow in the type of a function is no bracket.
    for character in function.replace(" -> ", " → ").chars() {
        match character {
            // A bracket at the beginning encloses the type of a method.
            '<' if name.trim_start_matches('<').is_empty() => name.push(character),
            '<' => {
                name.truncate(name.trim_end_matches("::").len());
                depth += 1;
            }
            '>' if depth > 0 => depth -= 1,
            _ if depth > 0 => {}
            _ => name.push(character),
        }
    }
    name
}

/// Returns the crate that has probably defined a function, or `None` for a function of C or a primitive type.
///
/// For a method, that is the crate of its type. If the type is from the standard library or has no path, as
/// with a slice or a closure, it is the crate of the trait.
fn find_crate(function: &str) -> Option<&str> {
    let Some((owner, _)) = function.strip_prefix('<').and_then(|method| method.rsplit_once(">::")) else {
        return to_crate(function);
    };

    let (type_name, trait_name) = owner.rsplit_once(" as ").unwrap_or((owner, ""));
    let is_closure = type_name.ends_with('}');
    to_crate(type_name).filter(|name| !is_closure && !STANDARD_CRATES.contains(name)).or(to_crate(trait_name))
}

/// Returns the first part of a text, if the text begins with a path.
fn to_crate(path: &str) -> Option<&str> {
    let (name, _) = path.split_once("::")?;
    name.chars().all(|character| character.is_alphanumeric() || character == '_').then_some(name)
}

/// Returns whether a crate is not part of the standard library, the runtime or the simulator.
fn is_reported(crate_name: &str) -> bool {
    !STANDARD_CRATES.contains(&crate_name)
        && !RUNTIME_CRATES.contains(&crate_name)
        && !crate_name.starts_with("rumormill_")
}

/// Returns a name as source code would write it. A closure gets the name of the function that contains it.
fn to_source_name(mut function: &str) -> String {
    while let Some((outer, last_part)) = function.rsplit_once("::")
        && last_part.starts_with("{closure")
    {
        function = outer;
    }

    match function.strip_prefix('<') {
        Some(method) if !method.contains(" as ") => method.replacen(">::", "::", 1),
        _ => function.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_callers(functions: &[&str]) -> Vec<String> {
        let frames: Vec<String> = functions.iter().map(|function| format!("  7: {function}")).collect();
        list_callers_in(&frames.join("\n"))
    }

    #[test]
    fn a_caller_is_named_without_generic_arguments_and_closures() {
        for (function, expected) in [
            ("app::serve::<quanta::Clock>::{closure#0}::{closure#1}::<i16>", "app::serve"),
            ("<app::Store<fn() -> u8>>::get::<alloc::vec::Vec<u8>>", "app::Store::get"),
            (
                "<app::Store<u8> as core::ops::drop::Drop>::drop",
                "<app::Store as core::ops::drop::Drop>::drop",
            ),
            ("<alloc::vec::Vec<u8> as app::Parse>::parse", "<alloc::vec::Vec as app::Parse>::parse"),
        ] {
            assert_eq!(list_callers(&[function]), [expected]);
        }
    }

    #[test]
    fn functions_of_the_standard_library_and_the_runtime_are_left_out_whatever_their_types() {
        let callers = list_callers(&[
            "clock_gettime",
            "core::ptr::drop_glue::<app::Store>",
            "<str>::parse::<app::Key>",
            "<*mut [app::Store]>::drop_in_place",
            "<&mut app::Task as core::future::future::Future>::poll",
            "<app::serve::{closure#0} as core::ops::function::FnOnce<()>>::call_once::{shim:vtable#0}",
            "<tokio::runtime::task::core::Core<app::serve::{closure#0}>>::poll",
            "<rumormill_node::Logger as log::Log>::log",
        ]);
        assert_eq!(callers, [""; 0]);
    }

    #[test]
    fn each_crate_has_two_different_callers_at_most() {
        let callers =
            list_callers(&["pool::a::{closure#0}", "pool::a", "<pool::B>::get", "pool::c", "app::main"]);
        assert_eq!(callers, ["pool::a", "pool::B::get", "app::main"]);
    }
}
