//! okaywal, whose writers share their syncs, and whose thread checkpoints full segments of the log.
//!
//! okaywal cannot open a segment whose header was lost, and does not sync the name of a segment that it
//! reuses. The service makes up for both, unless its variant says otherwise.

use std::fs::File;
use std::io::{Read, Seek, Write};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use okaywal::{Configuration, Entry, EntryId, LogManager, SegmentReader, WriteAheadLog};
use reach::search::{assert_finds, assert_passes, assert_repeats};
use reach::service::{Store, add_clients, add_server, replace_file, sync_path};
use rumormill_hosts::{Files, Result, Test};
use tokio::task::spawn_blocking;

const FOLDER: &str = "/log";
const SNAPSHOT: &str = "/snapshot";

/// The beginning of each segment.
const HEADER: &[u8] = b"okw\0\0";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Variant {
    Correct,
    /// Lets the log reuse a segment before the snapshot is durable.
    UnsyncedSnapshot,
    /// Relies on okaywal to open a segment whose header was lost.
    TrustsHeaders,
    /// Relies on okaywal to sync the new name of a segment that it reuses.
    TrustsRenames,
}

/// A value of the register. That of the later entry is greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    entry: u64,
    value: u64,
}

impl Version {
    fn load_snapshot() -> io::Result<Version> {
        if !fs::exists(SNAPSHOT)? {
            return Ok(Version::default());
        }
        let text = fs::read_to_string(SNAPSHOT)?;
        let (entry, value) = text.split_once(' ').expect("a snapshot has two numbers");
        let parse = |number: &str| number.parse().map_err(io::Error::other);
        Ok(Version { entry: parse(entry)?, value: parse(value)? })
    }

    /// Returns the version in an entry, unless that is incomplete.
    fn read(entry: &mut Entry<'_>) -> io::Result<Option<Version>> {
        let Some(chunks) = entry.read_all_chunks()? else { return Ok(None) };
        let bytes = chunks.concat().try_into().expect("an entry has one number");
        Ok(Some(Version { entry: entry.id().0, value: u64::from_le_bytes(bytes) }))
    }
}

#[derive(Clone, Debug)]
struct State {
    latest: Arc<Mutex<Version>>,
    variant: Variant,
}

impl State {
    fn sync_renames(&self) -> io::Result<()> {
        if self.variant == Variant::TrustsRenames { Ok(()) } else { sync_path(FOLDER) }
    }

    fn apply(&self, version: Version) {
        let mut latest = self.latest.lock().expect("no thread has panicked");
        *latest = version.max(*latest);
    }
}

impl LogManager for State {
    fn recover(&mut self, entry: &mut Entry<'_>) -> io::Result<()> {
        if let Some(version) = Version::read(entry)? {
            self.apply(version);
        }
        Ok(())
    }

    fn checkpoint_to(
        &mut self,
        _: EntryId,
        entries: &mut SegmentReader,
        _: &WriteAheadLog,
    ) -> io::Result<()> {
        let mut latest = Version::load_snapshot()?;
        while let Some(mut entry) = entries.read_entry()? {
            latest = latest.max(Version::read(&mut entry)?.unwrap_or_default());
        }

        self.sync_renames()?;
        replace_file(SNAPSHOT, &format!("{} {}", latest.entry, latest.value))?;
        if self.variant != Variant::UnsyncedSnapshot {
            sync_path("/")?;
        }
        Ok(())
    }
}

#[derive(Clone)]
struct Log {
    log: WriteAheadLog,
    state: State,
}

impl Log {
    fn open(variant: Variant) -> io::Result<Log> {
        fs::create_dir_all(FOLDER)?;
        sync_path("/")?;
        for segment in fs::read_dir(FOLDER)? {
            let mut file = File::options().read(true).write(true).open(segment?.path())?;
            if variant != Variant::TrustsHeaders {
                repair_header(&mut file)?;
            }
            // After a kill, the log shows entries whose sync has not finished.
            file.sync_all()?;
        }
        sync_path(FOLDER)?;

        let state = State { latest: Arc::new(Mutex::new(Version::load_snapshot()?)), variant };
        let configuration = Configuration::default_for(FOLDER).preallocate_bytes(4_096);
        let log = configuration.checkpoint_after_bytes(100).open(state.clone())?;
        Ok(Log { log, state })
    }

    fn append(&self, value: u64) -> io::Result<()> {
        let mut writer = self.log.begin_entry()?;
        writer.write_chunk(&value.to_le_bytes())?;
        let entry = writer.commit()?.0;
        self.state.sync_renames()?;
        self.state.apply(Version { entry, value });
        Ok(())
    }
}

/// Writes the header of a segment that has lost it. No commit to such a segment has returned.
fn repair_header(file: &mut File) -> io::Result<()> {
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    if !bytes.starts_with(HEADER) {
        file.set_len(0)?;
        file.rewind()?;
        file.write_all(HEADER)?;
    }
    Ok(())
}

impl Store for Log {
    async fn read(&self) -> Result<u64> {
        Ok(self.state.latest.lock()?.value)
    }

    async fn write(&self, value: u64) -> Result {
        let log = self.clone();
        Ok(spawn_blocking(move || log.append(value)).await??)
    }
}

fn new_test(name: &str, variant: Variant) -> Test {
    Test::new(name, move |sim| {
        sim.files(Files::STRICT.sector(512));
        add_server(sim, async move || Ok(Log::open(variant)?));
        add_clients(sim);
    })
}

#[test]
fn passes() {
    assert_passes(new_test("okaywal", Variant::Correct));
}

#[test]
fn repeats() {
    assert_repeats(|| new_test("okaywal-repeats", Variant::Correct));
}

#[test]
fn finds_a_snapshot_without_a_sync() {
    assert_finds(new_test("okaywal-planted", Variant::UnsyncedSnapshot), "read");
}

#[test]
fn defect_a_lost_header_keeps_the_log_from_opening() {
    assert_finds(new_test("okaywal-header", Variant::TrustsHeaders), "`main` on db failed");
}

#[test]
fn defect_a_reused_segment_gets_its_old_name_back() {
    assert_finds(new_test("okaywal-rename", Variant::TrustsRenames), "read");
}
