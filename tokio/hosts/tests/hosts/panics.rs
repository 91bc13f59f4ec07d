//! Panics of hosts, which must be seen, and must not end the test program.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::Write as _;
use std::rc::Rc;

use rumormill_hosts::{Result, Test};
use tokio::time::sleep;

use crate::SECOND;

/// A file whose destructor panics unless it can add a last record.
struct Segment(File);

impl Drop for Segment {
    fn drop(&mut self) {
        self.0.write_all(b"closed").expect("the record is written");
        self.0.sync_all().expect("the record is synced");
        fs::write("clean", "yes").expect("the mark is written");
        assert_eq!(fs::read("clean").expect("the mark is read"), b"yes");
    }
}

/// Spawns a task with two segments, and fails if the destructors of an earlier process have had an effect.
fn open_segments() -> Result {
    assert!(!fs::exists("clean")?);
    let mut segments = Vec::new();
    for name in ["0.log", "1.log"] {
        let file = File::options().append(true).create(true).open(name)?;
        assert_eq!(file.metadata()?.len(), 0);
        segments.push(Segment(file));
    }

    tokio::spawn(async move {
        let _segments = segments;
        std::future::pending::<()>().await;
    });
    Ok(())
}

#[test]
fn the_destructors_of_an_ended_host_succeed_on_files_and_change_none() {
    let test = Test::new("segments", |sim| {
        let start_count = Rc::new(Cell::new(0));
        let main = async move || {
            open_segments()?;
            sleep(SECOND).await;
            start_count.update(|count| count + 1);
            if start_count.get() == 1 { Err("the first start fails".into()) } else { Ok(start_count.get()) }
        };
        sim.host("db", main).restart();
    });

    test.assert_script(async |script| {
        let count_starts = async || script.on("db", async |count: &mut i32| Ok(*count)).await;
        sleep(5 * SECOND).await;
        assert_eq!(count_starts().await?, 2);
        script.kill("db");
        script.restart("db");
        assert_eq!(count_starts().await?, 3);
        script.crash("db");
        script.restart("db");
        assert_eq!(count_starts().await?, 4);
        Ok(())
    });
}
