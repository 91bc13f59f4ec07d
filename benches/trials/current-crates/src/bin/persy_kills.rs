//! A file of persy becomes unusable if its writer is killed again and again. The program `strace` sends each
//! SIGKILL, just before a chosen write, so the file has all earlier writes and no torn one. The number of
//! kills that it takes varies, because persy draws the ids of segments at random.

use std::error::Error;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{self, Command, ExitCode};
use std::{env, fs};

use persy::{Config, Persy, ValueMode};

const MAX_RUNS: u64 = 2000;
/// More commits than a writer can make before its kill.
const COMMITS_PER_RUN: u64 = 100;
const SIGKILL: i32 = 9;
const PANICKED: i32 = 101;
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

fn write(path: &Path, first_value: u64) -> Result<(), Box<dyn Error>> {
    let store = Persy::open(path, Config::new()).inspect_err(|_| eprintln!("the file does not open"))?;
    for value in first_value..first_value + COMMITS_PER_RUN {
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
    }
    Ok(())
}

/// Returns whether a writer succeeds without `strace`, and with ample time.
fn is_usable(path: &Path, first_value: &str) -> Result<bool, Box<dyn Error>> {
    let status =
        Command::new("timeout").arg("60").args([&env::current_exe()?, path]).arg(first_value).status()?;
    match status.code() {
        Some(0) => Ok(true),
        Some(PANICKED | TIMED_OUT) => Ok(false),
        _ => Err(format!("the writer has ended with {status}").into()),
    }
}

fn main() -> ExitCode {
    reproduce_defect().expect("the setup works")
}

fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    // With arguments, this process is one of the writers that the loop below starts.
    if let [_, path, value] = &env::args().collect::<Vec<_>>()[..] {
        write(Path::new(path), value.parse()?).expect("the writer can use the file");
        return Ok(ExitCode::SUCCESS);
    }

    let path = env::temp_dir().join(format!("persy-kills-{}", process::id()));
    create(&path)?;

    let mut exit_code = ExitCode::SUCCESS;
    let mut kill_count = 0;
    for run in 0..MAX_RUNS {
        let first_value = (run * 5).to_string();
        // The two primes spread the kills over the first 71 writes.
        let fatal_write = 1 + run * 37 % 71;
        let status = Command::new("timeout")
            .args(["5", "strace", "--output=/dev/null", "--trace=pwrite64"])
            .arg(format!("--inject=pwrite64:signal=KILL:when={fatal_write}"))
            .args([&env::current_exe()?, &path])
            .arg(&first_value)
            .status()?;

        if status.signal() == Some(SIGKILL) {
            kill_count += 1;
            continue;
        }

        assert!(kill_count > 0, "strace has not killed the first writer: {status}");
        if !is_usable(&path, &first_value)? {
            fs::remove_file(&path)?;
            create(&path)?;
            assert!(is_usable(&path, &first_value)?, "the writer fails on a new file, too");

            println!("after {kill_count} kills, the writer fails or hangs, even without strace");
            exit_code = ExitCode::FAILURE;
            break;
        }
    }

    fs::remove_file(&path)?;
    Ok(exit_code)
}
