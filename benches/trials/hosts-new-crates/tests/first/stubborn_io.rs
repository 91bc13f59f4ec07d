//! A log shipper on a reconnecting stream. Planted: it gives up after 30 attempts to reconnect.

use std::{io, iter};

use rumormill_hosts::{Fault, OrUnknown, Test};
use stubborn_io::{ReconnectOptions, StubbornTcpStream};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines},
    net::TcpStream,
    time::timeout,
};

use crate::{SECOND, Variant, budget, listen};

type Shipper = Lines<BufReader<StubbornTcpStream<&'static str>>>;

/// Acknowledges whole entries, and skips those that a reconnection has cut.
async fn collect(socket: TcpStream) -> io::Result<()> {
    let mut lines = BufReader::new(socket).lines();
    while let Some(line) = lines.next_line().await? {
        if let Some(id) = line.strip_prefix("LOG ").and_then(|rest| rest.strip_suffix(';')) {
            lines.get_mut().write_all(format!("\nACK {id};\n").as_bytes()).await?;
        }
    }
    Ok(())
}

async fn connect(variant: Variant) -> io::Result<Shipper> {
    let attempts = match variant {
        Variant::Right => usize::MAX,
        Variant::Planted => 30,
    };
    let options = ReconnectOptions::new().with_retries_generator(move || iter::repeat_n(SECOND, attempts));
    let stream = StubbornTcpStream::connect_with_options("collector:5140", options).await?;
    Ok(BufReader::new(stream).lines())
}

/// Sends an entry again and again, until it is acknowledged.
async fn ship(shipper: &mut Shipper, id: u64) -> io::Result<()> {
    loop {
        shipper.get_mut().write_all(format!("\nLOG {id};\n").as_bytes()).await?;
        while let Ok(line) = timeout(5 * SECOND, shipper.next_line()).await {
            if line?.ok_or(io::ErrorKind::UnexpectedEof)? == format!("ACK {id};") {
                return Ok(());
            }
        }
    }
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        // No `SilentDrop`: the stream reconnects only after an error of TCP.
        sim.host("collector", async || Ok(listen(5140, collect).await?))
            .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async move |_| connect(variant).await.or_unknown())
            .step("ship", async |shipper, step| ship(shipper, step.id()).await.or_unknown());
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("stubborn-io-right", Variant::Right);
}

#[test]
fn planted() {
    test("stubborn-io-planted", Variant::Planted);
}
