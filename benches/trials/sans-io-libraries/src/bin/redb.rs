//! A set in unchanged redb, whose storage trait leads to a simulated file.
//! benches/trials/README.md has the command, and docs/measurements/defects.md the results.

use std::error::Error;
use std::os::unix::fs::FileExt;

use redb::{Database, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition};
use rumormill::fs::{self, File};
use rumormill::prelude::*;
use rumormill::workload::g_set::{GSet, Request, Response};

const ELEMENTS: TableDefinition<&str, &[u8]> = TableDefinition::new("elements");

/// The value of each element. It is large enough to let the file grow within a short run.
const PAYLOAD: &[u8] = &[7; 10_000];

#[derive(Debug)]
struct Backend(File);

/// For redb 5, this must be `redb::BackendError`.
type BackendError = std::io::Error;

impl StorageBackend for Backend {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.metadata()?.len())
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> Result<(), BackendError> {
        self.0.read_exact_at(buffer, offset)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> Result<(), BackendError> {
        self.0.write_all_at(bytes, offset)
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        self.0.set_len(length)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.0.sync_data()
    }
}

struct Store(Database);

impl Store {
    /// Opens the database. A new one gets its name only when it is complete.
    fn open() -> Result<Store, Box<dyn Error>> {
        let is_new = !fs::exists("db")?;
        let path = if is_new { "db.new" } else { "db" };
        let file = File::options().read(true).write(true).create(is_new).truncate(is_new).open(path)?;

        // redb trusts the page cache, from which no sync writes the pages that a failed one has dropped.
        file.write_all_at(&fs::read(path)?, 0)?;
        let store = Store(Database::builder().create_with_backend(Backend(file))?);

        if is_new {
            let transaction = store.0.begin_write()?;
            transaction.open_table(ELEMENTS)?;
            transaction.commit()?;
            fs::rename("db.new", "db")?;
        }
        File::open(".")?.sync_all()?;
        Ok(store)
    }

    fn serve(&self, request: Request) -> Result<Response, Box<dyn Error>> {
        if let Request::Add { element } = request {
            let transaction = self.0.begin_write()?;
            transaction.open_table(ELEMENTS)?.insert(&*element.text(), PAYLOAD)?;
            transaction.commit()?;
            return Ok(Response::AddOk);
        }

        let mut elements = ValueSet::default();
        for entry in self.0.begin_read()?.open_table(ELEMENTS)?.iter()? {
            let (key, payload) = entry?;
            assert!(payload.value() == PAYLOAD, "a value is damaged");
            elements.insert(Value::parse(key.value()).expect("a key is not JSON"));
        }
        Ok(Response::ReadOk { value: elements.list() })
    }
}

impl Node for Store {
    const FILES: Files = Files::STRICT.sector(512);
    // redb iterates over hash maps.
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;
    type Workload = GSet;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Store::open().expect("cannot open the database")
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, self.serve(request).expect("the database has failed"));
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

fn main() -> std::process::ExitCode {
    rumormill::cli::main(rumormill::protocol::all().and_default::<Store>("redb"))
}
