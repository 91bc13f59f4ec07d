//! The random bytes that a process asks for.
//! Most depend on the seed; those that only key a hash or an allocator do not.

use nix::libc;

use super::process::Process;
use super::python_random::{SEED_BYTES, random_bytes};
use crate::Incarnation;
use crate::table::{Owner, Query, Syscall};

/// Maximum number of random bytes that one system call writes.
const MAX_RANDOM_BYTES: u64 = 1 << 25;

/// Subkey of the random stream for Ruby's hash salt.
const RUBY_SALT_STREAM: u64 = 2;

/// Size of `hash_salt` in Ruby's random.c.
const RUBY_SALT_BYTES: u64 = 24;

/// What the bytes of a getrandom(2) call are for.
#[derive(PartialEq, Eq)]
enum Purpose {
    /// A variable of the C library. A program has no access to those.
    Libc,
    /// Like PYTHONHASHSEED, this is the same for every seed of the simulator.
    RubySalt,
    /// The seed of one of Python's generators in a template. Each fork draws it again.
    PythonSeed,
    Other,
}

fn find_purpose(process: &Process, address: u64, length: u64) -> Purpose {
    match length {
        _ if (process.libc_image.0..process.libc_image.1).contains(&address) => Purpose::Libc,
        RUBY_SALT_BYTES if process.awaits_ruby_salt => Purpose::RubySalt,
        SEED_BYTES if process.generators.is_some() => Purpose::PythonSeed,
        _ => Purpose::Other,
    }
}

/// Returns the bytes for a getrandom(2) call.
pub(super) fn draw(process: &mut Process, address: u64, length: u64) -> Vec<u8> {
    let purpose = find_purpose(process, address, length);
    let length = length.min(MAX_RANDOM_BYTES);
    process.awaits_ruby_salt &= purpose == Purpose::Libc;
    let bytes = match purpose {
        Purpose::Libc => random_bytes(length, &mut process.libc_rng),
        Purpose::RubySalt => {
            let seedless = Incarnation { seed: 0, ..process.incarnation };
            random_bytes(length, &mut seedless.key().with(RUBY_SALT_STREAM).stream())
        }
        Purpose::PythonSeed | Purpose::Other => random_bytes(length, &mut process.rng),
    };

    if let Some(generators) = process.generators.as_mut().filter(|_| purpose == Purpose::PythonSeed) {
        generators.record_seeding(&bytes, process.pid, &process.memory);
    }
    bytes
}

/// Emulates a read of /dev/urandom or /dev/random. Returns the number of bytes, or a negated errno.
pub(crate) fn fill_buffers(process: &mut Process, buffers: &[[u64; 2]]) -> i64 {
    let mut total_bytes = 0;
    for &[address, length] in buffers {
        let bytes = random_bytes(length.min(MAX_RANDOM_BYTES), &mut process.rng);
        if process.memory.write(address, &bytes).is_err() {
            return (-libc::EFAULT).into();
        }
        total_bytes += bytes.len() as i64;
    }
    total_bytes
}

/// Returns whether the result of a call depends on the seed in a way that the forks of a template cannot
/// redo.
pub(crate) fn depends_on_seed(process: &Process, call: &Syscall) -> bool {
    if let Owner::Machine(decode) = call.row().owner
        && let Query::Random { address, length } = decode(call.arguments)
    {
        return find_purpose(process, address, length) == Purpose::Other;
    }
    let name = call.read_fd().and_then(|fd| process.file_name(fd));
    name.is_some_and(|name| name.starts_with("/dev/") || name.starts_with("/proc/sys/kernel/random/"))
}
