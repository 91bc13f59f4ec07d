//! Each store keeps a few registers in a file, on a host that is killed and loses power.

use std::fs::{self, File};
use std::sync::Arc;

use redb::{Database, Durability, ReadableDatabase as _, ReadableTable as _, TableDefinition};
use rumormill_hosts::{Budget, Fault, Result, Step, Test};
use rusqlite::{Connection, OptionalExtension as _};
use tokio::task::spawn_blocking;

const TABLE: TableDefinition<&str, u64> = TableDefinition::new("registers");

/// Enough for several hundred runs. The variable `PROPTEST_CASES` asks for a longer search.
const BUDGET: Budget = Budget::Cases(20);

fn draw_key(step: &Step) -> String {
    format!("k{}", step.random_below(3))
}

/// Creates the file under another name, because redb cannot open one whose creation was interrupted.
fn open_redb() -> Result<Arc<Database>> {
    if !fs::exists("store.redb")? {
        File::create("draft.redb")?;
        let database = Database::create("draft.redb")?;
        let transaction = database.begin_write()?;
        transaction.open_table(TABLE)?;
        transaction.commit()?;
        fs::rename("draft.redb", "store.redb")?;
    }
    File::open(".")?.sync_all()?;
    Ok(Arc::new(Database::open("store.redb")?))
}

fn test_redb(name: &str, durability: Durability) {
    Test::new(name, move |sim| {
        sim.host("db", async || open_redb())
            .with_faults([Fault::Kill, Fault::Crash])
            .step("set", async move |database, step| {
                let database = Arc::clone(database);
                let key = draw_key(step);
                let value = step.register(&key).begin_write();
                let commit = move || -> Result {
                    let mut transaction = database.begin_write()?;
                    transaction.set_durability(durability)?;
                    transaction.open_table(TABLE)?.insert(&*key, value)?;
                    Ok(transaction.commit()?)
                };
                spawn_blocking(commit).await?
            })
            .step("get", async |database, step| {
                let key = draw_key(step);
                let table = database.begin_read()?.open_table(TABLE)?;
                step.register(&key).record_read(table.get(&*key)?.map(|value| value.value()));
                Ok(())
            });
    })
    .seed(1)
    .assert_pass_within(BUDGET);
}

fn open_sqlite(settings: &str) -> Result<Connection> {
    let connection = Connection::open("store.sqlite")?;
    connection.execute_batch(settings)?;
    connection.execute("CREATE TABLE IF NOT EXISTS registers (key TEXT PRIMARY KEY, value INTEGER)", ())?;

    // After a kill, SQLite shows a commit whose sync has not finished, and a power loss may still undo that.
    connection.execute_batch("PRAGMA wal_checkpoint")?;
    File::open(".")?.sync_all()?;
    Ok(connection)
}

fn test_sqlite(name: &str, settings: &'static str) {
    Test::new(name, move |sim| {
        sim.host("db", async move || open_sqlite(settings))
            .with_faults([Fault::Kill, Fault::Crash])
            .step("set", async |connection, step| {
                let key = draw_key(step);
                let value = step.register(&key).begin_write();
                connection.execute("REPLACE INTO registers VALUES (?1, ?2)", (key, value))?;
                Ok(())
            })
            .step("get", async |connection, step| {
                let key = draw_key(step);
                let query = "SELECT value FROM registers WHERE key = ?1";
                let value = connection.query_row(query, [&key], |row| row.get(0)).optional()?;
                step.register(&key).record_read(value);
                Ok(())
            });
    })
    .seed(1)
    .assert_pass_within(BUDGET);
}

#[test]
fn synced_redb() {
    test_redb("redb", Durability::Immediate);
}

#[test]
fn synced_sqlite_with_a_log() {
    test_sqlite("sqlite-log", "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
}

#[test]
fn synced_sqlite_with_a_journal() {
    test_sqlite("sqlite-journal", "PRAGMA journal_mode = DELETE; PRAGMA synchronous = EXTRA");
}

#[test]
fn unsynced_redb() {
    test_redb("redb-unsynced", Durability::None);
}

#[test]
fn unsynced_sqlite_with_a_log() {
    test_sqlite("sqlite-log-unsynced", "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
}

/// This setting does not sync the removal of the journal.
#[test]
fn unsynced_sqlite_with_a_journal() {
    test_sqlite("sqlite-journal-unsynced", "PRAGMA journal_mode = DELETE; PRAGMA synchronous = FULL");
}
