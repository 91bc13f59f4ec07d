//! A collector that adds up batches of meter readings over TCP.
//! A batch is a sequence of positive LEB128 varints that ends with a zero. Its reply is `total: u64`.

use std::{io, time::Duration};

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::Variant;

const CONTINUES: u8 = 0x80;

#[derive(Default)]
struct Decoder {
    value: u64,
    shift: u32,
}

impl Decoder {
    /// Returns the number that `byte` completes, if it is the last byte of one.
    fn push(&mut self, byte: u8) -> Option<u64> {
        self.value |= u64::from(byte & !CONTINUES) << self.shift;
        self.shift += 7;
        (byte & CONTINUES == 0).then(|| std::mem::take(self).value)
    }
}

async fn serve(variant: Variant) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7600").await?;
    loop {
        let (stream, peer) = listener.accept().await?;
        log::debug!("accepted {peer}");
        tokio::spawn(async move {
            if let Err(error) = collect(stream, variant).await {
                log::warn!("connection from {peer} failed: {error}");
            }
        });
    }
}

async fn collect(mut stream: TcpStream, variant: Variant) -> io::Result<()> {
    let mut buffer = [0; 4096];
    let mut decoder = Decoder::default();
    let mut readings = Vec::new();
    loop {
        let length = stream.read(&mut buffer).await?;
        if length == 0 {
            return Ok(());
        }
        if variant == Variant::Planted {
            decoder = Decoder::default();
        }

        for &byte in &buffer[..length] {
            match decoder.push(byte) {
                Some(0) => {
                    log::debug!("received a batch of {} readings", readings.len());
                    stream.write_u64(readings.drain(..).sum()).await?;
                }
                Some(reading) => readings.push(reading),
                None => {}
            }
        }
    }
}

async fn submit(stream: &mut TcpStream, readings: &[u64]) -> io::Result<u64> {
    let mut batch = Vec::new();
    for mut reading in readings.iter().copied().chain([0]) {
        while reading >= u64::from(CONTINUES) {
            batch.push(reading as u8 | CONTINUES);
            reading >>= 7;
        }
        batch.push(reading as u8);
    }
    stream.write_all(&batch).await?;
    stream.read_u64().await
}

fn check(name: &'static str, variant: Variant, budget: Budget) {
    Test::new(name, move |sim| {
        sim.host("collector", async move || Ok(serve(variant).await?));
        sim.clients("meter", 2, async |_| TcpStream::connect("collector:7600").await.or_unknown())
            .timeout(Duration::from_secs(1))
            .reconnect()
            .step("submit", async |stream, step| {
                let readings: Vec<u64> = (0..4).map(|_| 1 + step.random_below(40_000)).collect();
                let total = submit(stream, &readings).await.or_unknown()?;
                assert_eq!(total, readings.iter().sum::<u64>(), "unexpected total");
                Ok(())
            });
    })
    .capture_logs()
    .assert_pass_within(budget);
}

#[test]
fn correct() {
    check("meter-correct", Variant::Correct, Budget::Seconds(4));
}

#[test]
fn planted() {
    check("meter", Variant::Planted, Budget::Seconds(15));
}
