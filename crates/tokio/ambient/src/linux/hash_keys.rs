//! The keys from which the standard library derives the hasher of each new `HashMap` on a thread.
//!
//! It draws them once for each thread, counts one of them up for each map, and has no way to set them. So
//! this module finds them in the thread's storage, and checks that writing there has the expected effect.

use std::ffi::{c_int, c_void};
use std::hash::{BuildHasher as _, RandomState};
use std::ptr::NonNull;

type Keys = [u64; 2];

/// The place of this thread's keys. It is valid until the thread ends, and cannot be sent to another one.
#[derive(Clone, Copy)]
pub(super) struct HashKeys(NonNull<Keys>);

/// The keys that are searched, and where they were found.
struct Search {
    keys: Keys,
    found: Option<NonNull<Keys>>,
}

const UNKNOWN_LAYOUT: &str = "rumormill-ambient does not know how this version of Rust seeds a `HashMap`; \
    update the package, or remove `AMBIENT` from the node";

impl HashKeys {
    /// # Panics
    /// If the standard library keeps its keys in another way.
    pub(super) fn find() -> HashKeys {
        let [first, second] = take_keys();
        let mut search = Search { keys: [first.wrapping_add(1), second], found: None };

        // SAFETY: the callback takes its data as a `Search`, which outlives the call.
        unsafe { libc::dl_iterate_phdr(Some(search_object), (&raw mut search).cast()) };
        let place = HashKeys(search.found.expect(UNKNOWN_LAYOUT));

        let real_keys = place.replace([1, 2]);
        let hashes = [RandomState::new().hash_one(0), RandomState::new().hash_one(0)];
        place.replace([2, 2]);
        let is_confirmed = hashes[0] != hashes[1] && hashes[1] == RandomState::new().hash_one(0);
        place.replace(real_keys);
        assert!(is_confirmed, "{UNKNOWN_LAYOUT}");
        place
    }

    /// Sets the keys, and returns the previous ones.
    pub(super) fn replace(self, keys: Keys) -> Keys {
        // SAFETY: the place held 128 random bits that the standard library had just stored, so it is the
        // content of that `Cell`. It is aligned, and only this thread uses it.
        unsafe {
            let previous = self.0.read_volatile();
            self.0.write_volatile(keys);
            previous
        }
    }
}

/// Returns the keys of a new hasher. The thread keeps them, with the first one increased by one.
fn take_keys() -> Keys {
    // SAFETY: a `RandomState` is two integers, and the compiler checks that the sizes are equal.
    unsafe { std::mem::transmute(RandomState::new()) }
}

/// Searches the thread-local storage of one loaded object. Returns 1 to end the search.
unsafe extern "C" fn search_object(object: *mut libc::dl_phdr_info, _: usize, search: *mut c_void) -> c_int {
    // SAFETY: the C library passes a valid description, and the data of `find`.
    let (object, search) = unsafe { (&*object, &mut *search.cast::<Search>()) };
    if object.dlpi_tls_data.is_null() {
        return 0;
    }

    // SAFETY: the description has this many headers.
    let headers = unsafe { std::slice::from_raw_parts(object.dlpi_phdr, object.dlpi_phnum.into()) };
    let Some(storage) = headers.iter().find(|header| header.p_type == libc::PT_TLS) else { return 0 };

    let keys = (&raw const search.keys).cast();
    // SAFETY: the storage has this size. The C library compares it, because it has uninitialised bytes.
    let found =
        unsafe { libc::memmem(object.dlpi_tls_data, storage.p_memsz as usize, keys, size_of::<Keys>()) };
    search.found = NonNull::new(found.cast::<Keys>()).filter(|place| place.is_aligned());
    search.found.is_some().into()
}
