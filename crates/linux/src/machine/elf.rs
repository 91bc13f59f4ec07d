//! Finds functions in shared libraries (ELF), so that the simulator can overwrite them.

use object::LittleEndian as LE;
use object::elf::{DT_STRTAB, DT_SYMTAB, FileHeader64, PT_LOAD, ProgramHeader64, Sym64};
use object::read::elf::{Dyn as _, FileHeader as _, ProgramHeader as _, Sym as _};
use object::read::{ReadRef as _, StringTable};

/// A shared library in memory. Its methods take and return byte offsets from the start of the image.
pub(crate) struct ElfImage(pub(crate) Vec<u8>);

/// The bytes of a function that a patch may overwrite.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PatchSite {
    pub(crate) offset: u64,
    pub(crate) length: u64,
}

/// The instruction with which a function may begin, as a target for indirect jumps.
const ENDBR64: &[u8] = b"\xf3\x0f\x1e\xfa";

impl ElfImage {
    fn segments(&self) -> Option<&[ProgramHeader64<LE>]> {
        FileHeader64::<LE>::parse(&*self.0).ok()?.program_headers(LE, &*self.0).ok()
    }

    /// Returns the number of bytes that the loaded library spans, with its variables.
    /// The image need only contain the headers.
    pub(crate) fn loaded_size(&self) -> Option<u64> {
        let last = self.segments()?.iter().rfind(|segment| segment.p_type(LE) == PT_LOAD)?;
        last.p_vaddr(LE).checked_add(last.p_memsz(LE))
    }

    /// Returns the bytes of an exported function, without a leading `endbr64`.
    /// It uses no section headers, which a library may lack.
    pub(crate) fn find_function(&self, name: &str) -> Option<PatchSite> {
        let image = &*self.0;
        let segments = self.segments()?;

        // Addresses in the library are relative to its preferred load address.
        let first = segments.iter().find(|segment| segment.p_type(LE) == PT_LOAD)?;
        let to_offset =
            |address: u64| address.wrapping_sub(first.p_vaddr(LE)).wrapping_add(first.p_offset(LE));
        let entries = segments.iter().find_map(|segment| segment.dynamic(LE, image).ok()?)?;
        let find_table =
            |tag| Some(to_offset(entries.iter().find(|entry| entry.d_tag(LE) == tag)?.d_val(LE)));
        let string_table = find_table(DT_STRTAB)?;
        let symbol_table = find_table(DT_SYMTAB)?;

        // The string table follows the symbol table, so their distance limits the number of symbols.
        let symbol_count = string_table.checked_sub(symbol_table)? as usize / size_of::<Sym64<LE>>();
        let symbols: &[Sym64<LE>] = image.read_slice_at(symbol_table, symbol_count).ok()?;
        let strings: StringTable<'_> = StringTable::new(image.get(string_table as usize..)?);
        let symbol = symbols.iter().find(|symbol| symbol.name(LE, strings) == Ok(name.as_bytes()))?;
        let offset = to_offset(symbol.st_value(LE));
        let skipped =
            if image.get(offset as usize..)?.starts_with(ENDBR64) { ENDBR64.len() as u64 } else { 0 };
        Some(PatchSite { offset: offset + skipped, length: symbol.st_size(LE).saturating_sub(skipped) })
    }
}
