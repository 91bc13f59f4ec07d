//! A set on a single node, which keeps its elements in files: a log with checksums, and a snapshot.
//!
//! To see the tests find a bug, remove `draft.sync_all()` or a call of `sync_names` in src/log.rs.

mod log;

use std::io;

use rumormill_node::prelude::*;
use rumormill_node::workload::g_set::{GSet, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::log::Log;

/// The settings. A scenario sets them: `"protocol": { "my-node": { "records_per_log": 8 } }`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Number of records after which the node writes a snapshot. Runs are short, so tests need a small one.
    pub records_per_log: usize,
}

impl Default for Config {
    fn default() -> Config {
        Config { records_per_log: 1_000 }
    }
}

/// The state of a node. After a crash, it is read from the files.
pub struct MyNode {
    pub elements: ValueSet,
    log: Log,
}

impl Node for MyNode {
    const ABOUT: &'static str = "keeps a set in a log with checksums and a snapshot";
    const FILES: Files = Files::STRICT;
    type Workload = GSet;
    type Config = Config;
    type Message = ();
    type Timer = ();
    type Durable = ();

    /// Starts the node, for the first time or after a crash. The next crash may interrupt this, too.
    fn start(_: &Config, (): (), _: &mut Context<'_, Self>) -> Self {
        let (log, records) = Log::open().expect("cannot open the log");
        let mut elements = ValueSet::default();
        for record in records {
            elements.insert(Value::parse(&String::from_utf8_lossy(&record)).expect("a record is not JSON"));
        }
        MyNode { elements, log }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { element } => {
                // A node may panic after an error of its disk. It starts again when the disk works.
                self.add(element, ctx.config()).expect("cannot write the log");
                // What the handler sends after a sync waits until that has finished.
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.elements.list() }),
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

impl MyNode {
    fn add(&mut self, element: Value, config: &Config) -> io::Result<()> {
        self.log.append(element.text().as_bytes())?;
        self.elements.insert(element);
        if self.log.record_count >= config.records_per_log {
            self.log.compact(self.elements.iter().map(|element| element.text().as_bytes().to_vec()))?;
        }
        Ok(())
    }
}
