//! Type erasure: how code that is compiled only once calls code that is compiled for each node type or
//! workload.

use std::marker::PhantomData;

/// A zero-sized marker for the type `T`.
///
/// A trait such as `Protocol` has no type parameters and is implemented for
/// `Typed<T>`. The caller holds a `&'static dyn Protocol`, and the implementation uses the types of `T`. No
/// value of `T` is needed.
pub struct Typed<T>(PhantomData<fn() -> T>);

impl<T: 'static> Typed<T> {
    /// The only value of this type, as a static reference that can be used as a trait object.
    pub const REF: &'static Typed<T> = &Typed(PhantomData);
}
