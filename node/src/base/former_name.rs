//! Keeps the name that a method had in an earlier release, so that old programs compile.
//! New code does not use such names.

/// Defines a hidden method under its former name, which calls the current one:
/// `former_name!(old => new(self: &Self) -> u32);`.
#[doc(hidden)]
#[macro_export]
macro_rules! former_name {
    ($former:ident => $current:ident($($argument:ident: $type:ty),*) $(-> $output:ty)?) => {
        #[doc(hidden)]
        pub fn $former($($argument: $type),*) $(-> $output)? {
            Self::$current($($argument),*)
        }
    };
}
