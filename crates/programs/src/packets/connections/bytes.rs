//! A cursor over the bytes of a message. Each method returns `None` if too few bytes are left.

#[derive(Clone, Copy, Debug)]
pub(super) struct Bytes<'a>(pub(super) &'a [u8]);

impl<'a> Bytes<'a> {
    pub(super) fn take(&mut self, count: u64) -> Option<&'a [u8]> {
        self.0.split_off(..usize::try_from(count).ok()?)
    }

    pub(super) fn take_byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    /// Takes a number of up to 8 bytes.
    pub(super) fn take_big_endian(&mut self, width: u64) -> Option<u64> {
        Some(self.take(width)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// Takes a number of up to 8 bytes.
    pub(super) fn take_little_endian(&mut self, width: u64) -> Option<u64> {
        Some(self.take(width)?.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// Takes the text before `end`, and skips `end`.
    pub(super) fn take_until(&mut self, end: &[u8]) -> Option<String> {
        let length = self.0.windows(end.len()).position(|window| window == end)?;
        let text = String::from_utf8_lossy(&self.0[..length]).into_owned();
        self.0 = &self.0[length + end.len()..];
        Some(text)
    }

    pub(super) fn take_c_string(&mut self) -> Option<String> {
        self.take_until(b"\0")
    }

    pub(super) fn take_line(&mut self) -> Option<String> {
        self.take_until(b"\r\n")
    }

    pub(super) fn to_text(self) -> String {
        String::from_utf8_lossy(self.0).into_owned()
    }
}

/// Reads a number of 1 to 8 bytes as two's complement.
pub(super) fn to_signed(number: u64, width: u64) -> i64 {
    let unused_bits = 64 - 8 * width;
    (number << unused_bits).cast_signed() >> unused_bits
}

/// Why a reader cannot take a further frame from a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The rest of the frame has not arrived.
    Incomplete,
    /// The stream no longer has the reader's protocol.
    Unreadable,
    /// The rest of the connection uses TLS.
    Encrypted,
}
