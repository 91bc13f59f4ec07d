//! Decodes text files in UTF-8, with or without a byte-order mark, and in UTF-16, which PowerShell writes
//! when output is redirected. No other encoding is detected.

use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16(ByteOrder),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ByteOrder {
    Little,
    Big,
}

/// Detects the encoding of a file from its first bytes.
/// Returns the encoding and the length of the byte-order mark.
fn detect_encoding(prefix: &[u8]) -> (Encoding, usize) {
    match prefix {
        [0xEF, 0xBB, 0xBF, ..] => (Encoding::Utf8, 3),
        [0xFF, 0xFE, ..] => (Encoding::Utf16(ByteOrder::Little), 2),
        [0xFE, 0xFF, ..] => (Encoding::Utf16(ByteOrder::Big), 2),
        // JSON begins with an ASCII character. In UTF-16, one of the two bytes of such a character is zero.
        [1..=127, 0, ..] => (Encoding::Utf16(ByteOrder::Little), 0),
        [0, 1..=127, ..] => (Encoding::Utf16(ByteOrder::Big), 0),
        _ => (Encoding::Utf8, 0),
    }
}

/// Returns a reader that yields the text of a file as UTF-8, without a byte-order mark.
///
/// # Errors
/// If the first bytes cannot be read.
pub fn utf8_reader(file: impl Read + 'static) -> io::Result<Box<dyn BufRead>> {
    let mut reader = BufReader::with_capacity(1 << 16, file);
    let mut prefix = Vec::new();
    reader.by_ref().take(3).read_to_end(&mut prefix)?;
    let (encoding, bom_len) = detect_encoding(&prefix);

    // The bytes that were read beyond the byte-order mark belong to the text.
    let source = Cursor::new(prefix.split_off(bom_len)).chain(reader);
    Ok(match encoding {
        Encoding::Utf8 => Box::new(source),
        Encoding::Utf16(order) => Box::new(BufReader::new(Utf16Reader { source, order, unread: Vec::new() })),
    })
}

/// Converts text to UTF-8 without a byte-order mark.
/// Unpaired surrogates in UTF-16 become replacement characters.
pub fn to_utf8(bytes: Vec<u8>) -> Vec<u8> {
    let (encoding, bom_len) = detect_encoding(&bytes);
    match encoding {
        Encoding::Utf8 if bom_len == 0 => bytes,
        Encoding::Utf8 => bytes[bom_len..].to_vec(),
        Encoding::Utf16(order) => {
            let units = bytes[bom_len..].chunks_exact(2).map(|unit| order.code_unit([unit[0], unit[1]]));
            let characters = char::decode_utf16(units).map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER));
            characters.collect::<String>().into_bytes()
        }
    }
}

impl ByteOrder {
    fn code_unit(self, bytes: [u8; 2]) -> u16 {
        match self {
            ByteOrder::Little => u16::from_le_bytes(bytes),
            ByteOrder::Big => u16::from_be_bytes(bytes),
        }
    }
}

/// A reader that decodes UTF-16 one character at a time.
struct Utf16Reader<R> {
    source: R,
    order: ByteOrder,
    /// The UTF-8 bytes of the current character that the caller has not read yet, in reverse order.
    unread: Vec<u8>,
}

impl<R: Read> Utf16Reader<R> {
    /// Reads the next UTF-16 code unit; `None` at the end.
    /// If a truncated file ends with a single byte, that byte is dropped.
    fn read_unit(&mut self) -> io::Result<Option<u16>> {
        let mut bytes = [0; 2];
        match self.source.read_exact(&mut bytes) {
            Ok(()) => Ok(Some(self.order.code_unit(bytes))),
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Reads the next character; `None` at the end. An invalid surrogate becomes a replacement character.
    fn read_char(&mut self) -> io::Result<Option<char>> {
        let Some(first) = self.read_unit()? else { return Ok(None) };
        let is_high_surrogate = (0xD800..0xDC00).contains(&first);
        let second = if is_high_surrogate { self.read_unit()? } else { None };
        let decoded = char::decode_utf16([first].into_iter().chain(second)).next();
        Ok(decoded.map(|character| character.unwrap_or(char::REPLACEMENT_CHARACTER)))
    }
}

impl<R: Read> Read for Utf16Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut count = 0;
        while count < buffer.len() {
            if self.unread.is_empty() {
                let Some(character) = self.read_char()? else { break };
                self.unread.extend(character.encode_utf8(&mut [0; 4]).bytes().rev());
            }
            buffer[count] = self.unread.pop().expect("a character has a byte");
            count += 1;
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_the_same_in_every_encoding() {
        let text = "{\"name\": \"été 🙂\"}\r\n";
        let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        let little = utf16(u16::to_le_bytes);
        let big = utf16(u16::to_be_bytes);
        let utf8_with_bom = [&[0xEF, 0xBB, 0xBF], text.as_bytes()].concat();
        let little_with_bom = [&[0xFF, 0xFE], &little[..]].concat();
        let big_with_bom = [&[0xFE, 0xFF], &big[..]].concat();
        let files = [text.as_bytes().to_vec(), utf8_with_bom, little_with_bom, big_with_bom, little, big];

        for bytes in files {
            assert_eq!(to_utf8(bytes.clone()), text.as_bytes(), "{bytes:?}");
            let mut decoded = String::new();
            utf8_reader(Cursor::new(bytes)).unwrap().read_to_string(&mut decoded).unwrap();
            assert_eq!(decoded, text);
        }
    }

    #[test]
    fn short_and_broken_texts_are_read_as_far_as_they_go() {
        for (bytes, text) in [(&b""[..], ""), (b"a", "a"), (&[0xFF, 0xFE, b'a', 0, b'b'], "a")] {
            let mut decoded = String::new();
            utf8_reader(Cursor::new(bytes)).unwrap().read_to_string(&mut decoded).unwrap();
            assert_eq!(decoded, text);
        }
    }
}
