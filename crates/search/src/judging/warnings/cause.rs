//! The values that tell kinds of warnings apart.

use std::borrow::Cow;
use std::hash::Hash;

/// A value that is equal for similar warnings, such as a word or the variant of an enum.
pub trait WarningCause: Hash {
    /// Any text that no other implementation has. Never change it: stored hunts have a hash of it, by which
    /// `merge` groups their warnings. It need not be the name of the type.
    const ID: &'static str;
}

impl WarningCause for &str {
    const ID: &'static str = "&str";
}

impl WarningCause for String {
    const ID: &'static str = "alloc::string::String";
}

impl WarningCause for (&str, &str) {
    const ID: &'static str = "(&str, &str)";
}

impl WarningCause for (&str, String) {
    const ID: &'static str = "(&str, alloc::string::String)";
}

impl WarningCause for (String, bool) {
    const ID: &'static str = "(alloc::string::String, bool)";
}

impl WarningCause for (Cow<'_, str>, String) {
    const ID: &'static str = "(alloc::borrow::Cow<'_, str>, alloc::string::String)";
}
