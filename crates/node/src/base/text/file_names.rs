//! File names and arguments as text.
//! On Unix they may contain bytes that are not UTF-8, such as names from a Latin-1 system.
//!
//! Each invalid byte is mapped to a private-use character, so that the name fits in a `String`.
//! [`to_os`] restores the bytes.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

/// Offset that maps an invalid byte (0x80 to 0xFF) to a private-use character (U+10FF80 to U+10FFFF).
const PRIVATE_CHAR_BASE: u32 = 0x10_FF00;

/// Converts a file name to a `String`, encoding bytes that are not valid UTF-8 as private-use characters.
pub fn from_os(name: &OsStr) -> String {
    let mut text = String::new();
    for chunk in name.as_encoded_bytes().utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            let code_point = PRIVATE_CHAR_BASE + u32::from(*byte);
            text.push(char::from_u32(code_point).expect("it is no surrogate"));
        }
    }
    text
}

/// Restores the original file name: the inverse of [`from_os`].
pub fn to_os(text: &str) -> OsString {
    #[cfg(unix)]
    if text.chars().any(|c| raw_byte(c).is_some()) {
        let mut bytes = Vec::new();
        for c in text.chars() {
            match raw_byte(c) {
                Some(byte) => bytes.push(byte),
                None => bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
            }
        }

        return std::os::unix::ffi::OsStringExt::from_vec(bytes);
    }
    text.into()
}

/// Returns the path for a text from [`from_os`].
pub fn to_path(text: &str) -> PathBuf {
    to_os(text).into()
}

/// Returns the non-UTF-8 byte that [`from_os`] encodes as `c`, or `None` for an ordinary character.
pub fn raw_byte(c: char) -> Option<u8> {
    let offset = u32::from(c).checked_sub(PRIVATE_CHAR_BASE)?;
    u8::try_from(offset).ok().filter(|byte| !byte.is_ascii())
}
