//! What tests say if rustix makes its own system calls. Only this program contains that crate, through
//! tempfile.

#![cfg(all(can_simulate, not(rustix_use_libc)))]

use rumormill_hosts::Test;
use rumormill_hosts::probes::check_script;

const ADVICE: &str = "was built without `--cfg rustix_use_libc`";

#[test]
fn a_failure_and_a_pass_name_the_missing_flag() {
    let test = Test::new("persist", |sim| _ = sim.host("db", async || Ok(())));
    let report = check_script(test.clone(), async |_| {
        std::fs::create_dir("only-on-the-host")?;
        tempfile::NamedTempFile::new_in("only-on-the-host")?.persist("only-on-the-host/state")?;
        Ok(())
    });
    let message = report.unwrap_err().to_string();
    assert!(message.contains(ADVICE), "{message}");

    let notes = check_script(test, async |_| Ok(())).unwrap().concat();
    assert!(notes.contains(ADVICE), "{notes}");
}
