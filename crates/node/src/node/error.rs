//! Error responses, with the error codes of Maelstrom.

/// Maelstrom's error codes (doc/protocol.md). A definite error means that the request was not executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "the names are Maelstrom's and explain themselves")]
pub enum ErrorCode {
    Timeout = 0,
    NodeNotFound = 1,
    NotSupported = 10,
    TemporarilyUnavailable = 11,
    MalformedRequest = 12,
    Crash = 13,
    Abort = 14,
    KeyDoesNotExist = 20,
    KeyAlreadyExists = 21,
    PreconditionFailed = 22,
    TxnConflict = 30,
}

impl ErrorCode {
    /// All error codes.
    pub const ALL: [ErrorCode; 11] = [
        ErrorCode::Timeout,
        ErrorCode::NodeNotFound,
        ErrorCode::NotSupported,
        ErrorCode::TemporarilyUnavailable,
        ErrorCode::MalformedRequest,
        ErrorCode::Crash,
        ErrorCode::Abort,
        ErrorCode::KeyDoesNotExist,
        ErrorCode::KeyAlreadyExists,
        ErrorCode::PreconditionFailed,
        ErrorCode::TxnConflict,
    ];

    /// Returns the code's number on the wire.
    pub const fn number(self) -> u64 {
        self as u64
    }

    /// Returns the code with this number.
    pub fn from_number(number: u64) -> Option<ErrorCode> {
        ErrorCode::ALL.into_iter().find(|code| code.number() == number)
    }

    /// Returns whether an error with this code means that the request was certainly not executed.
    pub const fn is_definite(self) -> bool {
        !matches!(self, ErrorCode::Timeout | ErrorCode::Crash)
    }
}

/// An error response to a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rejection {
    /// The kind of error.
    pub code: ErrorCode,
    /// A description for humans. Data for programs may follow it: see [`words`](Rejection::words).
    pub text: String,
}

impl Rejection {
    /// Creates a rejection from an error response.
    ///
    /// Maelstrom reserves codes from 1000 up for applications. Such a code becomes
    /// [`Crash`](ErrorCode::Crash), since the request may have been executed. The original code is kept as a
    /// prefix of the text: `error 1001: out of stock`.
    pub fn from_code(code: u64, text: String) -> Rejection {
        // A known code keeps its text, with one exception: a `Crash` whose text already looks like
        // "error 1001: ..." gets a prefix with its own code. Otherwise `code_and_text` would return 1001.
        match ErrorCode::from_number(code) {
            Some(known) if known != ErrorCode::Crash || parse_custom_code(&text).is_none() => {
                Rejection { code: known, text }
            }
            Some(_) | None => Rejection { code: ErrorCode::Crash, text: format!("error {code}: {text}") },
        }
    }

    /// Returns the part of the text that reports and traces show.
    ///
    /// The text may end with data for the judge: the character U+001E and a JSON object, as in RFC 7464.
    pub fn words(&self) -> &str {
        match self.text.rsplit_once("\u{1e}{") {
            Some((words, _data)) => words,
            None => &self.text,
        }
    }

    /// Returns the numeric code and the text of the error response: the inverse of `from_code`.
    /// An application's code, such as 1001, is recovered from the prefix of the text. Data for the judge at
    /// the end of the text is left out.
    #[doc(hidden)]
    pub fn code_and_text(&self) -> (u64, &str) {
        if self.code == ErrorCode::Crash
            && let Some(custom) = parse_custom_code(self.words())
        {
            return custom;
        }
        (self.code.number(), self.words())
    }
}

impl std::fmt::Display for Rejection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (code, text) = self.code_and_text();
        write!(f, "error {code}: {text}")
    }
}

impl std::error::Error for Rejection {}

/// The code is [`Timeout`](ErrorCode::Timeout), so the request may or may not have been executed.
#[cfg(feature = "tokio")]
impl From<tokio::time::error::Elapsed> for Rejection {
    fn from(error: tokio::time::error::Elapsed) -> Rejection {
        Rejection { code: ErrorCode::Timeout, text: error.to_string() }
    }
}

/// Splits a text of the form `error 1001: ...` into the code and the rest.
/// Returns `None` for Maelstrom's standard codes other than `Crash`.
fn parse_custom_code(text: &str) -> Option<(u64, &str)> {
    let (code, text) = text.strip_prefix("error ")?.split_once(": ")?;
    let code = code.parse().ok()?;
    match ErrorCode::from_number(code) {
        None | Some(ErrorCode::Crash) => Some((code, text)),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn custom_error_codes_are_indefinite_and_preserved() {
        let custom = Rejection::from_code(1001, "out of stock".to_owned());
        assert_eq!((custom.code, custom.text.as_str()), (ErrorCode::Crash, "error 1001: out of stock"));
        for code in [0, 2, 13, 30, 1000, u64::MAX] {
            for text in
                ["", "full", "error 1001: full", "error 13: error 1001: full", "error 30: full", "error x: "]
            {
                let rejection = Rejection::from_code(code, text.to_owned());
                assert_eq!(rejection.code_and_text(), (code, text));
                assert_eq!(rejection.code.is_definite(), code == 30);
            }
        }
    }

    #[test]
    fn an_error_that_quotes_a_definite_one_stays_indefinite() {
        let text = "error 30: the transaction was aborted".to_owned();
        let rejection = Rejection { code: ErrorCode::Crash, text };
        assert_eq!(rejection.code_and_text(), (13, &*rejection.text));
    }
}
