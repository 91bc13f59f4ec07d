//! The real environment variables stay outside the hosts.

use rumormill_hosts::probes::run_calmly;
use rumormill_hosts::{Budget, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::{assert_says, echo, is_in_own_process, new_test, run_in_own_process};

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

#[test]
fn a_secret_from_the_list_of_all_variables_is_in_no_report_and_no_file() {
    const SECRET: &str = "swordfish-4711";
    if is_in_own_process() {
        let test = new_test("listed-secret", |sim| {
            sim.host("db", echo);
            sim.clients("app", 1, async |_| Ok(())).step("log-in", async |(), _| {
                let (_, value) = std::env::vars().find(|(name, _)| name == "DB_PASSWORD").ok_or("unset")?;
                let mut stream = TcpStream::connect("db:7").await?;
                stream.write_all(format!("AUTH {value}\n").as_bytes()).await?;
                stream.read_u8().await?;
                Err(format!("{value} is wrong").into())
            });
        });
        return test.seed(1).assert_pass_within(Budget::Cases(1));
    }

    let name = "variables::a_secret_from_the_list_of_all_variables_is_in_no_report_and_no_file";
    let report = String::from_utf8(run_in_own_process(name, &[("DB_PASSWORD", SECRET)]).stderr).unwrap();
    assert_says(Some(&report), &["FAIL", "AUTH **************"]);
    assert!(!report.contains(SECRET), "{report}");

    for extension in [".txt", ".jsonl", ".pcapng", ".json"] {
        let path = report.split_whitespace().find(|word| word.ends_with(extension)).expect(&report);
        assert!(!String::from_utf8_lossy(&std::fs::read(path).unwrap()).contains(SECRET), "{path}");
    }
}
