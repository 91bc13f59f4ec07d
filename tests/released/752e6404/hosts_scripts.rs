//! Scripts as users write them, which use each fault. Unlike the other code of a release, they are run.

use std::cell::Cell;
use std::io::Write;
use std::time::Duration;

use rumormill_hosts::{Files, Result, Sim, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);

/// Appends each byte that it receives to a file, and answers with the length of that file.
async fn serve() -> Result {
    let listener = TcpListener::bind(format!("0.0.0.0:{}", std::env::var("PORT")?)).await?;
    let mut log = std::fs::File::options().create(true).append(true).open("released-log")?;
    std::fs::File::open(".")?.sync_all()?;
    loop {
        let mut stream = listener.accept().await?.0;
        log.write_all(&[stream.read_u8().await?])?;
        log.sync_all()?;
        stream.write_u64(log.metadata()?.len()).await?;
    }
}

fn add_hosts(sim: &mut Sim) {
    let starts = sim.share(Cell::new(0_u32));
    sim.files(Files::STRICT);
    sim.host("db", async move || {
        starts.set(starts.get() + 1);
        serve().await
    })
    .variable("PORT", |_| 6000)
    .local_port(|_| 6000);
    sim.clients("app", 1, async |_| Ok("127.0.0.1:6000"));
}

async fn append(address: &str) -> Result<u64> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_u8(0).await?;
    Ok(stream.read_u64().await?)
}

#[test]
fn a_request_waits_for_the_end_of_a_partition_a_hold_and_a_pause() {
    Test::new("released-waits", add_hosts).assert_script(async |script| {
        script.set_time_limit(60 * SECOND);

        script.partition(["script"], ["db"]);
        let mut request = Box::pin(append("db:6000"));
        assert!(timeout(SECOND, &mut request).await.is_err());
        assert_eq!(script.on("app0", async |address: &mut &str| append(address).await).await?, 1);
        script.heal();
        assert_eq!(request.await?, 2);

        script.hold("db", "script");
        let mut request = Box::pin(append("db:6000"));
        assert!(timeout(SECOND, &mut request).await.is_err());
        script.release("db", "script");
        assert_eq!(request.await?, 3);

        script.pause("db");
        let mut request = Box::pin(append("db:6000"));
        assert!(timeout(SECOND, &mut request).await.is_err());
        script.resume("db");
        assert_eq!(request.await?, 4);
        Ok(())
    });
}

#[test]
fn synced_data_survives_a_kill_and_a_crash() {
    Test::new("released-restarts", add_hosts).assert_script(async |script| {
        assert_eq!(append("db:6000").await?, 1);

        script.kill("db");
        assert!(append("db:6000").await.is_err());
        script.restart("db");
        sleep(SECOND).await;
        assert_eq!(append("db:6000").await?, 2);

        script.crash("db");
        sleep(SECOND).await;
        script.restart("db");
        sleep(SECOND).await;
        assert_eq!(append("db:6000").await?, 3);

        assert_eq!(script.shared::<Cell<u32>>().get(), 3);
        Ok(())
    });
}
