//! Tells which memory an instruction of x86-64 may touch, and where it may continue (Intel's manual, volume
//! 2, chapter 2).
//!
//! This is no disassembler.
//! It knows only where the operand is encoded, and names more memory than is used where that is simpler.

use nix::libc::user_regs_struct;

/// Number of bytes that [`Instruction::decode`] needs: the length of the longest instruction.
pub(super) const MAX_INSTRUCTION_BYTES: usize = 15;

pub(super) const LOCK_PREFIX: u8 = 0xf0;

/// An instruction, as it is about to be executed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Instruction {
    /// The addresses of the aligned words that it may read or write.
    pub(super) words: Vec<u64>,
    /// The address of its operand, if it changes that atomically.
    pub(super) atomic_operand: Option<u64>,
    /// The places that it may lead to without going there now: both sides of a branch, or the return from a
    /// call.
    pub(super) continuations: Vec<u64>,
    /// Whether a register chooses where it jumps.
    pub(super) is_computed_jump: bool,
}

/// The prefixes and the opcode of an instruction.
#[derive(Default)]
struct Head {
    length: usize,
    /// The table of the opcode: 0 for one byte, 1 after `0F`, 2 after `0F 38`, and 3 after `0F 3A`.
    map: u8,
    opcode: u8,
    rex: u8,
    segment_base: u64,
    has_short_address: bool,
    is_locked: bool,
}

impl Head {
    /// Returns `None` for vectors of more than 128 bits, whose upper halves the tracer cannot read.
    fn decode(code: &[u8], registers: &user_regs_struct) -> Option<Head> {
        const VEX_256: u8 = 4;
        let mut head = Head::default();
        loop {
            match *code.get(head.length)? {
                LOCK_PREFIX => head.is_locked = true,
                0x64 => head.segment_base = registers.fs_base,
                0x65 => head.segment_base = registers.gs_base,
                0x67 => head.has_short_address = true,
                rex @ 0x40..=0x4f => head.rex = rex,
                0x26 | 0x2e | 0x36 | 0x3e | 0x66 | 0xf2 | 0xf3 => {}
                _ => break,
            }
            head.length += 1;
        }

        let (map, escape_bytes) = match code[head.length..] {
            [0xc5, last, ..] | [0xc4, _, last, ..] if last & VEX_256 != 0 => return None,
            [0xc5, ..] => (1, 2),
            [0xc4, first, ..] => {
                head.rex = !first >> 5;
                (first & 0x1f, 3)
            }
            [0x0f, 0x38, ..] => (2, 2),
            [0x0f, 0x3a, ..] => (3, 2),
            [0x0f, ..] => (1, 1),
            _ => (0, 0),
        };

        let opcode = *code.get(head.length + escape_bytes)?;
        Some(Head { map, opcode, length: head.length + escape_bytes + 1, ..head })
    }

    /// Returns whether the instruction enters the kernel, shows that it is stepped, or touches memory that
    /// its operand does not name.
    fn is_opaque(&self, modrm: u8) -> bool {
        match (self.map, self.opcode) {
            // EVEX and REX2; flags; absolute addresses and strings; frames, far returns and interrupts.
            (0, 0x62 | 0xd5 | 0x9c | 0x9d | 0xa0..=0xa7 | 0xaa..=0xaf | 0xd7 | 0xc8 | 0xca..=0xcf | 0xf1) => {
                true
            }
            // System instructions and calls, a masked store, and gathers.
            (1, 0x00..=0x07 | 0x30..=0x37 | 0xf7) | (2, 0x90..=0x93) => true,
            // Bit strings and saved states in memory.
            (1, 0xa3 | 0xab | 0xb3 | 0xbb | 0xae) => modrm < 0xc0,
            // All but CMPXCHG16B, such as RDRAND.
            (1, 0xc7) => modrm >> 3 & 7 != 1,
            _ => false,
        }
    }

    /// Returns whether a ModR/M byte follows whose operand is accessed. That of LEA and of NOP is not.
    fn has_operand(&self) -> bool {
        match (self.map, self.opcode) {
            (0, 0x00..=0x3f) => self.opcode & 7 < 4,
            (0, 0x63 | 0x69 | 0x6b | 0x80..=0x8c | 0x8e | 0x8f | 0xc0 | 0xc1 | 0xc6 | 0xc7) => true,
            (0, opcode) => matches!(opcode, 0xd0..=0xd3 | 0xd8..=0xdf | 0xf6 | 0xf7 | 0xfe | 0xff),
            (1, opcode) => !matches!(opcode, 0x0d | 0x18..=0x1f | 0x77 | 0x80..=0x8f | 0xa2 | 0xc8..=0xcf),
            _ => true,
        }
    }
}

/// The operand that a ModR/M byte describes.
#[derive(Default)]
struct Operand {
    /// `None` for a register.
    address: Option<u64>,
    /// Whether the address counts from the end of the instruction.
    /// It is then too low by the length of an immediate value.
    is_relative: bool,
    /// Number of bytes in the instruction up to here.
    end: u64,
}

impl Operand {
    fn decode(code: &[u8], head: &Head, registers: &user_regs_struct) -> Option<Operand> {
        let values = list_general_registers(registers);
        let modrm = *code.get(head.length)?;
        let mode = modrm >> 6;

        let mut end = head.length + 1;
        if mode == 3 {
            return Some(Operand { end: end as u64, ..Operand::default() });
        }

        let mut base = modrm & 7;
        let is_relative = mode == 0 && base == 5;
        let mut scaled_index = 0;
        if base == 4 {
            let sib = *code.get(end)?;
            let index = sib >> 3 & 7 | (head.rex & 2) << 2;
            if index != 4 {
                scaled_index = values[usize::from(index)] << (sib >> 6);
            }
            base = sib & 7;
            end += 1;
        }

        let has_base = mode != 0 || base != 5;
        let displacement_bytes = if has_base { [0, 1, 4][usize::from(mode)] } else { 4 };
        let displacement = to_signed(code.get(end..end + displacement_bytes)?);
        let end = (end + displacement_bytes) as u64;
        let start = if has_base {
            values[usize::from(base | (head.rex & 1) << 3)]
        } else if is_relative {
            registers.rip + end
        } else {
            0
        };

        let mask = if head.has_short_address { u32::MAX.into() } else { u64::MAX };
        let offset = start.wrapping_add(scaled_index).wrapping_add_signed(displacement) & mask;
        Some(Operand { address: Some(offset.wrapping_add(head.segment_base)), is_relative, end })
    }
}

impl Instruction {
    /// Decodes the instruction at which a thread stands. Returns `None` if its effects cannot be told.
    pub(super) fn decode(code: &[u8], registers: &user_regs_struct) -> Option<Instruction> {
        let head = Head::decode(code, registers)?;
        let modrm = *code.get(head.length)?;
        if head.is_opaque(modrm) {
            return None;
        }

        let operand =
            if head.has_operand() { Operand::decode(code, &head, registers)? } else { Operand::default() };

        // For some opcodes, three bits of the ModR/M byte choose the operation.
        let operation = (head.map, head.opcode, modrm >> 3 & 7);

        let mut words = Vec::new();
        if let Some(address) = operand.address {
            let width = if matches!(operation, (0, ..0xd8 | 0xe0.., _)) { 8 } else { 16 };
            words.extend(list_words(address, if operand.is_relative { width + 4 } else { width }));
        }

        match operation {
            (0, 0x50..=0x57 | 0x68 | 0x6a | 0xe8, _) | (0, 0xff, 2 | 6) => {
                words.extend(list_words(registers.rsp.wrapping_sub(8), 8))
            }
            (0, 0x58..=0x5f | 0x8f | 0xc2 | 0xc3, _) => words.extend(list_words(registers.rsp, 8)),
            (0, 0xc9, _) => words.extend(list_words(registers.rbp, 8)),
            _ => {}
        }

        let list_sides = |bytes: usize| {
            let next = registers.rip + (head.length + bytes) as u64;
            Some(vec![next, next.wrapping_add_signed(to_signed(code[head.length..].get(..bytes)?))])
        };

        let continuations = match operation {
            (0, 0x70..=0x7f | 0xe0..=0xe3, _) => list_sides(1)?,
            (1, 0x80..=0x8f, _) | (0, 0xe8, _) => list_sides(4)?,
            (0, 0xff, 2) => vec![registers.rip + operand.end],
            _ => Vec::new(),
        };

        let is_atomic = head.is_locked || matches!(operation, (0, 0x86 | 0x87, _));
        Some(Instruction {
            words,
            atomic_operand: if is_atomic { operand.address } else { None },
            continuations,
            is_computed_jump: matches!(operation, (0, 0xff, 2..=5)) && !operand.is_relative,
        })
    }
}

/// Returns the registers in the order of their numbers in instructions.
pub(super) fn list_general_registers(registers: &user_regs_struct) -> [u64; 16] {
    let user_regs_struct { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, .. } = *registers;
    let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = *registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

fn list_words(address: u64, byte_count: u64) -> impl Iterator<Item = u64> {
    (address & !7..address.saturating_add(byte_count)).step_by(8)
}

/// Reads a displacement of 0, 1 or 4 bytes.
fn to_signed(bytes: &[u8]) -> i64 {
    match *bytes {
        [byte] => byte.cast_signed().into(),
        [a, b, c, d] => i32::from_le_bytes([a, b, c, d]).into(),
        _ => 0,
    }
}
