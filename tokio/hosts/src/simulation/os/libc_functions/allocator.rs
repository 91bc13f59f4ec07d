//! Two functions of the allocator, which show what tokio does not tell: whether a task has caught its panic,
//! and where a new task is. They pass all calls on.
//!
//! Both are weak symbols, so an allocator that defines them takes precedence. A program with any allocator
//! of its own does without them, as does one whose version of tokio lays out its tasks differently.

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::mem::{ManuallyDrop, transmute, transmute_copy};
use std::panic::{catch_unwind, resume_unwind};
use std::ptr::null_mut;
use std::sync::LazyLock;
use std::sync::atomic::Ordering;

use rumormill_tokio::internal::{AllocatorHooks, FreedBlock, note_unwinding};
use tokio::runtime::{Builder, Runtime};
use tokio::task::{AbortHandle, try_id};

use super::RealFunction;
use super::plain_thread::run_uncaptured;
use crate::simulation::os::current::OutsideHost;

/// The hooks, if they work in this program. The probe has a thread of its own, so it changes no run.
pub(crate) static ALLOCATOR_HOOKS: LazyLock<Option<AllocatorHooks>> = LazyLock::new(|| {
    run_uncaptured(|| {
        let runtime = Builder::new_current_thread().build().ok()?;
        (is_catch_seen(&runtime) && is_task_seen(&runtime)).then_some(AllocatorHooks { find_new_task })
    })
});

static REAL_FREE: RealFunction = RealFunction::new("free\0");
static REAL_ALIGN: RealFunction = RealFunction::new("posix_memalign\0");

// These have no destructors, so the allocator can use them at any time.
thread_local! {
    /// Whether a panic has freed memory outside any task. `None` except in the probe.
    static HAS_LEFT_TASK: Cell<Option<bool>> = const { Cell::new(None) };
    /// The last block of `posix_memalign`. tokio aligns each task to a cache line.
    static LAST_ALIGNED: Cell<*mut c_void> = const { Cell::new(null_mut()) };
}

#[cfg(target_arch = "x86_64")]
macro_rules! jump_to {
    ($target:literal) => {
        concat!("jmp ", $target)
    };
}

#[cfg(target_arch = "aarch64")]
macro_rules! jump_to {
    ($target:literal) => {
        concat!("b ", $target)
    };
}

// Rust has no stable attribute for a weak symbol.
std::arch::global_asm!(
    ".pushsection .text",
    ".balign 4",
    ".weak free, posix_memalign",
    ".type free, @function",
    ".type posix_memalign, @function",
    "free:",
    jump_to!("{free}"),
    "posix_memalign:",
    jump_to!("{align}"),
    ".popsection",
    free = sym free_block,
    align = sym allocate_aligned,
);

extern "C" fn find_real_functions() {
    REAL_FREE.find();
    REAL_ALIGN.find();
}

// SAFETY: the loader calls this before `main`, and it needs nothing of std's runtime.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = find_real_functions;

unsafe extern "C" fn free_block(block: *mut c_void) {
    if std::thread::panicking() {
        HAS_LEFT_TASK.set(HAS_LEFT_TASK.get().map(|has_left| has_left || try_id().is_none()));
        let _outside = OutsideHost::begin();
        // SAFETY: the block has not been freed yet.
        note_unwinding(unsafe { classify_block(block) });
    }

    // Looking up a function may call `free`, so the few calls before `find_real_functions` leak their blocks.
    let real = REAL_FREE.address.load(Ordering::Relaxed);
    if real != RealFunction::UNKNOWN {
        // SAFETY: the symbol has this type, and the call is passed on as it is.
        unsafe { transmute::<*mut c_void, unsafe extern "C" fn(*mut c_void)>(real)(block) };
    }
}

/// Tells the exception of a panic from other blocks. It begins with its class, as the Itanium ABI requires.
///
/// # Safety
/// The block must be null, or come from the C library's allocator, whose smallest one is longer than a class.
unsafe fn classify_block(block: *mut c_void) -> FreedBlock {
    const RUST_CLASS: &[u8; 8] = b"MOZ\0RUST";

    // SAFETY: both have this length. The C library compares them, because the block may be uninitialised.
    let is_exception =
        !block.is_null() && unsafe { libc::memcmp(block, RUST_CLASS.as_ptr().cast(), RUST_CLASS.len()) } == 0;
    if is_exception { FreedBlock::Exception } else { FreedBlock::Other }
}

unsafe extern "C" fn allocate_aligned(block: *mut *mut c_void, alignment: usize, size: usize) -> c_int {
    type Signature = unsafe extern "C" fn(*mut *mut c_void, usize, usize) -> c_int;

    // SAFETY: the symbol has this type, the call is passed on as it is, and a success has filled `block`.
    unsafe {
        let error = transmute::<*mut c_void, Signature>(REAL_ALIGN.require())(block, alignment, size);
        if error == 0 {
            LAST_ALIGNED.set(block.read());
        }
        error
    }
}

fn find_new_task() -> AbortHandle {
    let task = LAST_ALIGNED.replace(null_mut());
    assert!(!task.is_null(), "a task is allocated before its hook is called");

    // SAFETY: tokio calls its hook right after it has allocated a task, and still owns that. The probe has
    // shown that a handle is the address of that block. Only the clone has a reference, and is dropped.
    let borrowed = unsafe { transmute::<*mut c_void, ManuallyDrop<AbortHandle>>(task) };
    AbortHandle::clone(&borrowed)
}

/// Returns whether [`free_block`] tells a panic that tokio catches from one that its task catches.
fn is_catch_seen(runtime: &Runtime) -> bool {
    fn unwind() {
        resume_unwind(Box::new(()));
    }

    let has_left_task = |work: fn()| {
        HAS_LEFT_TASK.set(Some(false));
        _ = runtime.block_on(runtime.spawn(async move { work() }));
        HAS_LEFT_TASK.take() == Some(true)
    };
    cfg!(panic = "unwind") && has_left_task(unwind) && !has_left_task(|| _ = catch_unwind(unwind))
}

/// Returns whether the handle of a task is the address of the last aligned block of its spawn.
fn is_task_seen(runtime: &Runtime) -> bool {
    let handle = runtime.spawn(async {}).abort_handle();
    // SAFETY: the handle has the size of a pointer, or `find_new_task` would not compile.
    let address: *mut c_void = unsafe { transmute_copy(&handle) };
    address == LAST_ALIGNED.get()
}
