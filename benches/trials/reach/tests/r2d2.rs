//! r2d2, whose threads open and expire connections while closures of `spawn_blocking` wait for them.
//!
//! Hosts refuse blocking sockets, so a connection is the open folder of the register's file.

use std::fs::File;
use std::io;
use std::sync::{Arc, RwLock};
use std::time::Duration;

use r2d2::{ManageConnection, Pool};
use reach::search::{assert_finds, assert_passes, assert_repeats};
use reach::service::{Store, add_clients, add_server, load_number, replace_file, sync_path};
use rumormill_hosts::{Result, Test};
use tokio::task::spawn_blocking;

const PATH: &str = "/register";

/// Number of writes after which the pool must replace a connection.
const MAX_WRITES: u32 = 3;

#[derive(Clone, Copy, PartialEq)]
enum Variant {
    Correct,
    /// Lets readers in before the write is durable.
    UnlocksBeforeSync,
}

struct Connection {
    folder: File,
    write_count: u32,
}

struct Manager;

impl ManageConnection for Manager {
    type Connection = Connection;
    type Error = io::Error;

    fn connect(&self) -> io::Result<Connection> {
        std::thread::sleep(Duration::from_millis(5));
        Ok(Connection { folder: File::open("/")?, write_count: 0 })
    }

    fn is_valid(&self, _: &mut Connection) -> io::Result<()> {
        Ok(())
    }

    fn has_broken(&self, connection: &mut Connection) -> bool {
        connection.write_count >= MAX_WRITES
    }
}

#[derive(Clone)]
struct PooledFile {
    pool: Pool<Manager>,
    lock: Arc<RwLock<()>>,
    variant: Variant,
}

impl PooledFile {
    fn open(variant: Variant) -> Result<PooledFile> {
        // A kill may have come between a rename and its sync.
        sync_path("/")?;
        Ok(PooledFile { pool: Pool::builder().max_size(2).build(Manager)?, lock: Arc::default(), variant })
    }

    fn read_blocking(&self) -> Result<u64> {
        let _connection = self.pool.get()?;
        let _guard = self.lock.read()?;
        Ok(load_number(PATH)?)
    }

    fn write_blocking(&self, value: u64) -> Result {
        let mut connection = self.pool.get()?;
        connection.write_count += 1;

        let guard = self.lock.write()?;
        replace_file(PATH, &value.to_string())?;
        if self.variant == Variant::UnlocksBeforeSync {
            drop(guard);
        }
        Ok(connection.folder.sync_all()?)
    }
}

impl Store for PooledFile {
    async fn read(&self) -> Result<u64> {
        let store = self.clone();
        spawn_blocking(move || store.read_blocking()).await?
    }

    async fn write(&self, value: u64) -> Result {
        let store = self.clone();
        spawn_blocking(move || store.write_blocking(value)).await?
    }
}

fn new_test(name: &str, variant: Variant) -> Test {
    Test::new(name, move |sim| {
        add_server(sim, async move || spawn_blocking(move || PooledFile::open(variant)).await?);
        add_clients(sim);
    })
}

#[test]
fn passes() {
    assert_passes(new_test("r2d2", Variant::Correct));
}

#[test]
fn repeats() {
    assert_repeats(|| new_test("r2d2-repeats", Variant::Correct));
}

#[test]
fn finds_a_read_before_the_sync() {
    assert_finds(new_test("r2d2-planted", Variant::UnlocksBeforeSync), "read");
}
