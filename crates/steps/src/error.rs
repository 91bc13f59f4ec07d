//! The errors of hosts and steps, and the line of the test at which each has arisen.

use std::fmt::{self, Debug, Display};
use std::panic::Location;

use crate::call_counts::CallCounts;
use crate::hooks::HOST_HOOKS;

mod details;

pub use details::Details;

/// The result of a `main`, a step or a check.
pub type Result<T = (), E = Error> = std::result::Result<T, E>;

/// An error that fails the test, unless it comes from [`or_unknown`](OrUnknown::or_unknown).
///
/// `?` and `into` make one from any error or text, and record their line for the report. For that reason this
/// type implements neither `Display` nor `std::error::Error`.
#[non_exhaustive]
pub struct Error {
    pub(crate) text: String,
    pub(crate) details: Details,
    pub(crate) place: &'static Location<'static>,
    pub(crate) is_unknown: bool,
    pub(crate) refusal: Option<Refusal>,
    pub(crate) version_gap: Option<VersionGap>,
}

/// How an error follows from an upgrade that has not finished.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum VersionGap {
    /// Its step needs the new version, and some host had the old one.
    Step,
    /// A `main` stops on purpose.
    Halt,
}

/// What an error says has had no effect.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Refusal {
    /// The one request that a node has rejected.
    Request,
    /// The whole closure that returns the error.
    Closure,
}

impl Error {
    /// Returns whether a closure which has returned this error after these calls has had no effect.
    pub(crate) fn rules_out_effect(&self, calls: CallCounts) -> bool {
        match self.refusal {
            Some(Refusal::Request) => calls.rejections == calls.requests,
            Some(Refusal::Closure) => true,
            None => false,
        }
    }

    /// Returns whether the step cannot be expected to succeed before the upgrade has finished.
    pub(crate) fn is_premature(&self) -> bool {
        self.version_gap == Some(VersionGap::Step)
    }

    /// Returns this error of a closure for the step around it, which may have had other effects.
    pub(crate) fn leave_closure(self) -> Error {
        Error { refusal: self.refusal.filter(|refusal| *refusal != Refusal::Closure), ..self }
    }
}

// These are functions, because users could call any public method.

/// Returns an error that has only a text, and fails the test.
pub fn to_error(text: String, place: &'static Location<'static>) -> Error {
    Error { text, details: Details::None, place, is_unknown: false, refusal: None, version_gap: None }
}

/// Returns the same error as an unknown outcome.
pub fn to_unknown(error: Error) -> Error {
    Error { is_unknown: true, refusal: None, ..error }
}

/// Returns whether an error is an unknown outcome.
pub fn is_unknown(error: &Error) -> bool {
    error.is_unknown
}

/// Returns whether an error comes from [`or_halt`](OrUnknown::or_halt).
pub fn is_halt(error: &Error) -> bool {
    error.version_gap == Some(VersionGap::Halt)
}

/// Returns the text of an error, without its place.
pub fn text_of(error: &Error) -> &str {
    &error.text
}

impl<E: Display + Debug> From<E> for Error {
    #[track_caller]
    fn from(error: E) -> Error {
        let text = format!("{error:#}");
        let details = match HOST_HOOKS.get() {
            Some(hooks) => {
                let details = (hooks.run_outside)(&|| Details::find(&error, &text));
                (hooks.note_error)(&text, &details);
                details
            }
            None => Details::find(&error, &text),
        };
        Error { details, ..to_error(text, Location::caller()) }
    }
}

impl Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (at {})", self.text, self.place)
    }
}

/// The methods that mark the errors which a fault may cause.
#[expect(private_bounds, reason = "no other crate may implement it, so that it can grow")]
pub trait OrUnknown<T>: Sealed {
    /// Turns an error into an *unknown outcome*: the step may or may not have had its effect.
    ///
    /// # Errors
    /// If `self` is one. It still fails a run in which no fault or closed connection has come before it, and
    /// after the faults the step must succeed again.
    #[track_caller]
    fn or_unknown(self) -> Result<T>;

    /// Like [`or_unknown`](OrUnknown::or_unknown), for an error with which the system says that it has done
    /// nothing. If the call on a [`Register`](crate::Register) ends with it, no read may find its value.
    ///
    /// # Errors
    /// If `self` is one.
    #[track_caller]
    fn or_refused(self) -> Result<T>;

    /// Marks the error with which the `main` of a host stops on purpose, because its version is too old for
    /// an input. Once at least half of the hosts are upgraded, it then starts again as the new version.
    ///
    /// # Errors
    /// If `self` is one. In any other case it counts as it would without this call.
    #[track_caller]
    fn or_halt(self) -> Result<T>;
}

impl<T, E: Into<Error>> OrUnknown<T> for Result<T, E> {
    fn or_unknown(self) -> Result<T> {
        // A closure would hide the line of the caller.
        match self {
            Ok(value) => Ok(value),
            Err(error) => Err(to_unknown(error.into())),
        }
    }

    fn or_refused(self) -> Result<T> {
        self.or_unknown().map_err(|error| Error { refusal: Some(Refusal::Closure), ..error })
    }

    fn or_halt(self) -> Result<T> {
        match self {
            Ok(value) => Ok(value),
            Err(error) => Err(Error { version_gap: Some(VersionGap::Halt), ..error.into() }),
        }
    }
}

trait Sealed {}
impl<T, E> Sealed for Result<T, E> {}
