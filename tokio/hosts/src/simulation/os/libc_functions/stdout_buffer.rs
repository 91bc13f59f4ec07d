//! Takes the buffer from the stdout of the standard library, so that each thread writes its own bytes.
//!
//! All threads share that buffer, and the thread that ends a line writes all of it. A host would then get the
//! unfinished line of the test harness, or that of another host. A flush around each handler leaves a race,
//! and holding the lock would serialise the runs.
//!
//! The standard library gives its buffer the capacity 0 when the program exits, but has no function for that.
//! So this module finds the capacity by watching a write. If the layout is another one, it changes nothing.

use std::cell::RefCell;
use std::io::{LineWriter, Sink, Stdout, Write as _, stdout};

use crate::simulation::os::output::Muted;

/// A text without a line break, which stays in the buffer.
const PROBE: &[u8] = b"a text whose length is easy to recognise";

/// The size of what `Stdout` refers to, in words: a writer, and a lock with its owner and its count.
const WORD_COUNT: usize = size_of::<(RefCell<LineWriter<Sink>>, u64, [u32; 2])>() / size_of::<usize>();

// SAFETY: the loader calls this before `main`, and stdout needs nothing of std's runtime.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = remove_buffer;

extern "C" fn remove_buffer() {
    let mut locked = stdout().lock();
    if size_of::<Stdout>() != size_of::<usize>() || locked.flush().is_err() {
        return;
    }

    // SAFETY: `Stdout` is a reference to a static with interior mutability.
    let words = unsafe { std::mem::transmute_copy::<Stdout, *mut usize>(&stdout()) };
    // SAFETY: the static has so many words, and this thread holds its lock.
    let read_words = || unsafe { words.cast::<[usize; WORD_COUNT]>().read_volatile() };

    let muted = Muted::begin();
    _ = locked.write_all(PROBE);
    let filled = read_words();
    _ = locked.flush();
    let empty = read_words();
    drop(muted);

    let length_index = (0..WORD_COUNT).find(|&index| filled[index] == PROBE.len() && empty[index] == 0);
    let capacity_index = length_index.and_then(|index| index.checked_add_signed(find_capacity_offset()?));
    if let Some(index) =
        capacity_index.filter(|&index| empty.get(index).is_some_and(|it| it.is_power_of_two()))
    {
        // SAFETY: the word is the capacity of an empty vector, which is valid with 0, and leaks its memory.
        unsafe { words.add(index).write_volatile(0) };
    }
}

/// Returns by how many words the capacity of a vector of bytes follows its length.
fn find_capacity_offset() -> Option<isize> {
    let vector = Vec::<u8>::with_capacity(1);
    // SAFETY: a vector has three words, without padding.
    let fields: [usize; 3] = unsafe { std::mem::transmute_copy(&vector) };
    let find = |value| fields.iter().position(|field| *field == value).map(usize::cast_signed);
    Some(find(vector.capacity())? - find(vector.len())?)
}
