//! atomic-write-file promises that a file has either its old or its new contents, whatever interrupts the
//! writer: a kill, a crash or an error of the file system. The new contents appear only with `commit`, which
//! "saves" them. Temporary files may remain.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};

use atomic_write_file::AtomicWriteFile;
use rumormill_hosts::{Budget, Fault, Result, Test};

const PATH: &str = "config";
const LINE_COUNT: usize = 3;

fn write_draft(value: u64) -> io::Result<AtomicWriteFile> {
    let mut file = AtomicWriteFile::open(PATH)?;
    for _ in 0..LINE_COUNT {
        file.write_all(format!("{value}\n").as_bytes())?;
    }
    Ok(file)
}

fn read() -> Result<Option<u64>> {
    let text = match fs::read_to_string(PATH) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        result => result?,
    };

    let value = text.lines().next().unwrap_or_default().parse()?;
    if text != format!("{value}\n").repeat(LINE_COUNT) {
        return Err(format!("the file contains {text:?}").into());
    }
    Ok(Some(value))
}

#[test]
fn file_is_old_or_new() {
    Test::new("atomic-write-file", |sim| {
        // After a kill, the folder may show a commit whose sync has not finished.
        sim.host("app", async || Ok(File::open(".")?.sync_all()?))
            .with_faults([Fault::Kill, Fault::Crash, Fault::FailingDisk, Fault::FullDisk])
            .step("commit", async |(), step| {
                let value = step.register(PATH).begin_write();
                write_draft(value).and_then(AtomicWriteFile::commit).expect("the host stops at an error");
                Ok(())
            })
            .step("discard", async |(), step| {
                write_draft(step.id())
                    .and_then(AtomicWriteFile::discard)
                    .expect("the host stops at an error");
                Ok(())
            })
            .step("get", async |(), step| {
                step.register(PATH).record_read(read()?);
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(15));
}
