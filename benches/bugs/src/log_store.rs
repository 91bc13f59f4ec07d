//! A set in a log with checksums and a snapshot, with the classic bugs of such stores.
//!
//! Unlike the template for files, it goes on when its disk is full. Several nodes send each other their sets,
//! which shows how much replicas hide.

use std::io::{self, BufWriter, ErrorKind, Write};

use rumormill::fs::{self, File};
use rumormill::prelude::*;
use rumormill::workload::g_set::{GSet, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const REPAIR_INTERVAL: Span = Span::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    IgnoresChecksum,
    /// New records follow a torn one.
    KeepsTornTail,
    RenamesUnsynced,
    /// The folder is not synced after the snapshot has got its name.
    LeavesRenameUnsynced,
    LeavesCreationUnsynced,
    /// The log is emptied before the snapshot is written.
    CutsLogFirst,
    /// The recovery removes a torn record by writing the log anew.
    RepairsInPlace,
    /// The recovery does not write and sync what it has read.
    TrustsCache,
    RemovesBeforeRename,
    ForgetsFlush,
    RetriesSync,
    /// The part of a record that fitted on a full disk stays in the log.
    KeepsShortWrite,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    bug: Option<Bug>,
    records_per_log: usize,
    /// Number of spaces before the element in each record.
    padding: usize,
}

impl Default for Config {
    fn default() -> Config {
        Config { bug: None, records_per_log: 8, padding: 0 }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Elements { elements: Vec<Value> },
}

pub struct LogStore {
    config: Config,
    elements: ValueSet,
    log: BufWriter<File>,
    logged_count: usize,
}

impl Node for LogStore {
    const FILES: Files = Files::STRICT;
    type Workload = GSet;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(config: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        if ctx.peers().next().is_some() {
            ctx.set_timer((), REPAIR_INTERVAL);
        }
        LogStore::recover(config).expect("cannot open the log")
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.elements.list() });
        };
        if self.try_add(vec![element.clone()]) {
            ctx.reply(call, Response::AddOk);
            ctx.send_to_peers(3, None, Message::Elements { elements: vec![element] });
        } else {
            ctx.reject(call, ErrorCode::Crash, "the disk is full");
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Elements { elements }: Message, _: &mut Context<'_, Self>) {
        self.try_add(elements);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let elements = self.elements.iter().cloned().collect();
        ctx.send_to_peers(ctx.peers().count(), None, Message::Elements { elements });
        ctx.set_timer((), REPAIR_INTERVAL);
    }
}

impl LogStore {
    fn recover(config: &Config) -> io::Result<LogStore> {
        let mut elements = ValueSet::default();
        let snapshot = if fs::exists("snapshot")? { fs::read("snapshot")? } else { Vec::new() };
        if config.decode(&snapshot, &mut elements) < snapshot.len() {
            return Err(io::Error::new(ErrorKind::InvalidData, "the snapshot is damaged"));
        }

        let old_count = elements.len();
        let log = File::options().append(true).create(true).open("log")?;
        let bytes = fs::read("log")?;
        let end = config.decode(&bytes, &mut elements);
        if end < bytes.len() && config.has(Bug::RepairsInPlace) {
            fs::write("log", &bytes[..end])?;
        } else if !config.has(Bug::KeepsTornTail) {
            log.set_len(end as u64)?;
        }

        if !config.has(Bug::TrustsCache) {
            File::options().write(true).open("log")?.write_all(&bytes[..end])?;
            log.sync_all()?;
        }
        if !config.has(Bug::LeavesCreationUnsynced) {
            File::open(".")?.sync_all()?;
        }

        let log = BufWriter::with_capacity(if config.has(Bug::ForgetsFlush) { 8_192 } else { 0 }, log);
        Ok(LogStore { config: config.clone(), logged_count: elements.len() - old_count, elements, log })
    }

    /// Returns false if the disk is full.
    fn try_add(&mut self, mut elements: Vec<Value>) -> bool {
        elements.retain(|element| !self.elements.contains(element));
        if elements.is_empty() {
            return true;
        }
        match self.add(elements) {
            Ok(()) => true,
            Err(error) if error.kind() == ErrorKind::StorageFull => false,
            Err(error) => panic!("cannot write the log: {error}"),
        }
    }

    fn add(&mut self, elements: Vec<Value>) -> io::Result<()> {
        let end = self.log.get_ref().metadata()?.len();
        let written = self.log.write_all(&self.config.encode(elements.iter()));
        let log = self.log.get_ref();
        if written.is_err() && !self.config.has(Bug::KeepsShortWrite) {
            log.set_len(end)?;
        }
        written?;

        match log.sync_data() {
            Err(_) if self.config.has(Bug::RetriesSync) => log.sync_data()?,
            result => result?,
        }

        self.logged_count += elements.len();
        for element in elements {
            self.elements.insert(element);
        }
        if self.logged_count >= self.config.records_per_log { self.compact() } else { Ok(()) }
    }

    fn compact(&mut self) -> io::Result<()> {
        let log = self.log.get_ref();
        if self.config.has(Bug::CutsLogFirst) {
            log.set_len(0)?;
        }

        let mut draft = File::create("snapshot.new")?;
        draft.write_all(&self.config.encode(self.elements.iter()))?;
        if !self.config.has(Bug::RenamesUnsynced) {
            draft.sync_all()?;
        }

        if self.config.has(Bug::RemovesBeforeRename) && fs::exists("snapshot")? {
            fs::remove_file("snapshot")?;
        }
        fs::rename("snapshot.new", "snapshot")?;
        if !self.config.has(Bug::LeavesRenameUnsynced) {
            File::open(".")?.sync_all()?;
        }

        self.logged_count = 0;
        log.set_len(0)?;
        log.sync_all()
    }
}

impl Config {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Returns a record for each element: its length, its checksum and its text.
    fn encode<'a>(&self, elements: impl Iterator<Item = &'a Value>) -> Vec<u8> {
        let mut bytes = Vec::new();
        for element in elements {
            let text = " ".repeat(self.padding) + &element.text();
            bytes.extend((text.len() as u32).to_le_bytes());
            bytes.extend(crc32fast::hash(text.as_bytes()).to_le_bytes());
            bytes.extend(text.as_bytes());
        }
        bytes
    }

    /// Adds the elements of the intact records at the beginning, and returns the offset at which those end.
    fn decode(&self, bytes: &[u8], elements: &mut ValueSet) -> usize {
        let read_word = |at: usize| Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
        let mut end = 0;
        while let Some(length @ 1..) = read_word(end)
            && let Some(text) = bytes.get(end + 8..end + 8 + length as usize)
            && (self.has(Bug::IgnoresChecksum) || read_word(end + 4) == Some(crc32fast::hash(text)))
        {
            let element = Value::parse(&String::from_utf8_lossy(text.trim_ascii()));
            elements.insert(element.expect("a record is not JSON"));
            end += 8 + text.len();
        }
        end
    }
}
