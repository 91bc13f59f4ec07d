//! Turns the bytes of a file into text. A file is in UTF-8, in UTF-16 with a byte-order mark, as PowerShell
//! writes it, or in the Windows-1252 of old spreadsheets, which includes Latin-1. It knows no format.

use std::borrow::Cow;
use std::io::{BufRead, BufReader, Read};

use encoding_rs::{UTF_8, WINDOWS_1252};
use encoding_rs_io::DecodeReaderBytesBuilder;

/// Why bytes are no text. The message names neither the file nor the line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{cause}; save the file as UTF-8")]
pub struct EncodingError {
    pub line: usize,
    cause: &'static str,
}

/// Returns the text of a file, without a byte-order mark. Valid UTF-8 without that mark is not copied.
pub fn decode(bytes: Vec<u8>) -> Result<String, EncodingError> {
    let text = match String::from_utf8(bytes) {
        Ok(text) if !text.starts_with('\u{feff}') => text,
        Ok(text) => transcode(text.as_bytes())?.into_owned(),
        Err(error) => transcode(error.as_bytes())?.into_owned(),
    };

    match text.find('\0') {
        Some(offset) => {
            let cause = "this line has a zero byte, so the file is no text, UTF-32, or UTF-16 without a byte-order mark";
            Err(EncodingError { line: line_at(&text, offset), cause })
        }
        None => Ok(text),
    }
}

/// Decodes by the byte-order mark. Without one, a file that has no character of UTF-8 besides ASCII is in
/// Windows-1252.
fn transcode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let has_utf8 = bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
    let without_mark = if has_utf8 { UTF_8 } else { WINDOWS_1252 };
    let (text, _, is_malformed) = without_mark.decode(bytes);

    // A file that was cut off may end within a character.
    let whole = text.strip_suffix(char::REPLACEMENT_CHARACTER).unwrap_or(&text);
    if is_malformed && let Some(offset) = whole.find(char::REPLACEMENT_CHARACTER) {
        let cause = "this line is in another encoding than the rest";
        return Err(EncodingError { line: line_at(&text, offset), cause });
    }
    Ok(text)
}

/// Returns a reader of a trace or a list of runs as UTF-8. We have written these, and they can be too large
/// for [`decode`]. Only a byte-order mark changes their encoding.
pub fn utf8_reader(file: impl Read + 'static) -> Box<dyn BufRead> {
    let decoder = DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(file);
    Box::new(BufReader::with_capacity(1 << 16, decoder))
}

/// Returns the number of the line that has the byte at `offset`. The first line has the number 1.
fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, read_to_string};

    use super::*;

    #[test]
    fn a_text_is_the_same_in_every_encoding() {
        let text = "{\"name\": \"été 🙂\"}\r\n";
        let marked = format!("\u{feff}{text}");
        let utf16 = |unit: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(unit).collect::<Vec<u8>>();

        for bytes in [text.into(), marked.clone().into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            assert_eq!(decode(bytes.clone()).unwrap(), text);
            assert_eq!(read_to_string(utf8_reader(Cursor::new(bytes))).unwrap(), text);
        }
        assert_eq!(decode(b"S\xe3o \x93a\x94".to_vec()).unwrap(), "São “a”");
    }

    #[test]
    fn a_text_may_end_within_a_character() {
        assert_eq!(decode(b"S\xc3\xa3o S\xc3".to_vec()).unwrap(), "São S\u{fffd}");
    }

    #[test]
    fn mixed_encodings_and_utf16_without_a_mark_are_refused() {
        assert_eq!(decode(b"S\xc3\xa3o\nS\xe3o\n".to_vec()).unwrap_err().line, 2);
        assert!(decode(b"a\0b\0".to_vec()).unwrap_err().to_string().contains("byte-order mark"));
    }
}
