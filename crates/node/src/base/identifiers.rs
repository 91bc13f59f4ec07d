//! Enums whose variants are also written as strings, in a released field or in a stored file.
//!
//! Such a string is an identifier, not a message: it is never reworded, and only its enum writes and reads
//! it.

/// Defines an enum from pairs `Variant = "identifier"`, with the conversions `id` and `from_id`.
#[macro_export]
macro_rules! identifiers {
    ($(#[$doc:meta])* $visibility:vis enum $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $id:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $visibility enum $name {
            $($(#[$variant_doc])* #[doc = concat!("Identifier: `", $id, "`.")] $variant,)*
        }

        impl $name {
            /// The identifiers of all variants.
            $visibility const IDS: &'static [&'static str] = &[$($id,)*];

            /// Returns the stable identifier.
            $visibility const fn id(self) -> &'static str {
                match self {
                    $($name::$variant => $id,)*
                }
            }

            /// Returns the variant with this identifier.
            $visibility fn from_id(id: &str) -> Option<$name> {
                match id {
                    $($id => Some($name::$variant),)*
                    _ => None,
                }
            }
        }

        impl From<$name> for std::borrow::Cow<'static, str> {
            fn from(kind: $name) -> Self {
                kind.id().into()
            }
        }
    };
}
