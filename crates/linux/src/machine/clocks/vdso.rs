//! Replaces the functions that the kernel maps into each process to read the time and the number of its
//! processor (vdso(7)).
//!
//! The functions may be as short as a jump, and their sizes differ between kernels. So the new code goes to
//! the end of the vDSO's last page, which is not part of the loaded library, and each function gets only a
//! jump to it.
//!
//! The code begins with a table of three words: the CPU time, the monotonic time and the wall time in
//! nanoseconds, before any read. A wall time of 0 makes each read of it a system call.

use std::io;

use nix::libc;

use super::{MAX_READS_AHEAD, NANOS_PER_CLOCK_READ};
use crate::machine::elf::ElfImage;
use crate::table::{MAX_CLOCK_ID, WALL_CLOCK_IDS};

const TABLE_BYTES: usize = 24;

/// The one function that a vDSO must have.
const CLOCK_GETTIME: &str = "__vdso_clock_gettime";

/// Length of `jmp rel32`.
const JUMP_BYTES: u64 = 5;

// Instructions that end with a 32-bit displacement.
const JMP: &[u8] = &[0xe9];
const CALL: &[u8] = &[0xe8];
const JAE: &[u8] = &[0x0f, 0x83];
const JE: &[u8] = &[0x0f, 0x84];
const JBE: &[u8] = &[0x0f, 0x86];
const JS: &[u8] = &[0x0f, 0x88];
const JG: &[u8] = &[0x0f, 0x8f];
const LOAD_RDX: &[u8] = &[0x48, 0x8b, 0x15];

/// Machine code for the System V x86-64 ABI: arguments in rdi and rsi, result in rax.
struct Code(Vec<u8>);

impl Code {
    fn position(&self) -> u64 {
        self.0.len() as u64
    }

    fn emit(&mut self, parts: &[&[u8]]) {
        self.0.extend(parts.concat());
    }

    /// Emits an instruction that refers to an earlier position.
    fn refer(&mut self, opcode: &[u8], target: u64) {
        self.0.extend(encode_relative(opcode, self.position(), target));
    }
}

/// Encodes an instruction at `position`. Its displacement counts from the end of the instruction.
fn encode_relative(opcode: &[u8], position: u64, target: u64) -> Vec<u8> {
    let displacement = target.wrapping_sub(position + opcode.len() as u64 + 4) as u32;
    [opcode, &displacement.to_le_bytes()].concat()
}

/// Patches a copy of the vDSO's pages, and returns the offset of the table.
///
/// # Errors
/// If a patch would overwrite anything but the function that it replaces.
pub(super) fn patch(image: &mut ElfImage, read_counter_address: u64) -> io::Result<u64> {
    let refuse = |reason: String| io::Error::other(format!("the vDSO of this kernel {reason}"));
    let (code, entries) = assemble(read_counter_address);
    let start = image.0.len().saturating_sub(code.len()) as u64 & !7;
    if image.loaded_size().is_none_or(|size| size > start) {
        return Err(refuse("has no room for rumormill's clock functions".to_owned()));
    }

    let mut patches = vec![(start, code)];
    for (name, entry) in entries {
        let site = match image.find_function(name) {
            Some(site) => site,
            None if name == CLOCK_GETTIME => return Err(refuse(format!("lacks {name}"))),
            None => continue,
        };
        if site.length < JUMP_BYTES {
            return Err(refuse(format!("has only {} bytes for {name}, too few to replace it", site.length)));
        }

        patches.push((site.offset, encode_relative(JMP, site.offset, start + entry)));
    }

    for (offset, bytes) in patches {
        let target = image.0.get_mut(offset as usize..).and_then(|rest| rest.get_mut(..bytes.len()));
        target.ok_or_else(|| refuse("has a function outside its pages".to_owned()))?.copy_from_slice(&bytes);
    }
    Ok(start)
}

/// Returns the table with the code, and the position of each function.
fn assemble(read_counter_address: u64) -> (Vec<u8>, [(&'static str, u64); 5]) {
    let mut code = Code(vec![0; TABLE_BYTES]);
    let clock_gettime = emit_clock_gettime(&mut code, read_counter_address);

    // `int gettimeofday(struct timeval *at, void *)`
    let gettimeofday = code.position();
    // test rdi, rdi; je end; push rdi; mov rsi, rdi; xor edi, edi; call clock_gettime; pop rdi
    code.emit(&[&[0x48, 0x85, 0xff, 0x74, 29, 0x57, 0x48, 0x89, 0xfe, 0x31, 0xff]]);
    code.refer(CALL, clock_gettime);

    // mov rax, [rdi + 8]; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax; end: xor eax, eax; ret
    code.emit(&[&[0x5f, 0x48, 0x8b, 0x47, 0x08, 0x31, 0xd2, 0xb9, 0xe8, 0x03, 0x00, 0x00, 0xf7, 0xf1]]);
    code.emit(&[&[0x48, 0x89, 0x47, 0x08, 0x31, 0xc0, 0xc3]]);

    // `time_t time(time_t *at)`
    let time = code.position();
    // push rdi; sub rsp, 16; mov rsi, rsp; xor edi, edi; call clock_gettime
    code.emit(&[&[0x57, 0x48, 0x83, 0xec, 0x10, 0x48, 0x89, 0xe6, 0x31, 0xff]]);
    code.refer(CALL, clock_gettime);

    // pop rax; pop rdx; pop rdi; test rdi, rdi; je end; mov [rdi], rax; end: ret
    code.emit(&[&[0x58, 0x5a, 0x5f, 0x48, 0x85, 0xff, 0x74, 3, 0x48, 0x89, 0x07, 0xc3]]);

    // vgetrandom fails, so that the C library makes a system call instead.
    let getrandom = code.position();
    // mov rax, -ENOSYS; ret
    code.emit(&[&[0x48, 0xc7, 0xc0], &(-libc::ENOSYS).to_le_bytes(), &[0xc3]]);

    // `int getcpu(unsigned *processor, unsigned *node)`
    let getcpu = code.position();
    // xor eax, eax; test rdi, rdi; je node; mov [rdi], eax; node: test rsi, rsi; je end; mov [rsi], eax; end:
    // ret
    code.emit(&[&[
        0x31, 0xc0, 0x48, 0x85, 0xff, 0x74, 2, 0x89, 0x07, 0x48, 0x85, 0xf6, 0x74, 2, 0x89, 0x06, 0xc3,
    ]]);

    let entries = [
        (CLOCK_GETTIME, clock_gettime),
        ("__vdso_gettimeofday", gettimeofday),
        ("__vdso_time", time),
        ("__vdso_getrandom", getrandom),
        ("__vdso_getcpu", getcpu),
    ];
    (code.0, entries)
}

/// Emits `int clock_gettime(clockid_t clock, struct timespec *at)`, and returns its entry.
/// Its exits come first.
fn emit_clock_gettime(code: &mut Code, read_counter_address: u64) -> u64 {
    let [cpu_time, monotonic_time, wall_time] = [0, 8, 16];

    let system_call = code.position();
    // mov eax, SYS_clock_gettime; syscall; ret
    code.emit(&[&[0xb8, 228, 0, 0, 0, 0x0f, 0x05, 0xc3]]);

    // Counts the read, and returns rdx plus the time of all reads.
    let count = code.position();
    // mov r8, read_counter_address; inc qword [r8]; mov rax, [r8]; cmp eax, MAX_READS_AHEAD
    code.emit(&[&[0x49, 0xb8], &read_counter_address.to_le_bytes(), &[0x49, 0xff, 0x00, 0x49, 0x8b, 0x00]]);
    code.emit(&[&[0x3d], &MAX_READS_AHEAD.to_le_bytes()]);
    code.refer(JAE, system_call);

    // imul rax, rax, NANOS_PER_CLOCK_READ; add rax, rdx
    code.emit(&[&[0x48, 0x69, 0xc0], &NANOS_PER_CLOCK_READ.to_le_bytes(), &[0x48, 0x01, 0xd0]]);
    // xor edx, edx; mov ecx, 1000000000; div rcx; mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret
    code.emit(&[&[0x31, 0xd2, 0xb9, 0x00, 0xca, 0x9a, 0x3b, 0x48, 0xf7, 0xf1, 0x48, 0x89, 0x06]]);
    code.emit(&[&[0x48, 0x89, 0x56, 0x08, 0x31, 0xc0, 0xc3]]);

    let entry = code.position();
    // cmp edi, MAX_CLOCK_ID
    code.emit(&[&[0x83, 0xff, MAX_CLOCK_ID as u8]]);
    code.refer(JG, system_call);
    code.refer(LOAD_RDX, cpu_time);

    // lea ecx, [rdi - 2]; cmp ecx, 1
    code.emit(&[&[0x8d, 0x4f, 0xfe, 0x83, 0xf9, 0x01]]);
    code.refer(JBE, count);

    // test edi, edi
    code.emit(&[&[0x85, 0xff]]);
    code.refer(JS, count);
    code.refer(LOAD_RDX, monotonic_time);

    // mov ecx, WALL_CLOCK_IDS; bt ecx, edi
    code.emit(&[&[0xb9], &WALL_CLOCK_IDS.to_le_bytes(), &[0x0f, 0xa3, 0xf9]]);
    code.refer(JAE, count);
    code.refer(LOAD_RDX, wall_time);

    // test rdx, rdx
    code.emit(&[&[0x48, 0x85, 0xd2]]);
    code.refer(JE, system_call);
    code.refer(JMP, count);
    entry
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: usize = 1_024;
    const PAGE_BYTES: usize = 4_096;

    /// Returns a page with a library of `loaded_size` bytes, whose functions have these names and sizes and
    /// follow each other.
    fn library(functions: &[(&str, usize)], loaded_size: usize) -> ElfImage {
        let dynamic = 176;
        let symbols = 224;
        let strings = symbols + 24 * functions.len();

        // The identification of ELF, and the place, size and number of the program headers.
        let mut words =
            vec![(0, usize::from_le_bytes(*b"\x7fELF\x02\x01\x01\0")), (32, 64), (54, 56), (56, 2)];

        // PT_LOAD, PT_DYNAMIC, DT_STRTAB and DT_SYMTAB.
        words.extend([(64, 1), (104, loaded_size), (120, 2), (128, dynamic), (152, symbols - dynamic)]);
        words.extend([(dynamic, 5), (dynamic + 8, strings), (dynamic + 16, 6), (dynamic + 24, symbols)]);
        let mut names = "\0".to_owned();
        let mut address = TEXT;
        for (index, (name, size)) in functions.iter().enumerate() {
            let symbol = symbols + 24 * index;
            words.extend([(symbol, names.len()), (symbol + 8, address), (symbol + 16, *size)]);
            names += &format!("{name}\0");
            address += size;
        }

        let mut page = vec![0; PAGE_BYTES];
        for (offset, word) in words {
            page[offset..offset + 8].copy_from_slice(&word.to_le_bytes());
        }

        page[strings..strings + names.len()].copy_from_slice(names.as_bytes());
        page[TEXT..address].fill(0xcc);
        ElfImage(page)
    }

    #[test]
    fn patches_stay_inside_functions_as_short_as_those_of_linux_5_4() {
        let functions = [("__vdso_time", 16), (CLOCK_GETTIME, 5), ("__vdso_clock_getres", 40)];
        let before = library(&functions, 2_048);
        let mut after = library(&functions, 2_048);
        assert!(patch(&mut after, 0).unwrap() >= 2_048);
        let changed: Vec<usize> = (0..2_048).filter(|index| before.0[*index] != after.0[*index]).collect();
        assert_eq!(changed, (TEXT..TEXT + 5).chain(TEXT + 16..TEXT + 21).collect::<Vec<_>>());
    }

    #[test]
    fn a_vdso_without_room_for_a_patch_is_refused() {
        for (mut image, reason) in [
            (library(&[(CLOCK_GETTIME, 90), ("__vdso_time", 4)], 2_048), "only 4 bytes for __vdso_time"),
            (library(&[(CLOCK_GETTIME, 90)], PAGE_BYTES - 100), "has no room"),
            (library(&[("__vdso_time", 16)], 2_048), "lacks __vdso_clock_gettime"),
        ] {
            let error = patch(&mut image, 0).unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
