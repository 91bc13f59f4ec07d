//! Finds the crates that bypass the C library by their symbols in the test program. No function of ours sees
//! what they do.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::LazyLock;

/// The crates that are looked for.
const CRATES: [&str; 4] = ["fastant", "minstant", "quanta", "rustix"];

static LINKED_CRATES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let names = read_symbol_names().and_then(|names| String::from_utf8(names).ok()).unwrap_or_default();
    CRATES.into_iter().filter(|name| has_symbols(&names, name)).collect()
});

/// Returns whether these mangled names include an item of a crate.
///
/// A crate at the end of a name does not count. It has only compiled a generic function of another one.
fn has_symbols(names: &str, crate_name: &str) -> bool {
    let mangled = format!("_{}{crate_name}", crate_name.len());
    let is_in_path = |(position, _)| !names[position + mangled.len()..].starts_with(['\0', '.']);
    // `contains` is much faster, and most programs have no match.
    names.contains(&mangled) && names.match_indices(&mangled).any(is_in_path)
}

/// Returns whether the test program contains one of [`CRATES`].
pub(crate) fn is_linked(name: &str) -> bool {
    assert!(CRATES.contains(&name), "the crate {name} is among those that are looked for");
    LINKED_CRATES.contains(&name)
}

/// A number in the header of a 64-bit ELF file or of one of its sections, as in elf(5).
struct Field {
    offset: u64,
    byte_count: usize,
}

impl Field {
    /// Reads it from the header that begins at this position of a file.
    fn read(&self, file: &File, header: u64) -> Option<u64> {
        let mut bytes = [0; 8];
        file.read_exact_at(&mut bytes[..self.byte_count], header + self.offset).ok()?;
        Some(u64::from_le_bytes(bytes))
    }
}

/// Returns the names in the symbol table of the test program. A stripped one has none.
fn read_symbol_names() -> Option<Vec<u8>> {
    const E_SHOFF: Field = Field { offset: 0x28, byte_count: 8 };
    const E_SHNUM: Field = Field { offset: 0x3C, byte_count: 2 };
    const SH_TYPE: Field = Field { offset: 0x04, byte_count: 4 };
    const SH_OFFSET: Field = Field { offset: 0x18, byte_count: 8 };
    const SH_SIZE: Field = Field { offset: 0x20, byte_count: 8 };
    const SH_LINK: Field = Field { offset: 0x28, byte_count: 4 };
    const SECTION_BYTES: u64 = 64;
    const SHT_SYMTAB: u64 = 2;

    let program = File::open("/proc/self/exe").ok()?;
    let first_section = E_SHOFF.read(&program, 0)?;
    let section_count = E_SHNUM.read(&program, 0)?;
    let locate_section = |index: u64| first_section + index * SECTION_BYTES;

    // The section of the symbols has a link to that of their names.
    let mut sections = (0..section_count).map(locate_section);
    let symbols = sections.find(|section| SH_TYPE.read(&program, *section) == Some(SHT_SYMTAB))?;
    let strings = locate_section(SH_LINK.read(&program, symbols)?);

    let mut names = vec![0; SH_SIZE.read(&program, strings)? as usize];
    program.read_exact_at(&mut names, SH_OFFSET.read(&program, strings)?).ok()?;
    Some(names)
}
