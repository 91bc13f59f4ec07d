//! Clocks that cannot be simulated: a loop that waits for one, and crates that read the processor's counter.
//!
//! Reading that counter is one instruction, which no function of ours sees. So such a crate is found only by
//! its symbols in the test program, or on the stack while it measures the speed of the counter.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::LazyLock;

use super::current::with_kernel;
use crate::simulation::session::refusal::{Refusal, list_callers};

/// The crates whose clocks read the counter.
const COUNTER_CRATES: [&str; 3] = ["quanta", "minstant", "fastant"];

/// The first of those crates that the test program contains.
static LINKED_CRATE: LazyLock<Option<&str>> = LazyLock::new(|| {
    let names = String::from_utf8(read_symbol_names()?).ok()?;
    // Both ways of mangling write the length of a crate's name before it, and `N` or `_` before that.
    COUNTER_CRATES.into_iter().find(|name| {
        let mangled = format!("{}{name}", name.len());
        names.contains(&mangled)
            && names.match_indices(&mangled).any(|(position, _)| names[..position].ends_with(['N', '_']))
    })
});

/// Refuses the test of the present host, which keeps reading the clock. Returns whether there is a host.
pub(crate) fn refuse_clock_loop() -> bool {
    with_kernel(|kernel| {
        let is_quanta = list_callers().iter().any(|caller| caller.contains("quanta::"));
        kernel.refuse(if is_quanta { Refusal::Quanta } else { Refusal::ClockLoop });
    })
    .is_some()
}

/// Returns a sentence about a crate of the test program whose clock is real in a host, if there is one.
pub(crate) fn describe_counter_clock() -> Option<String> {
    LINKED_CRATE.map(|name| {
        format!(
            "this program contains the crate {name}, whose clock reads the processor's counter, and so shows \
             real time in a host. If more than metrics depend on it, use the clock of `std` or tokio"
        )
    })
}

/// Returns the names in the symbol table of the test program, as in elf(5). A stripped one has none.
fn read_symbol_names() -> Option<Vec<u8>> {
    const SECTION_BYTES: u64 = 64;
    const SHT_SYMTAB: u64 = 2;

    let program = File::open("/proc/self/exe").ok()?;
    let read_number = |position: u64, length: usize| {
        let mut bytes = [0; 8];
        program.read_exact_at(&mut bytes[..length], position).ok().map(|()| u64::from_le_bytes(bytes))
    };

    // These are the fields `e_shoff`, `e_shnum`, `sh_type`, `sh_link`, `sh_size` and `sh_offset`.
    let first_section = read_number(0x28, 8)?;
    let mut sections = (0..read_number(0x3C, 2)?).map(|index| first_section + index * SECTION_BYTES);
    let symbols = sections.find(|section| read_number(section + 0x04, 4) == Some(SHT_SYMTAB))?;
    let strings = first_section + read_number(symbols + 0x28, 4)? * SECTION_BYTES;

    let mut names = vec![0; read_number(strings + 0x20, 8)? as usize];
    program.read_exact_at(&mut names, read_number(strings + 0x18, 8)?).ok()?;
    Some(names)
}
