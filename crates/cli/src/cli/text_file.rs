//! Reads a table or a history as other programs save it: with any line ends, and plain or packed with gzip.
//! It knows no format, and its errors quote nothing of the file.

use std::io::Read;

use flate2::read::MultiGzDecoder;
use rumormill_programs::encoding::{self, EncodingError};

/// Why a file is not read as text. The message does not name the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum NotText {
    #[error("this is a workbook or a ZIP archive; save its table as CSV, or unpack it")]
    Zip,
    #[error("this is a workbook; save its table as CSV")]
    OldWorkbook,
    #[error("this file is compressed; unpack it with {0}")]
    Compressed(&'static str),
    #[error("this gzip file is damaged or incomplete; pack or download it again")]
    DamagedGzip,
    #[error("this file is too large; unpacked, it has more than {} MiB", max_bytes >> 20)]
    TooLarge { max_bytes: u64 },
    #[error("line {}: {}", .0.line, .0)]
    Encoding(EncodingError),
}

/// Returns the text of a file, with `\n` for each line end. `max_bytes` limits what gzip unpacks to.
pub(super) fn decode(bytes: Vec<u8>, max_bytes: u64) -> Result<String, NotText> {
    let bytes = if is_packed(&bytes) { gunzip(&bytes, max_bytes)? } else { bytes };
    match bytes[..] {
        [b'P', b'K', 3 | 5 | 7, ..] => return Err(NotText::Zip),
        [0xD0, 0xCF, 0x11, 0xE0, ..] => return Err(NotText::OldWorkbook),
        [0x1F, 0x8B, ..] => return Err(NotText::Compressed("gunzip")),
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => return Err(NotText::Compressed("bunzip2")),
        [0xFD, b'7', b'z', b'X', b'Z', ..] => return Err(NotText::Compressed("unxz")),
        [0x28, 0xB5, 0x2F, 0xFD, ..] => return Err(NotText::Compressed("unzstd")),
        _ => {}
    }

    let mut text = encoding::decode(bytes).map_err(NotText::Encoding)?;
    if text.contains('\r') {
        // Python's csv module writes \r\r\n on Windows, unless the file is opened with newline="".
        text = text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    }

    // DOS programs end a file with Ctrl-Z.
    text.truncate(text.trim_end_matches('\u{1a}').len());
    Ok(text)
}

pub(super) fn is_packed(bytes: &[u8]) -> bool {
    bytes.starts_with(&[0x1F, 0x8B])
}

/// Returns a reader of a file's bytes, which unpacks them if they are packed.
pub(super) fn unpack(bytes: &[u8]) -> Box<dyn Read + '_> {
    if is_packed(bytes) { Box::new(MultiGzDecoder::new(bytes)) } else { Box::new(bytes) }
}

fn gunzip(packed: &[u8], max_bytes: u64) -> Result<Vec<u8>, NotText> {
    let mut bytes = Vec::new();
    let mut reader = unpack(packed).take(max_bytes.saturating_add(1));
    reader.read_to_end(&mut bytes).map_err(|_| NotText::DamagedGzip)?;
    if bytes.len() as u64 > max_bytes { Err(NotText::TooLarge { max_bytes }) } else { Ok(bytes) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodings_and_line_ends_give_the_same_text() {
        let utf16 = "\u{feff}São\r\n“a”\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in ["\u{feff}São\r\r\n“a”\n".into(), b"S\xe3o\r\x93a\x94\r\x1a".to_vec(), utf16] {
            assert_eq!(decode(bytes, 100).unwrap(), "São\n“a”\n");
        }
    }

    #[test]
    fn gzip_is_unpacked_up_to_the_limit() {
        let mut packed = Vec::new();
        let mut encoder = flate2::read::GzEncoder::new(&b"0 1\r\n"[..], flate2::Compression::fast());
        encoder.read_to_end(&mut packed).unwrap();
        assert_eq!(decode(packed.clone(), 5).unwrap(), "0 1\n");
        assert_eq!(decode(packed, 4), Err(NotText::TooLarge { max_bytes: 4 }));
    }

    #[test]
    fn other_files_are_refused_with_their_kind() {
        assert_eq!(decode(b"PK\x03\x04".to_vec(), 100), Err(NotText::Zip));
        assert_eq!(decode(b"\x1f\x8b\x08".to_vec(), 100), Err(NotText::DamagedGzip));
        assert!(decode(b"ab\ncd\0".to_vec(), 100).unwrap_err().to_string().starts_with("line 2: "));
        assert_eq!(decode(b"PK,IN\n".to_vec(), 100).unwrap(), "PK,IN\n");
    }
}
