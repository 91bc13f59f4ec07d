//! What a verdict says about the error of a step.

use std::fmt::{self, Debug, Display};
use std::io::{self, ErrorKind};

use rumormill_hosts::{Error, Sim};
use tokio::net::TcpStream;

use crate::{assert_says, check, echo, new_test, run_on_host};

/// An error that displays only its outermost layer.
#[derive(Debug)]
struct RequestError<T> {
    #[expect(dead_code, reason = "only the `Debug` text has it")]
    source: T,
}

impl<T> Display for RequestError<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the request has failed")
    }
}

fn describe<E: Display + Debug + 'static>(create: fn() -> E) -> String {
    run_on_host(async move || Err(create().into())).expect("the host fails")
}

#[test]
fn a_cause_that_an_error_does_not_display_is_added() {
    let message = describe(|| RequestError { source: io::Error::other("the pool is closed") });
    assert_says(Some(&message), &["the request has failed, in full `RequestError {", "the pool is closed"]);

    let message = describe(|| RequestError { source: ("outer layer ".repeat(40), "the pool is closed") });
    assert_says(Some(&message), &["in full `RequestError {", "the pool is closed"]);
}

#[test]
fn an_error_that_displays_all_is_quoted_once() {
    let messages = [
        describe(|| io::Error::from_raw_os_error(libc::ENOSPC)),
        describe(|| io::Error::from(ErrorKind::TimedOut)),
        describe(|| io::Error::new(ErrorKind::InvalidData, "short reply")),
        describe(|| io::Error::other("two\nlines")),
        describe(|| "a message"),
    ];
    for message in messages {
        assert!(!message.contains("in full"), "{message}");
    }
}

#[test]
fn the_backtrace_of_an_error_is_not_formatted() {
    struct Costly;
    impl Debug for Costly {
        fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
            panic!("the backtrace is formatted")
        }
    }
    #[derive(Debug)]
    #[expect(dead_code, reason = "only the `Debug` text has them")]
    struct Refused {
        port: u16,
        backtrace: Costly,
    }

    let message = describe(|| RequestError { source: Refused { port: 7, backtrace: Costly } });
    assert_says(Some(&message), &["Refused { port: 7, backtrace.."]);
}

#[test]
fn only_the_error_of_a_library_is_offered_as_an_unknown_outcome() {
    fn add_client(sim: &mut Sim, convert: fn(io::Error) -> Error) {
        sim.host("db", echo);
        sim.clients("app", 1, async |_| Ok(())).step("connect", async move |(), _| {
            let connecting = tokio::time::timeout(crate::SECOND, TcpStream::connect("db:7"));
            connecting.await.map(drop).map_err(|error| convert(error.into()))
        });
    }

    let of_library = check(new_test("library-error", |sim| add_client(sim, |error| error.into())), 30);
    assert_says(of_library.as_deref(), &["timed out", "`.or_unknown()`"]);

    let of_test = check(new_test("own-error", |sim| add_client(sim, |_| "too slow".into())), 30).unwrap();
    assert!(of_test.contains("too slow") && !of_test.contains("or_unknown"), "{of_test}");
}
