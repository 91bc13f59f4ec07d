//! persy promises atomic and durable transactions, "even in case of crash". So after a kill or a power loss
//! the file opens, it has every transaction whose commit has returned, and it has no part of a transaction
//! without the rest. It says nothing about errors of the disk.

use std::fs::{self, File};

use persy::{Config, Persy, ValueMode};
use rumormill_hosts::{Budget, Fault, Files, Result, Test};

const PATH: &str = "store.persy";
const KEY_COUNT: u64 = 3;

/// Creates the file under another name, because persy does not promise that its creation is atomic.
fn open() -> Result<Persy> {
    if !fs::exists(PATH)? {
        let draft = File::options().read(true).write(true).create(true).truncate(true).open("draft")?;
        Persy::create_from_file(draft)?;

        let store = Persy::open("draft", Config::new())?;
        let mut transaction = store.begin()?;
        transaction.create_index::<u64, u64>("values", ValueMode::Replace)?;
        for key in 0..KEY_COUNT {
            transaction.create_segment(&format!("k{key}"))?;
        }
        transaction.prepare()?.commit()?;
        drop(store);

        File::open("draft")?.sync_all()?;
        fs::rename("draft", PATH)?;
    }

    // After a kill, the file may show a commit whose sync has not finished.
    File::open(PATH)?.sync_all()?;
    File::open(".")?.sync_all()?;
    Ok(Persy::open(PATH, Config::new())?)
}

fn make_record(value: u64) -> Vec<u8> {
    value.to_be_bytes().repeat(1 << (value % 8))
}

/// Stores a value twice in one transaction: in the index, and as the only record of the key's segment.
fn set(store: &Persy, key: u64, value: u64) -> Result {
    let segment = format!("k{key}");
    let mut transaction = store.begin()?;
    transaction.put("values", key, value)?;

    match store.scan(&segment)?.next() {
        Some((id, _)) if value.is_multiple_of(3) => {
            transaction.delete(&segment, &id)?;
            transaction.insert(&segment, &make_record(value))?;
        }
        Some((id, _)) => transaction.update(&segment, &id, &make_record(value))?,
        None => _ = transaction.insert(&segment, &make_record(value))?,
    }
    Ok(transaction.prepare()?.commit()?)
}

fn get(store: &Persy, key: u64) -> Result<Option<u64>> {
    let value = store.one::<u64, u64>("values", &key)?;
    let records: Vec<_> = store.scan(format!("k{key}"))?.map(|(_, record)| record).collect();
    if records != Vec::from_iter(value.map(make_record)) {
        let beginnings: Vec<_> =
            records.iter().map(|r| r.first_chunk().copied().map(u64::from_be_bytes)).collect();
        return Err(format!("the index has {value:?} for k{key}, but the segment has {beginnings:?}").into());
    }
    Ok(value)
}

fn test_store(name: &str, fault: Fault) {
    Test::new(name, move |sim| {
        sim.files(Files::EXT4);
        sim.host("db", async || open())
            .without_faults([Fault::Kill, Fault::Crash])
            .with_faults([fault])
            .step("set", async |store, step| {
                let key = step.random_below(KEY_COUNT);
                set(store, key, step.register(key).begin_write())
            })
            .step("get", async |store, step| {
                let key = step.random_below(KEY_COUNT);
                step.register(key).record_read(get(store, key)?);
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(15));
}

#[test]
fn defect_kills_damage_the_file() {
    test_store("persy-kills", Fault::Kill);
}

/// This mostly fails with an endless loop, which ends the whole test program.
#[test]
fn defect_power_loss_destroys_a_commit() {
    test_store("persy-power", Fault::Crash);
}
