//! The examples of docs/guides/hosts.md.

#[path = "../../../../../examples/template/hosts/src/lib.rs"]
#[allow(unreachable_pub, reason = "it is the library of another crate")]
mod my_service;

use my_project::Config;
use my_service::{Client, serve};
use rumormill_hosts::Test;

mod my_project {
    use std::{env, io};

    pub(super) struct Config {
        address: String,
    }

    impl Config {
        pub(super) fn from_env() -> Option<Config> {
            let id: usize = env::var("NODE_ID").ok()?.parse().ok()?;
            Some(Config { address: env::var("PEERS").ok()?.split(',').nth(id - 1)?.to_owned() })
        }
    }

    pub(super) async fn run(config: Option<Config>) -> io::Result<()> {
        super::serve(&config.ok_or(io::ErrorKind::InvalidInput)?.address).await
    }
}

#[expect(dead_code, reason = "it shows what a program keeps")]
#[tokio::main]
async fn main() -> std::io::Result<()> {
    my_project::run(Config::from_env()).await
}

#[test]
fn a_project_runs_with_its_own_configuration() {
    let test = Test::new("project", |sim| {
        sim.hosts("node", 3, async |_| Ok(my_project::run(Config::from_env()).await?))
            .variable("NODE_ID", |index| index + 1)
            .variable("PEERS", |_| "127.0.0.1:7000,127.0.0.1:7001,127.0.0.1:7002")
            .local_port(|index| 7000 + index);
    });
    test.assert_script(async |_| {
        Client::new("127.0.0.1:7001").set("k", 1).await?;
        assert_eq!(Client::new("node1:7001").get("k").await?, Some(1));
        assert_eq!(Client::new("127.0.0.1:7002").get("k").await?, None);
        Ok(())
    });
}

#[test]
fn a_script_cuts_its_server_off() {
    Test::new("cut-off", |sim| {
        sim.host("db", async || Ok(serve("0.0.0.0:6000").await?));
    })
    .assert_script(async |script| {
        let mut client = Client::new("db:6000");
        client.set("k", 1).await?;
        script.partition(["script"], ["db"]);
        assert!(client.get("k").await.is_err());
        script.heal();
        assert_eq!(client.get("k").await?, Some(1));
        Ok(())
    });
}
