//! A key-value store on files, with group commit, a log in segments, and compaction in the background.
//!
//! Each request appends its own record, and waits until the flusher has synced all that it has seen. The
//! compactor merges sealed segments into the snapshot. Any error of the disk stops the node.
//! [`Bug`] lists the four bugs.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::rc::Rc;

use rumormill_node::fs::{self, File};
use rumormill_node::workload::lin_kv::{LinKv, Request, Response};
use rumormill_tokio::prelude::*;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::task::spawn_local;
use tokio::time::sleep;

const SNAPSHOT: &str = "snapshot";
const DRAFT: &str = "snapshot.new";

/// The planted bugs, from easy to subtle. Each lists the events that a diagram must show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Bug {
    /// Segments are replayed in the order of their names, so `10.log` comes before `9.log`.
    ///
    /// 1. A key is written to a segment below 10.
    /// 2. Its last write goes to a segment from 10 on.
    /// 3. One recovery or compaction reads both, the newer one first.
    /// 4. After a restart, the key has the older value.
    TextOrder,
    /// The flusher counts the records after its sync, and so includes those that arrived during it.
    ///
    /// 1. A sync of the segment begins.
    /// 2. Another request appends a record, and is acknowledged when that sync ends.
    /// 3. A power loss before the end of the next sync loses the record.
    /// 4. The key has an older value, or none.
    LateWatermark,
    /// A rotation assumes that the old segment is synced, although requests have appended to it meanwhile.
    ///
    /// 1. A record is appended to a full segment, during its last sync or the following sync of the folder.
    /// 2. The record is acknowledged after a sync of only the next segment.
    /// 3. A power loss before the next compaction loses the end of the old segment.
    /// 4. The key has an older value, or none.
    UnsyncedTail,
    /// A new segment is registered only when its name is durable, so the compactor can take it for garbage.
    ///
    /// 1. The flusher creates a segment, and begins a sync of the folder.
    /// 2. A compaction ends during that sync, and removes the new segment.
    /// 3. A record is written to the removed file, synced and acknowledged.
    /// 4. After a restart, the key has an older value, or none.
    CollectedSegment,
}

/// The settings of the store.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The bug that the node has, if any.
    pub bug: Option<Bug>,
    /// The number of records after which the flusher begins a new segment.
    pub records_per_segment: u64,
    /// How long the compactor waits before it looks for sealed segments again.
    pub compaction_interval: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { bug: None, records_per_segment: 4, compaction_interval: Span::from_millis(1000) }
    }
}

/// The result of all segments before `next_segment`.
#[derive(Default, Serialize, Deserialize)]
struct Snapshot {
    next_segment: u64,
    values: BTreeMap<String, Value>,
}

struct State {
    /// The newest values, including unsynced ones.
    values: BTreeMap<String, Value>,
    /// The segment to which requests append.
    active: File,
    /// The number of records in the active segment.
    active_records: u64,
    /// The number of records that were appended since the start.
    appended: u64,
    /// All segments before this one are complete and synced.
    first_unsealed: u64,
    /// The segments that the compactor must not remove.
    live: BTreeSet<u64>,
}

/// What the requests, the flusher and the compactor share.
struct Engine {
    config: Config,
    state: RefCell<State>,
    flush_needed: Notify,
    /// How many of the appended records are durable.
    synced: watch::Sender<u64>,
}

pub struct Store(Rc<Engine>);

impl AsyncNode for Store {
    const FILES: Files = Files::STRICT;

    type Workload = LinKv;
    type Config = Config;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let engine = Rc::new(Engine::recover(host.config().clone()).await.expect("the recovery succeeds"));

        let flusher = Rc::clone(&engine);
        spawn_local(async move { flusher.run_flusher().await.expect("the log can be synced") });
        let compactor = Rc::clone(&engine);
        spawn_local(async move { compactor.run_compactor().await.expect("the log can be compacted") });
        Store(engine)
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let outcome = self.0.apply_request(request);

        // Reads and rejections wait, too, because they may depend on an unsynced record.
        let seen = self.0.state.borrow().appended;
        let mut synced = self.0.synced.subscribe();
        synced.wait_for(|&count| count >= seen).await.expect("the engine keeps the sender");
        outcome
    }
}

impl Engine {
    /// Writes all that it finds to a new snapshot, because what is readable after a kill may not be durable.
    async fn recover(config: Config) -> io::Result<Engine> {
        sync_names().await?;
        let snapshot = merge_segments_before(u64::MAX, config.bug)?;
        install_snapshot(&snapshot).await?;

        let number = snapshot.next_segment;
        let live = BTreeSet::from([number]);
        remove_segments_except(&live)?;
        let active = create_segment(number).await?;

        let values = snapshot.values;
        let state = State { values, active, active_records: 0, appended: 0, first_unsealed: number, live };
        Ok(Engine {
            config,
            state: RefCell::new(state),
            flush_needed: Notify::new(),
            synced: watch::Sender::new(0),
        })
    }

    fn apply_request(&self, request: Request) -> Result<Response, Rejection> {
        let mut state = self.state.borrow_mut();
        let key = request.key().to_string();
        let (value, response) = match (request, state.values.get(&key)) {
            (Request::Write { value, .. }, _) => (value, Response::WriteOk),
            (_, None) => return reject(ErrorCode::KeyDoesNotExist, "the key has no value"),
            (Request::Read { .. }, Some(value)) => return Ok(Response::ReadOk { value: value.clone() }),
            (Request::Cas { from, to, .. }, Some(value)) if *value == from => (to, Response::CasOk),
            (Request::Cas { .. }, Some(_)) => {
                return reject(ErrorCode::PreconditionFailed, "the key has another value");
            }
        };

        write_record(&state.active, &(&key, &value)).expect("the log can be written");
        state.values.insert(key, value);
        state.active_records += 1;
        state.appended += 1;
        self.flush_needed.notify_one();
        Ok(response)
    }

    async fn run_flusher(&self) -> io::Result<()> {
        loop {
            self.flush_needed.notified().await;
            let mut covered = self.state.borrow().appended;
            if covered == *self.synced.borrow() {
                continue;
            }

            let sync = self.state.borrow().active.sync_in_background();
            sync.await?;
            if self.config.bug == Some(Bug::LateWatermark) {
                covered = self.state.borrow().appended;
            }
            self.synced.send_replace(covered);

            if self.state.borrow().active_records >= self.config.records_per_segment {
                self.rotate_segment().await?;
            }
        }
    }

    /// Seals the active segment. Requests append to it until the name of the next one is durable.
    async fn rotate_segment(&self) -> io::Result<()> {
        let number = self.state.borrow().first_unsealed + 1;
        if self.config.bug != Some(Bug::CollectedSegment) {
            self.state.borrow_mut().live.insert(number);
        }
        let next = create_segment(number).await?;

        let old = {
            let mut state = self.state.borrow_mut();
            if self.config.bug == Some(Bug::CollectedSegment) {
                state.live.insert(number);
            }
            state.active_records = 0;
            std::mem::replace(&mut state.active, next)
        };
        if self.config.bug != Some(Bug::UnsyncedTail) {
            old.sync_in_background().await?;
        }
        self.state.borrow_mut().first_unsealed = number;
        Ok(())
    }

    async fn run_compactor(&self) -> io::Result<()> {
        loop {
            sleep(self.config.compaction_interval.into()).await;
            let end = self.state.borrow().first_unsealed;
            if self.state.borrow().live.first() == Some(&end) {
                continue;
            }

            let snapshot = merge_segments_before(end, self.config.bug)?;
            install_snapshot(&snapshot).await?;

            let mut state = self.state.borrow_mut();
            state.live.retain(|&number| number >= end);
            remove_segments_except(&state.live)?;
        }
    }
}

/// Reads the snapshot, and replays the later segments before `end`, each up to its first damaged record.
fn merge_segments_before(end: u64, bug: Option<Bug>) -> io::Result<Snapshot> {
    let mut snapshot = Snapshot::default();
    if fs::exists(SNAPSHOT)? {
        let bytes = fs::read(SNAPSHOT)?;
        snapshot =
            take_record(&mut bytes.as_slice()).ok_or_else(|| io::Error::other("the snapshot is damaged"))?;
    }

    let mut numbers = list_segments()?;
    numbers.retain(|number| (snapshot.next_segment..end).contains(number));
    if bug == Some(Bug::TextOrder) {
        numbers.sort_by_key(|&number| segment_name(number));
    }

    for number in numbers {
        let bytes = fs::read(segment_name(number))?;
        let mut rest = bytes.as_slice();
        while let Some((key, value)) = take_record::<(String, Value)>(&mut rest) {
            snapshot.values.insert(key, value);
        }
        snapshot.next_segment = snapshot.next_segment.max(number + 1);
    }
    Ok(snapshot)
}

async fn install_snapshot(snapshot: &Snapshot) -> io::Result<()> {
    let draft = File::create(DRAFT)?;
    write_record(&draft, snapshot)?;
    draft.sync_in_background().await?;

    fs::rename(DRAFT, SNAPSHOT)?;
    sync_names().await
}

async fn create_segment(number: u64) -> io::Result<File> {
    let file = File::create_new(segment_name(number))?;
    sync_names().await?;
    Ok(file)
}

async fn sync_names() -> io::Result<()> {
    let folder = File::open(".")?;
    folder.sync_in_background().await
}

fn remove_segments_except(live: &BTreeSet<u64>) -> io::Result<()> {
    for number in list_segments()? {
        if !live.contains(&number) {
            fs::remove_file(segment_name(number))?;
        }
    }
    Ok(())
}

/// Returns the numbers of all segments in ascending order.
fn list_segments() -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(".")? {
        let name = entry?.file_name();
        if let Some(stem) = name.to_string_lossy().strip_suffix(".log") {
            numbers.push(stem.parse::<u64>().map_err(io::Error::other)?);
        }
    }
    numbers.sort_unstable();
    Ok(numbers)
}

fn segment_name(number: u64) -> String {
    format!("{number}.log")
}

/// Writes a length, a checksum and the content as JSON.
fn write_record(mut file: &File, content: &impl Serialize) -> io::Result<()> {
    let json = serde_json::to_vec(content)?;
    let length = u32::try_from(json.len()).map_err(io::Error::other)?.to_le_bytes();
    let checksum = crc32fast::hash(&json).to_le_bytes();
    file.write_all(&[&length[..], &checksum[..], &json[..]].concat())
}

/// Parses the first record, and advances past it. A header of zeros passes the checksum, but has no JSON.
fn take_record<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let (checksum, rest) = rest.split_first_chunk::<4>()?;
    let (json, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    if crc32fast::hash(json) != u32::from_le_bytes(*checksum) {
        return None;
    }

    *bytes = rest;
    serde_json::from_slice(json).ok()
}
