//! The allocators with which `.ci/test-hosts` builds this program. No verdict may depend on them.

#[cfg(mimalloc)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[cfg(own_allocator)]
#[expect(unsafe_code, reason = "it is an allocator")]
mod own {
    use std::alloc::{GlobalAlloc, Layout, System};

    #[global_allocator]
    static ALLOCATOR: Shifted = Shifted;

    /// An allocator whose blocks begin elsewhere than those of the C library. It needs no build of its own.
    struct Shifted;

    /// Returns a layout with room before this one, and the size of that room.
    fn pad(layout: Layout) -> Option<(Layout, usize)> {
        Layout::new::<[u64; 2]>().extend(layout).ok()
    }

    // SAFETY: each block is the end of a larger one of `System`, at an offset that suits its layout.
    unsafe impl GlobalAlloc for Shifted {
        unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
            let Some((padded, offset)) = pad(layout) else { return std::ptr::null_mut() };
            // SAFETY: the layout is not empty.
            let block = unsafe { System.alloc(padded) };
            if block.is_null() { block } else { block.wrapping_add(offset) }
        }

        unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
            if let Some((padded, offset)) = pad(layout) {
                // SAFETY: `alloc` has returned the block for this layout.
                unsafe { System.dealloc(block.wrapping_sub(offset), padded) };
            }
        }
    }
}
