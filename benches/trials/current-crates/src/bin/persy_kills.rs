//! A file of persy becomes unusable if its writer is killed again and again. The program `strace` sends each
//! SIGKILL, just before a chosen write, so the file has all earlier writes and no torn one. The number of
//! kills that it takes varies, because persy draws the ids of segments at random.

use std::error::Error;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{self, Command, ExitCode};
use std::{env, fs};

use persy::{Config, Persy, ValueMode};

const MAX_KILLS: u64 = 2000;
const SIGKILL: i32 = 9;
/// The exit code of the program `timeout` if the time is up.
const TIMED_OUT: i32 = 124;

fn create(path: &Path) -> Result<(), Box<dyn Error>> {
    Persy::create(path)?;
    let store = Persy::open(path, Config::new())?;
    let mut transaction = store.begin()?;
    transaction.create_index::<u64, u64>("values", ValueMode::Replace)?;
    transaction.create_segment("records")?;
    transaction.insert("records", b"first")?;
    Ok(transaction.prepare()?.commit()?)
}

/// Commits until the process is killed or fails.
fn write_forever(path: &Path, mut value: u64) -> Result<ExitCode, Box<dyn Error>> {
    let store = Persy::open(path, Config::new()).inspect_err(|_| eprintln!("the file does not open"))?;
    loop {
        let record = value.to_be_bytes().repeat(1 << (value % 8));
        let (id, _) = store.scan("records")?.next().ok_or("the record is lost")?;

        let mut transaction = store.begin()?;
        transaction.put("values", 0_u64, value)?;
        if value.is_multiple_of(3) {
            transaction.delete("records", &id)?;
            transaction.insert("records", &record)?;
        } else {
            transaction.update("records", &id, &record)?;
        }
        transaction.prepare()?.commit()?;
        value += 1;
    }
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    if let [_, path, value] = &env::args().collect::<Vec<_>>()[..] {
        return write_forever(Path::new(path), value.parse()?);
    }

    let path = env::temp_dir().join(format!("persy-kills-{}", process::id()));
    create(&path)?;

    let mut exit_code = ExitCode::SUCCESS;
    for kill_count in 0..MAX_KILLS {
        let fatal_write = 1 + kill_count * 37 % 71;
        let status = Command::new("timeout")
            .args(["5", "strace", "--output=/dev/null", "--trace=pwrite64"])
            .arg(format!("--inject=pwrite64:signal=KILL:when={fatal_write}"))
            .args([&env::current_exe()?, &path])
            .arg((kill_count * 5).to_string())
            .status()?;

        if status.signal() != Some(SIGKILL) {
            let outcome = if status.code() == Some(TIMED_OUT) { "hangs" } else { "fails" };
            println!("after {kill_count} kills, the writer {outcome}");
            exit_code = ExitCode::FAILURE;
            break;
        }
    }

    fs::remove_file(&path)?;
    Ok(exit_code)
}
