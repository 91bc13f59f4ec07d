//! redb for g-set.
//! The arguments are the bytes of each value, and the number of requests between two compactions.

use std::error::Error;

use redb::{Database, ReadableTable, TableDefinition};
use serde_json::{Value, json};

const ELEMENTS: TableDefinition<u64, &[u8]> = TableDefinition::new("elements");

fn main() -> Result<(), Box<dyn Error>> {
    let numbers: Vec<usize> = std::env::args().skip(1).map(|text| text.parse()).collect::<Result<_, _>>()?;
    let [value_bytes, compaction_interval] = numbers[..] else { return Err("give two numbers".into()) };
    let mut database = Database::create(std::env::var("RUMORMILL_DATA")? + "/set.redb")?;
    if database.begin_read()?.list_tables()?.next().is_none() {
        let transaction = database.begin_write()?;
        transaction.open_table(ELEMENTS)?;
        transaction.commit()?;
    }

    for (number, line) in (1..).zip(std::io::stdin().lines()) {
        let request: Value = serde_json::from_str(&line?)?;
        if let Some(element) = request["element"].as_u64() {
            let transaction = database.begin_write()?;
            transaction.open_table(ELEMENTS)?.insert(element, vec![1; value_bytes].as_slice())?;
            transaction.commit()?;
            println!("{{}}");
        } else {
            let table = database.begin_read()?.open_table(ELEMENTS)?;
            let elements = table.iter()?.map(|entry| entry.map(|(key, _)| key.value()));
            println!("{}", json!({ "value": elements.collect::<Result<Vec<u64>, _>>()? }));
        }

        if number % compaction_interval == 0 {
            database.compact()?;
        }
    }
    Ok(())
}
