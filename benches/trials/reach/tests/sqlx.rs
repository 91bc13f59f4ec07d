//! sqlx with SQLite, which gives each connection of its pool a thread.

use reach::search::{assert_finds, assert_passes, assert_repeats};
use reach::service::{Store, add_clients, add_server, sync_path};
use rumormill_hosts::{Result, Test};
use sqlx::SqlitePool;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};

#[derive(Clone)]
struct Database(SqlitePool);

impl Database {
    async fn open(synchronous: SqliteSynchronous) -> Result<Database> {
        let options = SqliteConnectOptions::new()
            .filename("/register.db")
            .create_if_missing(true)
            .journal_mode(SqliteJournalMode::Wal)
            .synchronous(synchronous);
        let pool = SqlitePoolOptions::new().max_connections(3).connect_with(options).await?;
        let schema = "CREATE TABLE IF NOT EXISTS registers (key INTEGER PRIMARY KEY, value INTEGER)";
        sqlx::query(schema).execute(&pool).await?;

        // After a kill, SQLite shows a commit whose sync has not finished, and a power loss may still undo
        // that.
        sqlx::query("PRAGMA wal_checkpoint").execute(&pool).await?;
        sync_path("/")?;
        Ok(Database(pool))
    }
}

impl Store for Database {
    async fn read(&self) -> Result<u64> {
        let value = sqlx::query_scalar("SELECT value FROM registers").fetch_optional(&self.0).await?;
        Ok(value.map_or(0, i64::cast_unsigned))
    }

    async fn write(&self, value: u64) -> Result {
        sqlx::query("REPLACE INTO registers VALUES (1, ?)")
            .bind(value.cast_signed())
            .execute(&self.0)
            .await?;
        Ok(())
    }
}

fn new_test(name: &str, synchronous: SqliteSynchronous) -> Test {
    Test::new(name, move |sim| {
        add_server(sim, async move || Database::open(synchronous).await);
        add_clients(sim);
    })
}

#[test]
fn passes() {
    assert_passes(new_test("sqlx", SqliteSynchronous::Full));
}

#[test]
fn repeats() {
    assert_repeats(|| new_test("sqlx-repeats", SqliteSynchronous::Full));
}

#[test]
fn finds_commits_without_a_sync() {
    assert_finds(new_test("sqlx-planted", SqliteSynchronous::Normal), "read");
}
