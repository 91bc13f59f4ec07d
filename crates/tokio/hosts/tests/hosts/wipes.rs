//! A host that comes back with an empty disk.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::rc::Rc;

use rumormill_hosts::{Fault, Files, OrUnknown as _, Result, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::SECOND;
use crate::sabotage::{assert_finds, assert_passes};

/// Keeps the highest number that it has got, and answers with it.
async fn serve() -> Result {
    fn raise(number: u64) -> io::Result<u64> {
        let stored = fs::read_to_string("number").ok().and_then(|text| text.parse().ok());
        let highest = number.max(stored.unwrap_or(0));
        fs::write("draft", highest.to_string())?;
        File::open("draft")?.sync_all()?;
        fs::rename("draft", "number")?;
        File::open(".")?.sync_all().and(Ok(highest))
    }

    let listener = TcpListener::bind("0.0.0.0:7").await?;
    loop {
        let mut stream = listener.accept().await?.0;
        tokio::spawn(async move {
            let highest = raise(stream.read_u64().await?)?;
            stream.write_u64(highest).await
        });
    }
}

async fn call(host: &str, number: u64) -> io::Result<u64> {
    let mut stream = TcpStream::connect((host, 7)).await?;
    stream.write_u64(number).await?;
    stream.read_u64().await
}

/// Adds two servers, and a client that counts on so many of them to keep its highest number.
fn add_copies(sim: &mut Sim, copy_count: usize, fault: Fault) {
    sim.files(Files::EXT4).hosts("db", 2, async |_| serve().await).with_faults([fault]);
    sim.clients("app", 1, async |_| Ok(0)).timeout(SECOND).step("raise", async move |known, _| {
        let hosts = &["db0", "db1"][..copy_count];
        let mut highest = 0;
        for host in hosts {
            highest = highest.max(call(host, 0).await.or_unknown()?);
        }
        assert!(highest >= *known, "the number is lost");

        for host in hosts {
            call(host, highest + 1).await.or_unknown()?;
        }
        *known = highest + 1;
        Ok(())
    });
}

#[test]
fn a_search_finds_a_value_that_has_only_one_copy() {
    assert_finds("one-copy", &["the number is lost"], |sim| add_copies(sim, 1, Fault::Wipe));
    assert_passes("one-copy-crashed", |sim| add_copies(sim, 1, Fault::Crash));
    assert_passes("two-copies", |sim| add_copies(sim, 2, Fault::Wipe));
}

#[test]
fn a_wipe_excuses_no_register_and_no_check() {
    assert_finds("wiped-register", &["found no key"], |sim| {
        sim.hosts("db", 2, async |_| serve().await).with_faults([Fault::Wipe]);
        sim.clients("app", 1, async |_| Ok(0))
            .timeout(SECOND)
            .step("set", async |count, step| {
                *count += 1;
                call("db0", *count << 32 | step.register("k").begin_write()).await.map(drop).or_unknown()
            })
            .step("get", async |_, step| {
                let number = call("db0", 0).await.or_unknown()?;
                step.register("k").record_read((number > 0).then_some(number & 0xffff_ffff));
                Ok(())
            });
    });
    assert_finds("wiped-check", &["a copy is missing"], |sim| {
        sim.hosts("db", 2, async |_| serve().await).with_faults([Fault::Wipe]);
        sim.clients("app", 1, async |_| call("db0", 1).await.or_unknown()).timeout(SECOND).eventually(
            async |_| if call("db0", 0).await? == 1 { Ok(()) } else { Err("a copy is missing".into()) },
        );
    });
}

#[test]
fn a_search_wipes_only_one_host_in_a_run() {
    assert_passes("one-wiped", |sim| {
        let wiped = Rc::new(RefCell::new(BTreeSet::new()));
        let started = Rc::new(RefCell::new(BTreeSet::new()));
        let main = async move |index| {
            if !started.borrow_mut().insert(index) {
                wiped.borrow_mut().insert(index);
            }
            assert!(wiped.borrow().len() <= 1, "two hosts were wiped");
            Ok(())
        };
        sim.hosts("db", 3, main).with_faults([Fault::Wipe]).step("idle", async |(), _| Ok(()));
    });
}

#[test]
fn a_script_wipes_any_hosts() {
    let test = Test::new("wiped", |sim| _ = sim.hosts("db", 2, async |_| serve().await));
    test.assert_script(async |script| {
        for host in ["db0", "db1"] {
            assert_eq!(call(host, 7).await?, 7);
            script.wipe(host);
            script.restart(host);
            tokio::time::sleep(SECOND).await;
            assert_eq!(call(host, 1).await?, 1);
            assert_eq!(call(host, 0).await?, 1);
        }
        Ok(())
    });
}
