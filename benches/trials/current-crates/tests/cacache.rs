//! cacache promises never to return corrupted data, and to tolerate damaged files and writes that were cut
//! short. It does not promise that an entry survives a power loss. So a read may fail after a fault, but
//! what it returns was written under its key, and a write that has succeeded can be read back.

use rumormill_hosts::{Budget, Fault, OrUnknown, Result, Step, Test};

const CACHE: &str = "cache";
const KEYS: [&str; 2] = ["logo.png", "東京の地図.png"];
/// Few, so that a write often finds its content in the cache.
const VERSION_COUNT: u64 = 4;

#[derive(Clone, Copy)]
enum Interface {
    Sync,
    Async,
}

impl Interface {
    async fn write(self, key: &str, data: &[u8]) -> cacache::Result<cacache::Integrity> {
        match self {
            Interface::Sync => cacache::write_sync(CACHE, key, data),
            Interface::Async => cacache::write(CACHE, key, data).await,
        }
    }

    async fn read(self, key: &str) -> cacache::Result<Vec<u8>> {
        match self {
            Interface::Sync => cacache::read_sync(CACHE, key),
            Interface::Async => cacache::read(CACHE, key).await,
        }
    }
}

fn draw_key(step: &Step) -> &'static str {
    KEYS[step.random_below(KEYS.len() as u64) as usize]
}

fn make_data(key: &str, version: u64) -> Vec<u8> {
    format!("{key} {version}\n").repeat(100).into_bytes()
}

async fn write_and_read_back(interface: &mut Interface, step: &Step) -> Result {
    let key = draw_key(step);
    let data = make_data(key, step.random_below(VERSION_COUNT));
    interface.write(key, &data).await.or_unknown()?;

    if interface.read(key).await? != data {
        return Err(format!("a read of {key} does not return what has just been written").into());
    }
    Ok(())
}

async fn read(interface: &mut Interface, step: &Step) -> Result {
    let key = draw_key(step);
    if let Ok(data) = interface.read(key).await
        && !(0..VERSION_COUNT).any(|version| data == make_data(key, version))
    {
        return Err(format!("a read of {key} returns data that was never written").into());
    }
    Ok(())
}

fn test_cache(name: &str, interface: Interface) {
    Test::new(name, move |sim| {
        sim.host("app", async move || Ok(interface))
            .with_faults([Fault::Kill, Fault::Crash, Fault::FullDisk])
            .step("put", write_and_read_back)
            .step("get", read);
    })
    .assert_pass_within(Budget::Seconds(15));
}

#[test]
fn async_calls_tolerate_partial_writes() {
    test_cache("cacache-async", Interface::Async);
}

#[test]
fn defect_torn_entry_hides_later_writes() {
    test_cache("cacache-sync", Interface::Sync);
}
