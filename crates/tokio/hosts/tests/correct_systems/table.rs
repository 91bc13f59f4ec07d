//! A key-value table in memory, with the requests `SET key value` and `GET key`.
//!
//! It knows nothing about disks or retries: it applies a request as often as it gets it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use rumormill_hosts::Result;

use crate::wire::{parse_number, serve};

/// A handle to a table, which its clones share.
#[derive(Clone, Default)]
pub(crate) struct Table(Arc<Mutex<BTreeMap<String, String>>>);

impl Table {
    /// Applies `request`, and returns its reply. The reply for a key without a value is empty.
    pub(crate) fn apply(&self, request: &str) -> String {
        match request.split(' ').collect::<Vec<_>>()[..] {
            ["SET", key, value] => {
                self.entries().insert(key.into(), value.into());
                "OK".into()
            }
            ["GET", key] => self.entries().get(key).cloned().unwrap_or_default(),
            _ => panic!("{request:?} is not a request"),
        }
    }

    /// Returns the requests that rebuild the table, one on each line.
    pub(crate) fn to_snapshot(&self) -> String {
        self.entries().iter().map(|(key, value)| format!("SET {key} {value}\n")).collect()
    }

    fn entries(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.0.lock().expect("no task panics while it holds the table")
    }
}

pub(crate) fn is_write(request: &str) -> bool {
    request.starts_with("SET ")
}

/// Parses the reply to a `GET`.
pub(crate) fn parse_value(reply: &str) -> Option<u64> {
    (!reply.is_empty()).then(|| parse_number(reply))
}

/// Serves a table that is empty at each start.
pub(crate) async fn serve_table() -> Result<()> {
    let table = Table::default();
    serve(move |request| std::future::ready(Ok(table.apply(&request)))).await
}
