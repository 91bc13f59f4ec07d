//! The real environment variables stay outside the hosts.

use rumormill_hosts::Test;
use rumormill_hosts::internal::run_calmly;

use crate::{assert_says, is_in_own_process, run_in_own_process};

#[test]
fn a_host_sees_no_secret_and_its_report_names_the_variable() {
    if !is_in_own_process() {
        let name = "variables::a_host_sees_no_secret_and_its_report_names_the_variable";
        let output = run_in_own_process(name, &[("DB_PASSWORD", "swordfish"), ("RUST_LOG", "warn")]);
        return assert!(output.status.success(), "{output:?}");
    }

    let message = run_calmly(Test::new("secret", |sim| {
        let main = async || {
            let values = ["DB_PASSWORD", "RUST_LOG", "NOT_SET"].map(|name| std::env::var(name).ok());
            Err::<(), _>(format!("{values:?} {:?}", std::fs::read_to_string("/proc/self/environ")?).into())
        };
        sim.host("db", main).eventually(async |()| Ok(()));
    }));
    assert_says(message.as_deref(), &[r#"[None, Some("warn"), None] """#, "for DB_PASSWORD,", "`.variable`"]);
    assert!(!message.unwrap().contains("swordfish"));
}
