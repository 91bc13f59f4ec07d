//! Reads the parked goroutines from the memory of a Go program.
//! They make no system call, so nothing else shows what they wait for.
//!
//! This needs the symbols of the executable.
//! It relies on the first fields of `runtime.g` and on frame pointers, and finds nothing if they differ.

use super::symbols::Symbols;
use crate::ptrace::memory::Memory;
use crate::{Blocker, Place, Waiter, WaiterKind};

const MAX_GOROUTINES: u64 = 10_000;
const MAX_FRAMES: usize = 16;

/// Prefixes of the functions that implement waits.
const RUNTIME_PREFIXES: [&str; 3] = ["runtime.", "sync.", "internal/"];

/// Returns the goroutines that wait for another one.
pub(crate) fn list_goroutines(symbols: &Symbols, memory: &Memory) -> Option<Vec<Waiter>> {
    let [array, count] = memory.read_words(symbols.find_address("runtime.allgs")?, 2).ok()?[..] else {
        return None;
    };

    let goroutines = memory.read_words(array, count.min(MAX_GOROUTINES) as usize).ok()?;
    Some(
        goroutines
            .into_iter()
            .filter_map(|address| to_waiter(&read_stack(symbols, memory, address)?))
            .collect(),
    )
}

/// Returns the functions on the stack of a parked goroutine, the innermost first.
fn read_stack<'a>(symbols: &'a Symbols, memory: &Memory, goroutine: u64) -> Option<Vec<&'a str>> {
    let words = memory.read_words(goroutine, 14).ok()?;
    let stack = words[0]..words[1];
    let program_counter = words[8];
    symbols.find_name(program_counter).filter(|name| *name == "runtime.gopark")?;

    // The saved frame pointer is one of these words, depending on the version of Go.
    let mut frame = *words[12..].iter().find(|word| stack.contains(word))?;
    let mut functions = Vec::new();
    while stack.contains(&frame) && functions.len() < MAX_FRAMES {
        let saved = memory.read_words(frame, 2).ok()?;
        functions.extend(symbols.find_name(saved[1]));
        frame = Some(saved[0]).filter(|outer| *outer > frame).unwrap_or(0);
    }
    Some(functions)
}

fn to_waiter(functions: &[&str]) -> Option<Waiter> {
    let own =
        functions.iter().position(|name| !RUNTIME_PREFIXES.iter().any(|prefix| name.starts_with(prefix)))?;
    let has = |part: &str| functions[..own].iter().any(|name| name.contains(part));
    let blocker = if has("Mutex") {
        Blocker::Lock
    } else if has("chansend") {
        Blocker::ChannelSend
    } else if ["chanrecv", "selectgo", "(*Cond)", "(*WaitGroup)"].into_iter().any(has) {
        Blocker::OtherGoroutine
    } else {
        return None;
    };

    let name = functions[own].rsplit('/').next()?;
    let place = Place::Function(name.trim_prefix("main.").replace(['(', '*', ')'], ""));
    Some(Waiter { kind: WaiterKind::Goroutine, place: Some(place), blocker, since: None, futex: None })
}
