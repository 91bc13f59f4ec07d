//! Writes the history of a correct key-value store, as Jepsen would save it.
//! Each operation takes effect between its invocation and its end.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::Path;

use rumormill::rng::Key;

const CLIENT_COUNT: usize = 10;
/// One in this many operations has an unknown outcome. Half of those take effect.
const UNKNOWN_ONE_IN: u64 = 100;

/// What clients write.
#[derive(Clone, Copy)]
pub(crate) enum Values {
    /// 0 to 4, as in Jepsen's tests of registers.
    Few,
    Unique,
}

#[derive(Clone, Copy)]
enum Request {
    Read(Option<u64>),
    Write(u64),
    Cas(Option<u64>, u64),
}

#[derive(Clone, Copy)]
enum Client {
    Idle,
    Invoked { key: u32, request: Request },
    Executed { key: u32, request: Request, outcome: &'static str },
}

/// Writes `history.edn`.
pub(crate) fn write(folder: &Path, count: u32, values: Values, count_per_key: u32) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(folder.join("history.edn"))?);
    let mut stream = Key::new(0, "history").stream();
    let mut store = BTreeMap::new();
    let mut clients: Vec<_> = (0..CLIENT_COUNT).map(|process| (process, Client::Idle)).collect();
    let mut invoked = 0;
    let mut completed = 0;
    let mut time = 0;
    while completed < count {
        let (process, client) = &mut clients[stream.below(CLIENT_COUNT as u64) as usize];
        time += 1 + stream.below(1_000_000);
        match *client {
            Client::Idle if invoked == count => {}
            Client::Idle => {
                let key = invoked / count_per_key;
                let (from, to) = match values {
                    Values::Few => (Some(stream.below(5)), stream.below(5)),
                    Values::Unique => (store.get(&key).copied(), invoked.into()),
                };

                let request = [Request::Read(None), Request::Write(to), Request::Cas(from, to)]
                    [stream.below(3) as usize];
                writeln!(file, "{}", format_entry(*process, "invoke", key, request, time))?;
                *client = Client::Invoked { key, request };
                invoked += 1;
            }
            Client::Invoked { key, mut request } => {
                let is_unknown = stream.below(UNKNOWN_ONE_IN) == 0;
                let mut outcome = "ok";
                match request {
                    _ if is_unknown && stream.below(2) == 0 => {}
                    Request::Read(_) => request = Request::Read(store.get(&key).copied()),
                    Request::Cas(from, _) if from != store.get(&key).copied() => outcome = "fail",
                    Request::Write(to) | Request::Cas(_, to) => _ = store.insert(key, to),
                }

                *client =
                    Client::Executed { key, request, outcome: if is_unknown { "info" } else { outcome } };
            }
            Client::Executed { key, request, outcome } => {
                writeln!(file, "{}", format_entry(*process, outcome, key, request, time))?;
                // Jepsen replaces a process whose operation may still be running.
                *process += if outcome == "info" { CLIENT_COUNT } else { 0 };
                *client = Client::Idle;
                completed += 1;
            }
        }
    }
    file.flush()
}

fn format_entry(process: usize, entry_type: &str, key: u32, request: Request, time: u64) -> String {
    let format = |value: Option<u64>| value.map_or("nil".to_owned(), |value| value.to_string());
    let (function, value) = match request {
        Request::Read(value) => ("read", format(value)),
        Request::Write(value) => ("write", value.to_string()),
        Request::Cas(from, to) => ("cas", format!("[{} {to}]", format(from))),
    };
    format!(
        "{{:type :{entry_type}, :f :{function}, :value [{key} {value}], :process {process}, :time {time}}}"
    )
}
