//! An archive that returns ranges of rows over TCP. Its client sends keepalives while it waits.
//! A scan is `SCAN, first: u32, count: u16`. Its reply is a length in bytes (`u16`), and rows of `u32`.

use std::{io, pin::pin, time::Duration};

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::Variant;

const SCAN: u8 = 1;
const PING: u8 = 2;
const KEEPALIVE: Duration = Duration::from_millis(200);

async fn serve() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7100").await?;
    loop {
        let (stream, peer) = listener.accept().await?;
        log::debug!("accepted {peer}");
        tokio::spawn(async move {
            if let Err(error) = answer(stream).await {
                log::info!("connection from {peer} ended: {error}");
            }
        });
    }
}

async fn answer(mut stream: TcpStream) -> io::Result<()> {
    loop {
        if stream.read_u8().await? == PING {
            continue;
        }
        let first = stream.read_u32().await?;
        let count = stream.read_u16().await?;
        log::debug!("scanning {count} rows from {first}");

        let rows: Vec<u8> = (first..first + u32::from(count)).flat_map(u32::to_be_bytes).collect();
        stream.write_u16(count * 4).await?;
        stream.write_all(&rows).await?;
    }
}

async fn read_rows(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u32>> {
    let mut rows = Vec::new();
    for _ in 0..reader.read_u16().await? / 4 {
        rows.push(reader.read_u32().await?);
    }
    Ok(rows)
}

async fn scan(stream: &mut TcpStream, first: u32, count: u16, variant: Variant) -> io::Result<Vec<u32>> {
    let (mut reader, mut writer) = stream.split();
    writer.write_all(&[&[SCAN][..], &first.to_be_bytes(), &count.to_be_bytes()].concat()).await?;

    loop {
        let mut reading = pin!(read_rows(&mut reader));
        loop {
            tokio::select! {
                rows = &mut reading => return rows,
                () = tokio::time::sleep(KEEPALIVE) => writer.write_u8(PING).await?,
            }
            if variant == Variant::Planted {
                break;
            }
        }
    }
}

fn check(name: &'static str, variant: Variant, budget: Budget) {
    Test::new(name, move |sim| {
        sim.host("archive", async || Ok(serve().await?));
        sim.clients("app", 2, async |_| TcpStream::connect("archive:7100").await.or_unknown())
            .timeout(Duration::from_secs(2))
            .reconnect()
            .step("scan", async move |stream, step| {
                let first = step.random_below(50_000) as u32;
                let count = 1 + step.random_below(6) as u16;
                let rows = scan(stream, first, count, variant).await.or_unknown()?;
                assert_eq!(rows, Vec::from_iter(first..first + u32::from(count)), "unexpected rows");
                Ok(())
            });
    })
    .capture_logs()
    .assert_pass_within(budget);
}

#[test]
fn correct() {
    check("archive-correct", Variant::Correct, Budget::Seconds(4));
}

#[test]
fn planted() {
    check("archive", Variant::Planted, Budget::Seconds(15));
}
