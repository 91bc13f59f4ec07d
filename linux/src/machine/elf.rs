//! Finds functions in shared libraries (ELF), so that the simulator can overwrite them.

/// A shared library in memory. Its methods take and return byte offsets from the start of the image.
pub(crate) struct ElfImage(pub(crate) Vec<u8>);

/// The bytes of a function that a patch may overwrite.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PatchSite {
    pub(crate) offset: u64,
    pub(crate) length: u64,
}

/// Size of `Elf64_Phdr` in bytes.
const PROGRAM_HEADER_SIZE: u64 = 56;
/// Size of `Elf64_Sym` in bytes.
const SYMBOL_SIZE: u64 = 24;
// Segment types and tags of the dynamic section, from elf(5).
const PT_LOAD: u64 = 1;
const PT_DYNAMIC: u64 = 2;
const DT_STRTAB: u64 = 5;
const DT_SYMTAB: u64 = 6;

impl ElfImage {
    fn read_uint(&self, offset: u64, length: usize) -> Option<u64> {
        let mut word = [0; 8];
        let offset = usize::try_from(offset).ok()?;
        word[..length].copy_from_slice(self.0.get(offset..)?.get(..length)?);
        Some(u64::from_le_bytes(word))
    }

    fn read_u64(&self, offset: u64) -> Option<u64> {
        self.read_uint(offset, 8)
    }

    /// Returns the offsets of the program headers of this type.
    fn find_headers(&self, header_type: u64) -> impl Iterator<Item = u64> {
        // `e_phoff` and `e_phnum` of the ELF header.
        let (first_header, header_count) = self.read_u64(32).zip(self.read_uint(56, 2)).unwrap_or_default();
        let headers =
            (0..header_count).map(move |index| first_header.saturating_add(index * PROGRAM_HEADER_SIZE));
        headers.filter(move |offset| self.read_uint(*offset, 4) == Some(header_type))
    }

    /// Returns the number of bytes that the loaded library spans, with its variables. The image need only contain the headers.
    pub(crate) fn loaded_size(&self) -> Option<u64> {
        // `p_vaddr` and `p_memsz` of the last segment.
        let header = self.find_headers(PT_LOAD).last()?;
        self.read_u64(header + 16)?.checked_add(self.read_u64(header + 40)?)
    }

    /// Returns the bytes of an exported function, without a leading `endbr64`.
    pub(crate) fn find_function(&self, name: &str) -> Option<PatchSite> {
        const ENDBR64: u64 = 0xfa1e_0ff3;
        let find_header = |header_type| self.find_headers(header_type).next();
        // Addresses in the library are relative to its preferred load address.
        // In a program header, `p_offset` is at byte 8 and `p_vaddr` at byte 16.
        let load_header = find_header(PT_LOAD)?;
        let load_address = self.read_u64(load_header + 16)?.wrapping_sub(self.read_u64(load_header + 8)?);
        let dynamic_section = self.read_u64(find_header(PT_DYNAMIC)? + 8)?;
        let find_table = |tag: u64| {
            // Each entry of the dynamic section is a tag and a value of 8 bytes each. Tag 0 ends the section.
            let entries = (0..).map(|index| dynamic_section + 16 * index);
            let mut entries = entries.take_while(|offset| self.read_u64(*offset).is_some_and(|tag| tag != 0));
            let table_entry = entries.find(|offset| self.read_u64(*offset) == Some(tag))?;
            Some(self.read_u64(table_entry + 8)?.wrapping_sub(load_address))
        };
        let (string_table, symbol_table) = (find_table(DT_STRTAB)?, find_table(DT_SYMTAB)?);
        // The string table directly follows the symbol table, so their distance gives the number of symbols.
        let symbol_count = string_table.checked_sub(symbol_table)? / SYMBOL_SIZE;
        let mut symbols = (0..symbol_count).map(|index| symbol_table + index * SYMBOL_SIZE);
        let strings = self.0.get(string_table as usize..)?;
        let name_offset = memchr::memmem::find(strings, format!("\0{name}\0").as_bytes())? + 1;
        // In a symbol, `st_name` is at byte 0, `st_value` at byte 8 and `st_size` at byte 16.
        let symbol = symbols.find(|symbol| self.read_uint(*symbol, 4) == Some(name_offset as u64))?;
        let (offset, size) =
            (self.read_u64(symbol + 8)?.wrapping_sub(load_address), self.read_u64(symbol + 16)?);
        let skipped = if self.read_uint(offset, 4)? == ENDBR64 { 4 } else { 0 };
        Some(PatchSite { offset: offset + skipped, length: size.saturating_sub(skipped) })
    }
}
