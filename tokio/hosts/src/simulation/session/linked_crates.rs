//! Finds the crates that bypass the C library by their symbols in the test program. No function of ours sees
//! what they do.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::LazyLock;

/// The crates that are looked for.
const CRATES: [&str; 4] = ["fastant", "minstant", "quanta", "rustix"];

static LINKED_CRATES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let names = read_symbol_names().and_then(|names| String::from_utf8(names).ok()).unwrap_or_default();
    // Both ways of mangling write the length of a crate's name before it, and `N` or `_` before that.
    let has_symbols = |name: &&str| {
        let mangled = format!("{}{name}", name.len());
        names.contains(&mangled)
            && names.match_indices(&mangled).any(|(position, _)| names[..position].ends_with(['N', '_']))
    };
    CRATES.into_iter().filter(has_symbols).collect()
});

/// Returns whether the test program contains one of [`CRATES`].
pub(crate) fn is_linked(name: &str) -> bool {
    assert!(CRATES.contains(&name), "the crate {name} is among those that are looked for");
    LINKED_CRATES.contains(&name)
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
