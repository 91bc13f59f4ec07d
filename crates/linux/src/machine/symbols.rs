//! The names of the functions and variables in the executable of a process, for reports.
//! A stripped executable has none.

use std::ops::Range;

use object::LittleEndian as LE;
use object::elf::{ET_DYN, FileHeader64, SHT_SYMTAB};
use object::read::elf::{FileHeader as _, Sym as _};

use crate::ptrace::memory::{Memory, read_mappings};

/// Number of words at the top of a stack in which a return address is looked for.
const SCANNED_WORDS: u64 = 64;

/// The opcode of a call with a relative address of four bytes.
const CALL: u8 = 0xe8;

/// The symbols with their addresses in memory, in ascending order.
#[derive(Debug, Default)]
pub(crate) struct Symbols(Vec<(Range<u64>, String)>);

impl Symbols {
    pub(crate) fn read(pid: i32) -> Option<Symbols> {
        let file = &*std::fs::read(format!("/proc/{pid}/exe")).ok()?;
        let header = FileHeader64::<LE>::parse(file).ok()?;
        let table = header.sections(LE, file).ok()?.symbols(LE, file, SHT_SYMTAB).ok()?;
        let base = if header.e_type(LE) == ET_DYN { read_mappings(pid).ok()?.first()?.start } else { 0 };

        let mut symbols = Vec::new();
        for symbol in table.iter().filter(|symbol| symbol.st_size(LE) > 0) {
            let start = base.checked_add(symbol.st_value(LE))?;
            let name = String::from_utf8_lossy(symbol.name(LE, table.strings()).ok()?).into_owned();
            symbols.push((start..start.checked_add(symbol.st_size(LE))?, name));
        }

        symbols.sort_by_key(|(addresses, _)| addresses.start);
        Some(Symbols(symbols))
    }

    pub(crate) fn find_name(&self, address: u64) -> Option<&str> {
        let (addresses, name) =
            self.0[..self.0.partition_point(|(other, _)| other.start <= address)].last()?;
        addresses.contains(&address).then_some(name)
    }

    pub(crate) fn find_address(&self, name: &str) -> Option<u64> {
        self.0.iter().find(|(_, other)| other == name).map(|(addresses, _)| addresses.start)
    }

    /// Returns the function of a C program that has called the library in which a thread waits.
    ///
    /// This takes the first word on the stack that follows a call.
    /// Mangled and reserved names begin with `_`, and are not returned.
    pub(crate) fn find_caller(&self, memory: &Memory, stack_pointer: u64) -> Option<&str> {
        let words =
            (0..SCANNED_WORDS).map_while(|index| memory.read_words(stack_pointer + 8 * index, 1).ok());
        let follows_call =
            |address: u64| memory.read(address.wrapping_sub(5), 1).is_ok_and(|code| code == [CALL]);
        let caller = words.flatten().find_map(|word| self.find_name(word).filter(|_| follows_call(word)));
        caller.filter(|name| !name.starts_with('_'))
    }
}
